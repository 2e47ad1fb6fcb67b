/**
 * Executes Put and DeleteRange in an open write transaction (etcd v3.7.1 server/etcdserver/txn/put.go, delete.go).
 *
 * Key-value pairs that only the response needs, such as `prev_kv`, are not read here. On the member where the client is
 * waiting, `withReads` is true, and the outcome records a view of the store from which they can be read later.
 */
import { borrowValue } from '@kv/mvcc';
import { COST_US } from '@kv/mvcc/internal';
import type {
  KeyRange,
  PausableTxn,
  RangeQuery,
  ReadView,
  Revision,
  Steps,
  WorkMeter,
} from '@kv/mvcc';
import type { DeleteRangeCommand, PutCommand } from '../requests/command.js';
import type {
  DeferredRead,
  DeleteRangeOutcome,
  PutOutcome,
  Rejection,
} from '../requests/outcome.js';
import type { PrefixQuotas } from './prefix-quotas.js';

/** The state, other than the keys themselves, that is needed to check a key-value request. */
export interface KvState {
  /** Returns whether the lease exists after all earlier entries have been applied. */
  hasLease(id: bigint): boolean;
  /** The lowest revision that can still be read, or -1 if the store has never been compacted. */
  readonly compactRevision: Revision;
  readonly quotas: PrefixQuotas;
}

const NO_BYTES: Uint8Array = new Uint8Array(0);

/** Returns the reason to reject a put, or undefined if it can be executed. `view` is the state before the put. */
export function checkPut(put: PutCommand, view: ReadView, state: KvState): Rejection | undefined {
  if (put.lease !== 0n && !state.hasLease(put.lease)) return 'leaseNotFound';
  if ((put.ignoreValue || put.ignoreLease) && !view.has(put.key)) return 'keyNotFound';
  return undefined;
}

/** Executes a put that has passed {@link checkPut}. The caller must have called `txn.beginRequest`. */
export function executePut(
  txn: PausableTxn,
  put: PutCommand,
  withReads: boolean,
  meter: WorkMeter,
): PutOutcome {
  const { key } = put;
  const read = withReads && put.prevKv ? pairsIn(txn, { type: 'single', key }) : undefined;
  let { value, lease } = put;
  if (put.ignoreValue || put.ignoreLease) {
    // `checkPut` has found the key, so it can be missing here only if an earlier operation of the same Txn deleted it.
    const previous = txn.fixView().get(key, meter);
    if (put.ignoreValue) value = previous ? borrowValue(previous) : NO_BYTES;
    if (put.ignoreLease) lease = previous?.lease ?? put.lease;
  }
  return {
    type: 'put',
    revision: txn.put(key, value, lease).modRevision,
    previous: undefined,
    read,
  };
}

/** Executes a DeleteRange in steps. The caller must have called `txn.beginRequest`. */
export function* executeDeleteRange(
  txn: PausableTxn,
  { range, prevKv }: DeleteRangeCommand,
  withReads: boolean,
  meter: WorkMeter,
): Steps<DeleteRangeOutcome> {
  const read = withReads && prevKv ? pairsIn(txn, range) : undefined;
  meter.spend(COST_US.lookup);
  const deleted =
    range.type === 'single' ? txn.deleteRange(range) : yield* txn.deleteInSteps(range, meter);
  const { revision } = txn.view();
  return {
    type: 'deleteRange',
    revision,
    deleted,
    previous: [],
    read: deleted > 0 ? read : undefined,
  };
}

function pairsIn(txn: PausableTxn, range: KeyRange): DeferredRead {
  return { view: txn.fixView(), query: wholeRange(range) };
}

/** Returns a query for all key-value pairs of a range, in key order. */
export function wholeRange(range: KeyRange): RangeQuery {
  return {
    range,
    limit: 0,
    sortOrder: 'none',
    sortTarget: 'key',
    keysOnly: false,
    countOnly: false,
    minModRevision: 0,
    maxModRevision: 0,
    minCreateRevision: 0,
    maxCreateRevision: 0,
  };
}
