/**
 * Evaluates Txn requests on the naive store: which branch is taken, whether the Txn is rejected, and what it returns.
 */
import type { TxnResponse } from '@kv/proto';
import type { Compare, KeyValue, RequestOp, ResponseOp, TxnRequest } from '@kv/proto';
import { keyText, type KeyModel } from './key-model.js';

/** The reason why the model rejected a request. A rejected request changes nothing. */
export interface Refusal {
  readonly refused:
    | 'lease not found'
    | 'lease exists'
    | 'key not found'
    | 'compacted'
    | 'future'
    | 'not allowed'
    | 'over quota';
}

/** The state that a Txn's compares and checks read, as of just before the Txn. */
export interface TxnGround {
  readonly keys: KeyModel;
  readonly revision: number;
  readonly compactRevision: number;
  readonly hasLease: (id: bigint) => boolean;
}

/** The operations that a Txn will run, with the branches of nested Txns already chosen. */
export interface TxnPlan {
  readonly succeeded: boolean;
  readonly ops: readonly { readonly op: RequestOp; readonly nested: TxnPlan | undefined }[];
}

/** Chooses the branches of a Txn. All compares, including nested ones, see the state from before the outermost Txn. */
export function planOf(txn: TxnRequest, ground: TxnGround): TxnPlan {
  const succeeded = txn.compare.every((compare) => holds(compare, ground));
  const ops = (succeeded ? txn.success : txn.failure).map((op) => ({
    op,
    nested: op.request?.$case === 'requestTxn' ? planOf(op.request.value, ground) : undefined,
  }));
  return { succeeded, ops };
}

/** Returns the planned operations in their order, with those of a nested Txn in its place. */
export function leavesOf({ ops }: TxnPlan): readonly RequestOp['request'][] {
  return ops.flatMap(({ op, nested }) => (nested === undefined ? [op.request] : leavesOf(nested)));
}

/** Returns the first reason to reject one of the planned operations, or undefined if all can run. */
export function refusalOf(plan: TxnPlan, ground: TxnGround): Refusal | undefined {
  for (const { op, nested } of plan.ops) {
    const refusal = nested === undefined ? opRefusal(op, ground) : refusalOf(nested, ground);
    if (refusal !== undefined) return refusal;
  }
  return undefined;
}

function opRefusal({ request }: RequestOp, ground: TxnGround): Refusal | undefined {
  if (request?.$case === 'requestRange') {
    const at = Number(request.value.revision);
    if (at === 0) return undefined;
    if (at > ground.revision) return { refused: 'future' };
    return at < ground.compactRevision ? { refused: 'compacted' } : undefined;
  }
  if (request?.$case === 'requestPut') {
    const { lease } = request.value;
    return lease !== 0n && !ground.hasLease(lease) ? { refused: 'lease not found' } : undefined;
  }
  return undefined;
}

/**
 * Returns the expected response to a Txn that changes nothing at the given revision, or undefined if it would change
 * something. This is used for Txns that created no revision.
 */
export function answerWithoutChange(plan: TxnPlan, ground: TxnGround): TxnResponse | undefined {
  const responses: ResponseOp[] = [];
  for (const { op, nested } of plan.ops) {
    const response = opWithoutChange(op, nested, ground);
    if (response === undefined) return undefined;
    responses.push({ response });
  }
  return { header: undefined, succeeded: plan.succeeded, responses };
}

function opWithoutChange(
  { request }: RequestOp,
  nested: TxnPlan | undefined,
  ground: TxnGround,
): ResponseOp['response'] {
  const { keys, revision } = ground;
  switch (request?.$case) {
    case 'requestRange': {
      const at = Number(request.value.revision) > 0 ? Number(request.value.revision) : revision;
      return { $case: 'responseRange', value: keys.range(request.value, at) };
    }
    case 'requestDeleteRange': {
      const { key, rangeEnd } = request.value;
      const value = keys.emptyDeletion(keyText(key), keyText(rangeEnd), revision);
      return value === undefined ? undefined : { $case: 'responseDeleteRange', value };
    }
    case 'requestTxn': {
      const value = nested === undefined ? undefined : answerWithoutChange(nested, ground);
      return value === undefined ? undefined : { $case: 'responseTxn', value };
    }
    case 'requestPut':
    case undefined:
      return undefined;
  }
}

function holds(compare: Compare, { keys, revision }: TxnGround): boolean {
  const [start, end] = [keyText(compare.key), keyText(compare.rangeEnd)];
  if (end === '') return holdsFor(compare, keys.get(start, revision));
  const found = keys.list(start, end, revision);
  // A range without keys is compared like one key that does not exist.
  if (found.length === 0) return holdsFor(compare, undefined);
  return found.every((kv) => holdsFor(compare, kv));
}

function holdsFor({ target, targetUnion, result }: Compare, kv: KeyValue | undefined): boolean {
  // A request cannot express "no value", so comparing the value of a missing key always fails.
  if (target === 3 && kv === undefined) return false;
  const order = target === 3 ? valueOrder(targetUnion, kv) : counterOrder(target, targetUnion, kv);
  return [order === 0, order > 0, order < 0, order !== 0][result] ?? false;
}

function valueOrder(union: Compare['targetUnion'], kv: KeyValue | undefined): number {
  const given = union?.$case === 'value' ? union.value : new Uint8Array(0);
  return Buffer.compare(kv?.value ?? new Uint8Array(0), given);
}

function counterOrder(
  target: number,
  union: Compare['targetUnion'],
  kv: KeyValue | undefined,
): number {
  const given = union === undefined || union.$case === 'value' ? 0n : union.value;
  const stored = [kv?.version, kv?.createRevision, kv?.modRevision, 0n, kv?.lease][target] ?? 0n;
  return stored < given ? -1 : stored > given ? 1 : 0;
}
