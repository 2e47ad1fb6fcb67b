/**
 * Validates key-value requests before they are executed or proposed. The checks run in the same order as in etcd, so
 * that the same error is returned (etcd v3.7.1 server/etcdserver/api/v3rpc/key.go). Each function is pure, and returns
 * `undefined` for a valid request.
 */
import type { Key, KeyRange } from '@kv/mvcc';
import { rangeStart } from '@kv/mvcc/internal';
import { assertNever } from '@kv/wire';
import type { DeleteRangeCommand, PutCommand, RangeCommand, TxnCommand, TxnOp } from './command.js';
import { KeyIntervals } from './key-intervals.js';

export type RequestProblem =
  | 'emptyKey'
  | 'keyNotFound'
  | 'valueProvided'
  | 'leaseProvided'
  | 'tooManyOps'
  | 'duplicateKey'
  | 'invalidSortOption'
  | 'streamSort'
  | 'streamFilters';

function lacksKey(range: KeyRange): boolean {
  return range.type !== 'all' && rangeStart(range) === '';
}

export function checkRange(range: RangeCommand): RequestProblem | undefined {
  if (lacksKey(range.query.range)) return 'emptyKey';
  return range.sortKnown ? undefined : 'invalidSortOption';
}

export function checkRangeStream(range: RangeCommand): RequestProblem | undefined {
  const problem = checkRange(range);
  if (problem !== undefined) return problem;
  const { query } = range;
  const inKeyOrder =
    query.sortOrder === 'none' || (query.sortOrder === 'ascend' && query.sortTarget === 'key');
  if (!inKeyOrder) return 'streamSort';
  const filtered =
    query.minModRevision !== 0 ||
    query.maxModRevision !== 0 ||
    query.minCreateRevision !== 0 ||
    query.maxCreateRevision !== 0;
  return filtered ? 'streamFilters' : undefined;
}

export function checkPut(put: PutCommand): RequestProblem | undefined {
  if (put.key === '') return 'emptyKey';
  if (put.ignoreValue && put.value.length > 0) return 'valueProvided';
  if (put.ignoreLease && put.lease !== 0n) return 'leaseProvided';
  return undefined;
}

export function checkDeleteRange(command: DeleteRangeCommand): RequestProblem | undefined {
  return lacksKey(command.range) ? 'emptyKey' : undefined;
}

/**
 * Validates a Txn. `opsMax` limits the longest of its three lists (compares, success and failure). Nested Txns get what
 * remains of the limit after that length is subtracted.
 */
export function checkTxn(txn: TxnCommand, opsMax: number): RequestProblem | undefined {
  return checkTxnTree(txn, opsMax) ?? findClash(txn.success) ?? findClash(txn.failure);
}

function checkTxnTree(txn: TxnCommand, opsMax: number): RequestProblem | undefined {
  const longest = Math.max(txn.compares.length, txn.success.length, txn.failure.length);
  if (longest > opsMax) return 'tooManyOps';
  if (txn.compares.some((compare) => lacksKey(compare.range))) return 'emptyKey';
  for (const ops of [txn.success, txn.failure]) {
    for (const op of ops) {
      const problem = checkOp(op, opsMax - longest);
      if (problem !== undefined) return problem;
    }
  }
  return undefined;
}

function checkOp(op: TxnOp, opsMax: number): RequestProblem | undefined {
  switch (op.type) {
    case 'range':
      return checkRange(op);
    case 'put':
      return checkPut(op);
    case 'deleteRange':
      return checkDeleteRange(op);
    case 'txn':
      return checkTxnTree(op, opsMax);
    case 'empty':
      return 'keyNotFound';
    default:
      return assertNever(op, 'an operation has a known type');
  }
}

/** Up to this many puts, comparing all pairs of keys is cheaper than building a set. */
const FEW_PUTS = 16;

/**
 * Finds conflicting changes to the same key in one branch of a Txn, including nested Txns. Most branches hold only a
 * few puts, and are checked without allocating a set.
 */
function findClash(ops: readonly TxnOp[]): RequestProblem | undefined {
  if (ops.length > FEW_PUTS) return findAnyClash(ops);
  for (let n = 0; n < ops.length; n++) {
    const op = ops[n];
    if (op?.type === 'range') continue;
    if (op?.type !== 'put') return findAnyClash(ops);
    for (let m = 0; m < n; m++) {
      const earlier = ops[m];
      if (earlier?.type === 'put' && earlier.key === op.key) return 'duplicateKey';
    }
  }
  return undefined;
}

function findAnyClash(ops: readonly TxnOp[]): RequestProblem | undefined {
  return changesOf(ops) === undefined ? 'duplicateKey' : undefined;
}

/** The keys that one branch of a Txn puts and the ranges that it deletes, including those of nested Txns. */
interface Changes {
  readonly puts: Set<Key>;
  readonly deletes: KeyIntervals;
}

/**
 * Collects the puts and deletions of one branch of a Txn, innermost Txns first (etcd's checkIntervals). Returns
 * undefined if they conflict, which means two puts of the same key, or a put inside a deleted range. The two branches
 * of a nested Txn do not conflict with each other, because only one of them runs.
 *
 * This must be efficient: the limit on operations bounds the nesting depth but not the total, and one request can hold
 * 200,000 operations.
 */
function changesOf(ops: readonly TxnOp[]): Changes | undefined {
  const deletes = new KeyIntervals();
  let puts = new Set<Key>();
  for (const op of ops) if (op.type === 'deleteRange') deletes.add(op.range);
  for (const op of ops) {
    if (op.type !== 'txn') continue;
    const success = changesOf(op.success);
    const failure = success && changesOf(op.failure);
    if (success === undefined || failure === undefined) return undefined;
    const nested = joined(success.puts, failure.puts);
    if (!deletes.isEmpty) for (const key of nested) if (deletes.has(key)) return undefined;
    const sizeIfDistinct = puts.size + nested.size;
    puts = joined(puts, nested);
    if (puts.size < sizeIfDistinct) return undefined;
    deletes.takeAll(success.deletes);
    deletes.takeAll(failure.deletes);
  }
  for (const op of ops) {
    if (op.type !== 'put') continue;
    if (puts.has(op.key) || deletes.has(op.key)) return undefined;
    puts.add(op.key);
  }
  return { puts, deletes };
}

/**
 * Returns the union of two sets by adding the smaller one to the larger one. This avoids copying every key once for
 * each level of nesting above it.
 */
function joined(a: Set<Key>, b: Set<Key>): Set<Key> {
  const [smaller, larger] = a.size < b.size ? [a, b] : [b, a];
  for (const key of smaller) larger.add(key);
  return larger;
}
