/**
 * Executes Txn requests in three phases: choose all branches, check every operation that will run, then run the
 * operations (etcd v3.7.1 server/etcdserver/txn/txn.go).
 */
import { COST_US, type ReaderMemory } from '@kv/mvcc/internal';
import type {
  FixedView,
  MvccStore,
  PausableTxn,
  ReadView,
  Revision,
  Steps,
  StoredKeyValue,
  WorkMeter,
} from '@kv/mvcc';
import { assertNever, invariant } from '@kv/wire';
import type { RangeCommand, TxnCommand, TxnOp } from '../requests/command.js';
import { choosePath, type TxnPath } from './compare.js';
import { checkPut, executeDeleteRange, executePut, type KvState } from './kv.js';
import type {
  DeferredRead,
  QuotaExcess,
  RangeOutcome,
  Rejection,
  TxnOpOutcome,
  TxnOutcome,
} from '../requests/outcome.js';
import { excessOfTxn, surelyFits } from './prefix-quota-check.js';

const NO_PAIRS: readonly StoredKeyValue[] = [];

/** The branches that a Txn takes, or the reason why it is rejected. */
export type TxnPlan = TxnPath | { readonly rejection: Rejection | QuotaExcess };

/**
 * Chooses the branches of a Txn and checks every operation in them before any operation runs, so a rejected Txn changes
 * nothing. The store must not be written between the steps, or the plan would be based on an outdated state.
 */
export function* planTxn(
  txn: TxnCommand,
  store: MvccStore,
  state: KvState,
  meter: WorkMeter,
): Steps<TxnPlan> {
  const path = yield* choosePath(store.fixView(), txn, meter);
  const rejection = checkPath(path, store.readNewest(), state);
  if (rejection !== undefined) return { rejection };
  if (surelyFits(path, state.quotas)) return path;
  const excess = yield* excessOfTxn(path, state.quotas, store, meter);
  return excess === undefined ? path : { rejection: excess };
}

function checkPath(path: TxnPath, view: ReadView, state: KvState): Rejection | undefined {
  for (const [n, op] of path.ops.entries()) {
    const rejection = checkOp(op, path.nested[n], view, state);
    if (rejection !== undefined) return rejection;
  }
  return undefined;
}

function checkOp(
  op: TxnOp,
  nested: TxnPath | undefined,
  view: ReadView,
  state: KvState,
): Rejection | undefined {
  switch (op.type) {
    case 'range':
      return checkRevision(op.revision, view.revision, state.compactRevision);
    case 'put':
      return checkPut(op, view, state);
    case 'txn':
      invariant(nested !== undefined, 'a nested transaction has a path');
      return checkPath(nested, view, state);
    case 'deleteRange':
    case 'empty':
      return undefined;
    default:
      return assertNever(op, 'an operation has a known type');
  }
}

/**
 * Checks the revision of a range inside a Txn. As in etcd, only 0 is special here, so a negative revision is reported
 * as compacted. The exception is -1 in a store that was never compacted, because its compact revision is also -1.
 */
function checkRevision(
  revision: number,
  newest: Revision,
  compactRevision: Revision,
): Rejection | undefined {
  if (revision === 0) return undefined;
  if (revision > newest) return 'futureRevision';
  return revision < compactRevision ? 'compacted' : undefined;
}

/**
 * Runs the planned operations of a Txn in order, depth first. The caller must have called `txn.beginRequest`. Ranges
 * are not read here: if `withReads` is true they record a view of the store to read later, and otherwise they do
 * nothing.
 */
export function* executeTxn(
  txn: PausableTxn,
  path: TxnPath,
  withReads: boolean,
  meter: WorkMeter,
  isNested = false,
): Steps<TxnOutcome> {
  const responses: TxnOpOutcome[] = [];
  for (const op of path.ops) {
    meter.spend(COST_US.record);
    if (op.type === 'put') responses.push(executePut(txn, op, withReads, meter));
    else if (op.type === 'range') responses.push(recordRange(txn, op, withReads));
    else if (op.type === 'empty') responses.push(op);
    else if (op.type === 'deleteRange') {
      responses.push(yield* executeDeleteRange(txn, op, withReads, meter));
    } else {
      const nested = path.nested[responses.length];
      invariant(nested !== undefined, 'a nested transaction has a path');
      responses.push(yield* executeTxn(txn, nested, withReads, meter, true));
    }
    if (meter.isSpent) yield;
  }
  const revision = isNested ? 0 : txn.view().revision;
  return { type: 'txn', revision, succeeded: path.succeeded, responses };
}

function recordRange(txn: PausableTxn, range: RangeCommand, withReads: boolean): RangeOutcome {
  const { revision } = txn.view();
  if (!withReads) return deferredRange(revision, undefined);
  const view = range.revision <= 0 ? txn.fixView() : txn.fixView(range.revision as Revision);
  return deferredRange(revision, { view, query: range.query });
}

/**
 * Returns the outcome of a range whose keys have not been read yet. `revision` is the revision for the response header.
 */
export function deferredRange(revision: Revision, read: DeferredRead | undefined): RangeOutcome {
  return { type: 'range', revision, kvs: NO_PAIRS, count: 0, more: false, read };
}

/**
 * Returns whether a range request has no `keys_only`, no `count_only` and no revision filters. Most reads are of this
 * kind.
 */
export function isPlain({ query }: RangeCommand): boolean {
  return (
    !query.keysOnly &&
    !query.countOnly &&
    query.minModRevision === 0 &&
    query.maxModRevision === 0 &&
    query.minCreateRevision === 0 &&
    query.maxCreateRevision === 0
  );
}

/**
 * Evaluates a read-only Txn, which does not go through the Raft log. The caller must have pinned `view` against
 * compaction, and must pin the views in the outcome in the same step in which it receives them.
 */
export function* readTxn(
  txn: TxnCommand,
  view: FixedView,
  store: MvccStore,
  meter: WorkMeter,
  memory: ReaderMemory,
): Steps<TxnOutcome | { readonly rejection: Rejection }> {
  const { succeeded, ops } = yield* choosePath(view, txn, meter, memory);
  const responses: RangeOutcome[] = [];
  for (const op of ops) {
    invariant(op.type === 'range', 'a transaction that only reads has only ranges', {
      type: op.type,
    });
    const rejection = checkRevision(op.revision, view.revision, store.compactRevision);
    if (rejection !== undefined) return { rejection };
    const at = op.revision <= 0 ? view : store.fixView(op.revision as Revision);
    responses.push(deferredRange(view.revision, { view: at, query: op.query }));
  }
  return { type: 'txn', revision: view.revision, succeeded, responses };
}

/**
 * Returns whether both branches of a Txn contain only ranges. As in etcd, a Txn that contains a nested Txn is never
 * read-only.
 */
export function isReadOnly(txn: TxnCommand): boolean {
  return onlyRanges(txn.success) && onlyRanges(txn.failure);
}

/**
 * Returns whether all ranges of a read-only Txn are serializable, so that it can be served without a read index from
 * the leader. This is also true for a Txn without operations.
 */
export function isSerializable(txn: TxnCommand): boolean {
  const serializable = (op: TxnOp): boolean => op.type === 'range' && op.serializable;
  return txn.success.every(serializable) && txn.failure.every(serializable);
}

function onlyRanges(ops: readonly TxnOp[]): boolean {
  return ops.every((op) => op.type === 'range');
}
