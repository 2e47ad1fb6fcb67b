/**
 * Evaluates the compares of a Txn request (etcd v3.7.1 server/etcdserver/txn/txn.go, applyCompare). It only reads from
 * the store and has no side effects.
 */
import { borrowValue } from '@kv/mvcc';
import { RangeReader } from '@kv/mvcc/internal';
import type { FixedView, Key, Steps, StoredKeyValue, WorkMeter } from '@kv/mvcc';
import type { ReaderMemory } from '@kv/mvcc/internal';
import { assertNever } from '@kv/wire';
import type {
  Compare,
  CompareOperand,
  CompareResult,
  TxnCommand,
  TxnOp,
} from '../requests/command.js';
import { wholeRange } from './kv.js';

/**
 * The memory of a compare that is being applied. It retains no key-value pairs, and at most half a megabyte to reorder its reads. A member
 * applies one entry at a time, so that needs no place in the memory budget.
 */
const APPLY_MEMORY: ReaderMemory = {
  reserve: () => false,
  keep: () => true,
  drop: () => undefined,
};

const NO_VALUE: Uint8Array = new Uint8Array(0);

/** The branch (success or failure) that a Txn takes, together with the branches of the Txns nested in it. */
export interface TxnPath {
  readonly succeeded: boolean;
  readonly ops: readonly TxnOp[];
  /** For each element of `ops`, the branches that this nested Txn takes, or undefined if the operation is not a Txn. */
  readonly nested: readonly (TxnPath | undefined)[];
}

/**
 * Chooses the branch of a Txn and of the Txns nested in it. All compares, including nested ones, see the state from
 * before the outermost Txn.
 */
export function* choosePath(
  view: FixedView,
  txn: TxnCommand,
  meter: WorkMeter,
  memory: ReaderMemory = APPLY_MEMORY,
): Steps<TxnPath> {
  let succeeded = true;
  for (const compare of txn.compares) {
    if (meter.isSpent) yield;
    const { range } = compare;
    succeeded =
      range.type === 'single'
        ? holdsForKey(view, range.key, compare, meter)
        : yield* holdsForRange(view, compare, meter, memory);
    if (!succeeded) break;
  }
  const ops = succeeded ? txn.success : txn.failure;
  const nested: (TxnPath | undefined)[] = [];
  for (const op of ops)
    nested.push(op.type === 'txn' ? yield* choosePath(view, op, meter, memory) : undefined);
  return { succeeded, ops, nested };
}

/**
 * Evaluates a compare on a single key. Versions and revisions come from the in-memory index. Only a compare of a value
 * or a lease reads the stored record.
 */
function holdsForKey(
  view: FixedView,
  key: Key,
  { operand, result }: Compare,
  meter: WorkMeter,
): boolean {
  return 'counter' in operand
    ? relationHolds(view.counterOfKey(key, operand.target, meter) - operand.counter, result)
    : holdsFor(view.get(key, meter), operand, result);
}

/**
 * Returns whether the compare holds for every key in the range. A range without keys is treated like one key that does
 * not exist.
 */
function* holdsForRange(
  view: FixedView,
  compare: Compare,
  meter: WorkMeter,
  memory: ReaderMemory,
): Steps<boolean> {
  const { range, operand, result } = compare;
  if (operand.target === 'unknown') return holdsFor(undefined, operand, result);
  if ('counter' in operand) {
    const test = (value: number): boolean => relationHolds(value - operand.counter, result);
    return (yield* view.everyCounter(range, operand.target, test, meter)) ?? test(0);
  }
  const reader = new RangeReader(view, wholeRange(range), memory);
  const found: { holds?: boolean } = {};
  const visit = (value: Uint8Array, lease: bigint): void => {
    if (found.holds === false) return;
    found.holds = relationHolds(orderOfContent(value, lease, operand), result);
  };
  const visitLease = (lease: bigint): void => {
    visit(NO_VALUE, lease);
  };
  const hasFailed = (): boolean => found.holds === false;
  if (operand.target === 'value') yield* reader.visitValues(meter, visit, hasFailed);
  else {
    while (!reader.done && !hasFailed()) {
      if (meter.isSpent) yield;
      reader.visitNextLeases(meter, visitLease);
    }
  }
  return found.holds ?? holdsFor(undefined, operand, result);
}

function holdsFor(
  kv: StoredKeyValue | undefined,
  operand: CompareOperand,
  result: CompareResult,
): boolean {
  // A request cannot express "no value", so comparing the value of a missing key always fails, whatever the operator.
  if (operand.target === 'value' && kv === undefined) return false;
  return relationHolds(order(kv, operand), result);
}

/**
 * Returns a negative number, zero or a positive number if the stored field is less than, equal to or greater than the
 * operand.
 */
function order(kv: StoredKeyValue | undefined, operand: CompareOperand): number {
  switch (operand.target) {
    case 'version':
      return (kv?.version ?? 0) - operand.counter;
    case 'create':
      return (kv?.createRevision ?? 0) - operand.counter;
    case 'mod':
      return (kv?.modRevision ?? 0) - operand.counter;
    case 'lease':
    case 'value':
      return orderOfContent(kv ? borrowValue(kv) : NO_VALUE, kv?.lease ?? 0n, operand);
    case 'unknown':
      return 0;
    default:
      return assertNever(operand, 'a compare has a known target');
  }
}

/** Like `order`, for the fields that only a record has. */
function orderOfContent(
  value: Uint8Array,
  lease: bigint,
  operand: Extract<CompareOperand, { target: 'value' | 'lease' }>,
): number {
  if (operand.target === 'value') return Buffer.compare(value, operand.value);
  return lease < operand.lease ? -1 : lease > operand.lease ? 1 : 0;
}

function relationHolds(order: number, result: CompareResult): boolean {
  switch (result) {
    case 'equal':
      return order === 0;
    case 'notEqual':
      return order !== 0;
    case 'greater':
      return order > 0;
    case 'less':
      return order < 0;
    case 'unknown':
      return true;
    default:
      return assertNever(result, 'a compare has a known result');
  }
}
