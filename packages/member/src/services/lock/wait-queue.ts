/**
 * The wait queue of a lock or an election: the keys under one name, each attached to a lease. The key with the lowest
 * create revision holds the lock or leads the election (etcd v3.7.1 client/v3/concurrency/key.go).
 */
import { utf8 } from '@kv/base';
import {
  Compare,
  Compare_CompareResult,
  Compare_CompareTarget,
  DeleteRangeRequest,
  RangeRequest_SortOrder,
  RangeRequest_SortTarget,
  RequestOp,
  TxnRequest,
  type RangeRequest,
} from '@kv/proto';

/**
 * A position in a wait queue: a key and its create revision. A key that is deleted and created again is a different
 * position.
 */
export interface Position {
  readonly key: Uint8Array;
  readonly createRevision: bigint;
}

/** The key range that contains all keys of one wait queue. */
export interface WaitQueue {
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
}

/** Returns the key range of the lock or election with this name. The result does not share memory with `name`. */
export function waitQueueOf(name: Uint8Array): WaitQueue {
  return { key: Buffer.concat([name, utf8('/')]), rangeEnd: Buffer.concat([name, utf8('0')]) };
}

/** Builds the range request that reads the head of the queue: the key with the lowest create revision. */
export function firstOf(queue: WaitQueue): Partial<RangeRequest> {
  return {
    ...queue,
    sortTarget: RangeRequest_SortTarget.CREATE,
    sortOrder: RangeRequest_SortOrder.ASCEND,
    limit: 1n,
  };
}

/** Builds a transaction that runs `change` only if the position's key still has the same create revision. */
export function ifStillQueued(position: Position, change: RequestOp): TxnRequest {
  return TxnRequest.create({ compare: [createdAt(position)], success: [change] });
}

export function leaveRequest(position: Position): TxnRequest {
  return ifStillQueued(position, deleteOp(position.key));
}

/** Builds a transaction that deletes the key only if no request has written it since `modRevision`. */
export function leaveUnlessWritten(key: Uint8Array, modRevision: bigint): TxnRequest {
  const unchanged = Compare.create({
    key,
    target: Compare_CompareTarget.MOD,
    result: Compare_CompareResult.EQUAL,
    targetUnion: { $case: 'modRevision', value: modRevision },
  });
  return TxnRequest.create({ compare: [unchanged], success: [deleteOp(key)] });
}

function deleteOp(key: Uint8Array): RequestOp {
  const value = DeleteRangeRequest.create({ key });
  return RequestOp.create({ request: { $case: 'requestDeleteRange', value } });
}

/** Builds a compare that the key has this create revision. For revision 0, it is true if the key does not exist. */
export function createdAt({ key, createRevision }: Position): Compare {
  return Compare.create({
    key,
    target: Compare_CompareTarget.CREATE,
    result: Compare_CompareResult.EQUAL,
    targetUnion: { $case: 'createRevision', value: createRevision },
  });
}
