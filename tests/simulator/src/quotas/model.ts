/**
 * The checker of the quota simulation. It executes the log on plain maps, and decides about each write by counting all keys before and after
 * it. So it shares neither the bookkeeping nor the shortcuts of a member, and ignores the numbers that the leader has counted.
 */
import { bufferOver } from '@kv/base';
import { decodeCommand } from '@kv/member/internals';
import type { RequestResult } from '@kv/mvcc';
import { rangeEnd, rangeStart } from '@kv/mvcc/internal';
import type { QuotaListResponse } from '@kv/proto/quotas';
import type { Entry } from '@kv/raft';
import { changeQuotas, fits, useOf, type Quotas } from '../checkers/quota-rules.js';
import { promised } from '../violation.js';
import type { QuotaCounts } from './counts.js';

type Command = ReturnType<typeof decodeCommand>;
type Op = Extract<Command, { type: 'txn' }>['success'][number];
type Keys = ReadonlyMap<string, { readonly valueBytes: number; readonly lease: bigint }>;

export interface State {
  readonly revision: number;
  readonly keys: Keys;
  readonly leases: ReadonlySet<bigint>;
  readonly feature: 'unused' | 'enabled' | 'disabled';
  readonly quotas: Quotas;
}

export class QuotaModel {
  readonly #counts: QuotaCounts;
  /** The state from which the present cluster started. */
  #start: State = {
    revision: 1,
    keys: new Map(),
    leases: new Set(),
    feature: 'unused',
    quotas: new Map(),
  };
  readonly #byIndex = new Map<number, State>();
  /** The keys at each revision, and the index of the entry that created it. */
  readonly #byRevision = new Map<number, { readonly keys: Keys; readonly index: number }>();
  #newest: State = this.#start;
  /** The log of the present cluster. */
  entries: Entry[] = [];

  constructor(counts: QuotaCounts) {
    this.#counts = counts;
  }

  get newest(): State {
    return this.#newest;
  }

  stateAt(index: number): State {
    return this.#byIndex.get(index) ?? this.#start;
  }

  /** The cluster was replaced by one that starts from this state, with a new log. */
  restored(state: State): void {
    this.#start = this.#newest = state;
    this.entries = [];
    this.#byIndex.clear();
    this.#byRevision.clear();
  }

  /** Executes the entries that no member has applied before, and checks that this member has executed the same writes. */
  applied(member: string, changes: readonly RequestResult[], entries: readonly Entry[]): void {
    for (const entry of entries) {
      const { index, type, data } = entry;
      if (this.#byIndex.has(index)) continue;
      this.entries.push(entry);
      const before = this.#newest;
      const isRequest = type === 'normal' && data.length > 0;
      const after = isRequest ? this.#execute(before, decodeCommand(bufferOver(data))) : before;
      this.#byIndex.set(index, (this.#newest = after));
      if (after.revision === before.revision) continue;
      this.#byRevision.set(after.revision, { keys: after.keys, index });
      // The first member to apply an entry has not applied it before, so the write must be among its changes.
      promised(
        changes.some(({ revision }) => revision === after.revision),
        'state-machine',
        () => `${member} refuses the write of entry ${index}, although it fits`,
      );
    }
    const [first, last] = [entries[0]?.index ?? 0, entries.at(-1)?.index ?? 0];
    for (const { revision, events } of changes) {
      const { index = Infinity } = this.#byRevision.get(revision) ?? {};
      promised(first <= index && index <= last, 'state-machine', () => {
        const keys = events.map(({ kv }) => kv.key).join(' ');
        return `${member} writes ${keys} at revision ${revision}, but the quotas allow other writes in entries ${first} to ${last}`;
      });
    }
  }

  /** Checks the use that a member reports against a recount at the revision of its response. */
  listed(member: string, { header, quotas }: QuotaListResponse): void {
    const revision = Number(header?.revision);
    const { keys } = this.#byRevision.get(revision) ?? this.#start;
    for (const quota of quotas.filter(({ counting }) => !counting)) {
      const prefix = Buffer.from(quota.prefix).toString('latin1');
      const counted = JSON.stringify({
        bytes: Number(quota.usedBytes),
        keys: Number(quota.usedKeys),
      });
      const recounted = JSON.stringify(useOf(keys, prefix));
      this.#counts.recounts++;
      promised(counted === recounted, 'state-machine', () => {
        return `${member} has counted ${counted} for ${prefix} at revision ${revision}, but a recount gives ${recounted}`;
      });
    }
  }

  #execute(state: State, command: Command): State {
    switch (command.type) {
      case 'put':
      case 'deleteRange':
      case 'txn':
        return this.#write(state, command);
      case 'leaseGrant':
        return { ...state, leases: new Set(state.leases).add(command.id) };
      case 'leaseRevoke': {
        const leases = new Set([...state.leases].filter((id) => id !== command.id));
        const keys = new Map([...state.keys].filter(([, { lease }]) => lease !== command.id));
        const deleted = state.keys.size - keys.size;
        this.#counts.leasedKeysDeleted += deleted;
        return { ...state, leases, keys, revision: state.revision + Math.sign(deleted) };
      }
      case 'featureOn':
        return state.feature === 'unused' ? { ...state, feature: 'enabled' } : state;
      case 'featureSwitch':
        if (!command.isAllowed) return { ...state, feature: 'disabled', quotas: new Map() };
        return state.feature === 'disabled' ? { ...state, feature: 'unused' } : state;
      case 'featureEntry':
        if (state.feature !== 'enabled') return state;
        return { ...state, quotas: changeQuotas(state, command, this.#counts) };
      default:
        return state;
    }
  }

  #write(state: State, request: Op): State {
    const ops = leavesOf(request, state.keys);
    const puts = ops.filter((op) => op.type === 'put');
    const isInvalid = puts.some(
      ({ key, lease, ignoreValue }) =>
        (lease !== 0n && !state.leases.has(lease)) || (ignoreValue && !state.keys.has(key)),
    );
    if (isInvalid) return state;
    const keys = new Map(state.keys);
    let hasChanged = false;
    for (const op of ops) {
      if (op.type === 'put') {
        const valueBytes = op.ignoreValue ? (keys.get(op.key)?.valueBytes ?? 0) : op.value.length;
        keys.set(op.key, { valueBytes, lease: op.lease });
        hasChanged = true;
      } else if (op.type === 'deleteRange') {
        const [start, end] = [rangeStart(op.range), rangeEnd(op.range)];
        for (const key of keys.keys()) {
          if (key >= start && (end === undefined || key < end)) hasChanged = keys.delete(key);
        }
      }
    }
    const putKeys = puts.map(({ key }) => key);
    if (!hasChanged || !fits(state, keys, putKeys, this.#counts)) return state;
    this.#counts.writes++;
    return { ...state, keys, revision: state.revision + 1 };
  }
}

/** Returns the operations that a request runs. The only compare of the simulated clients asks whether a key exists. */
function leavesOf(op: Op, keys: Keys): readonly Op[] {
  if (op.type !== 'txn') return [op];
  const holds = op.compares.every(({ range }) => keys.has(rangeStart(range)));
  return (holds ? op.success : op.failure).flatMap((inner) => leavesOf(inner, keys));
}
