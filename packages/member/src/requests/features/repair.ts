/**
 * The feature `repair`: the repair that is in progress, and the recent repairs of each member. Only the leader writes this state, and a new
 * leader resumes from it. `autopilot/founding-and-repair/` uses it, and `autopilot/DESIGN.md` has the safety argument.
 */
import { textOf, utf8 } from '@kv/base';
import type { TableName } from '@kv/mvcc';
import { featureSetFormat, releaseOf } from '@kv/mvcc/internal';
import { jsonWithIds, type MemberId } from '../../ports/ids.js';
import { defineEntry, defineFeature, type Decoders } from './define.js';
import type { FeatureEntry, SwitchableFeature } from '../feature.js';

export interface Repair {
  /** Identifies the one process that has asked for this repair. It is the SHA-256 of that process's secret. */
  readonly ticket: string;
  /** The id that the member has once it is repaired. */
  readonly memberId: MemberId;
  /** The id that the member gives up, or undefined if it keeps its id and its log. */
  readonly replacedId: MemberId | undefined;
  readonly peerUrls: readonly string[];
  /** The member's name, which its new id lacks until it has started. A stored record may lack it. */
  readonly name?: string;
  /** Whether the member was a voter and has to become one again. */
  readonly promotes: boolean;
  /** How often the member has begun this repair. It is above 1 if the member crashed or was damaged again meanwhile. */
  readonly attempts: number;
}

/** The past repairs of one member. */
export interface RepairHistory {
  /** The ids that the member has had or was meant to get, oldest first. */
  readonly ids: readonly MemberId[];
  /** The leader's wall-clock time at the beginning of each recent repair. */
  readonly timesMs: readonly number[];
}

export interface RepairState {
  /** Rises by one with each change, so that a change which was derived from an older state has no effect. */
  readonly version: number;
  readonly current: Repair | undefined;
  readonly histories: readonly RepairHistory[];
  /** The digest of the token with which the cluster was founded, once a leader has known it. */
  readonly clusterToken?: string;
}

export const REPAIR_TABLE: TableName = 'table/repair';
export const NO_REPAIRS: RepairState = { version: 0, current: undefined, histories: [] };

const STATE_KEY = utf8('state');

function decodeState(bytes: Uint8Array): RepairState {
  const toId = (hex: unknown): bigint => BigInt(`0x${String(hex)}`);
  return JSON.parse(textOf(bytes), (key, value: unknown) => {
    if (key === 'memberId' || key === 'replacedId') return toId(value);
    return key === 'ids' && Array.isArray(value) ? value.map(toId) : value;
  }) as RepairState;
}

export function repairStateIn(table: {
  get(key: Uint8Array): Uint8Array | undefined;
}): RepairState {
  const row = table.get(STATE_KEY);
  return row === undefined ? NO_REPAIRS : decodeState(row);
}

/** Replaces the state. The row holds the entry's own bytes, so it is the same on members of every release. */
export const SET_REPAIR_STATE: FeatureEntry<Uint8Array> = defineEntry({
  field: 20_021,
  name: 'SetRepairState',
  encode: (bytes) => bytes,
  decode: (bytes): Uint8Array => bytes,
  apply(bytes, context) {
    const table = context.table(REPAIR_TABLE);
    if (decodeState(bytes).version === repairStateIn(table).version + 1)
      table.put(STATE_KEY, bytes);
    return undefined;
  },
});

export function encodeRepairState(state: RepairState): Uint8Array {
  return utf8(jsonWithIds(state));
}

export const repair: SwitchableFeature & Decoders = defineFeature({
  name: 'repair',
  release: releaseOf(featureSetFormat),
  flag: '--autopilot',
  isWanted: ({ autopilot }) => autopilot === true,
  needsPeers: true,
  turnOnField: 20_020,
  entries: [SET_REPAIR_STATE],
  tables: [REPAIR_TABLE],
  // A restore gives the cluster new members.
  tablesNotRestored: [REPAIR_TABLE],
});
