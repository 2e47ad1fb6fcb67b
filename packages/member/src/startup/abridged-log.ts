/**
 * Keeps a start within the member's memory. The WAL since the last snapshot can be larger than what the key index leaves free, but the store
 * already has the effects of nearly all of it. So the start keeps the newest entries, and of the older ones only an outline.
 */
import { bufferOver } from '@kv/base';
import type { MvccStore } from '@kv/mvcc';
import type { Entry } from '@kv/raft';
import type { AbridgeOptions, Recovered } from '@kv/wal';
import { spareBytesOf, type MemoryUse } from '../ports/memory.js';
import { featureOfEntry, storedFeatures } from '../requests/features.js';
import { RequestField, requestIn } from '../requests/request-field.js';
import { KEPT_BYTES_MIN } from '../snapshots/log-retention.js';

/** The part of the spare memory that the entries may take. They exist twice for a moment, and the member has yet to start its threads. */
const SPARE_PART: number = 1 / 4;

const KEY_AND_LEASE_FIELDS: ReadonlySet<number> = new Set([
  RequestField.put,
  RequestField.deleteRange,
  RequestField.txn,
  RequestField.leaseGrant,
  RequestField.leaseRevoke,
  RequestField.leaseCheckpoint,
]);

/** For a reader of the WAL that needs no entries. */
export const WITHOUT_DATA: AbridgeOptions = { appliedIndex: Infinity, bytesMax: 0 };

/**
 * Three parts of a start read applied entries: `reconcileMembership` those that concern the members, the commit history the first request
 * of each term, and the log purge those of disabled features.
 */
export function abridgeOptionsOf(store: MvccStore, memory: MemoryUse | undefined): AbridgeOptions {
  const enabled = storedFeatures(store)?.enabled;
  let lastTerm = 0;
  const isNeeded = (entry: Entry): boolean => {
    if (entry.type !== 'normal' || entry.data.length === 0) return true;
    const isFirstOfTerm = entry.term !== lastTerm;
    lastTerm = entry.term;
    if (isFirstOfTerm) return true;
    const feature = featureOfEntry(entry);
    if (feature !== undefined) return enabled?.includes(feature.name) === false;
    return !KEY_AND_LEASE_FIELDS.has(requestIn(bufferOver(entry.data)).field);
  };
  const bytesMax = Math.max(KEPT_BYTES_MIN, SPARE_PART * spareBytesOf(memory));
  return { appliedIndex: store.consistentIndex.index, bytesMax, isNeeded };
}

/** Returns those of the abridged entries that have kept their data, and the first and the last of each term. */
export function outlineOf({ entries, abridged }: Recovered): readonly Entry[] {
  return entries
    .filter(({ index }) => index <= (abridged?.index ?? 0))
    .filter(
      ({ term, data }, at, all) =>
        data.length > 0 || all[at - 1]?.term !== term || all[at + 1]?.term !== term,
    );
}
