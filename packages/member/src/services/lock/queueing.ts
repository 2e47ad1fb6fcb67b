/**
 * The steps that locks and elections share: joining a wait queue, waiting to reach its head, and leaving it after a
 * failure.
 */
import {
  Event_EventType,
  kvService,
  LeaseGrantRequest,
  leaseService,
  PutRequest,
  RangeRequest,
  RangeRequest_SortOrder,
  RangeRequest_SortTarget,
  RequestOp,
  TxnRequest,
  type KeyValue,
  type ResponseHeader,
  type TxnResponse,
} from '@kv/proto';
import { utf8 } from '../../ports/buffer.js';
import type { AbandonedPositions } from './abandoned-positions.js';
import type { CallerClient } from './caller-client.js';
import { createdAt, firstOf, type WaitQueue, type Position } from './wait-queue.js';

/**
 * The TTL in seconds of the lease that is granted for a caller who passes none. The member does not renew this lease,
 * but the caller may.
 */
const LEASE_TTL = 60n;

export interface TakenPosition extends Position {
  readonly header: ResponseHeader | undefined;
  /** False if an earlier request with the same lease had already joined the queue. */
  readonly isNew: boolean;
  /** Whether that earlier request left another value in the key. The value itself may be large, so it is not kept. */
  readonly hasOtherValue: boolean;
  /** Whether the key is at the head of the queue. */
  readonly isFirst: boolean;
}

/** What a request puts into a wait queue. */
export interface Candidate {
  readonly queue: WaitQueue;
  readonly lease: bigint;
  readonly value: Uint8Array;
}

/** Returns the caller's lease, or grants a new one if the caller passed 0. */
export async function leaseOf(client: CallerClient, lease: bigint): Promise<bigint> {
  if (lease !== 0n) return lease;
  const request = LeaseGrantRequest.create({ TTL: LEASE_TTL });
  return (await client.call(leaseService.leaseGrant, request)).ID;
}

/**
 * Adds a key for the lease at the end of a lock's or election's wait queue. If the lease already has a key there,
 * returns that key's position.
 */
async function joinQueue(
  client: CallerClient,
  { queue, lease, value }: Candidate,
  key: Uint8Array,
): Promise<TakenPosition> {
  const first = rangeOp({ ...firstOf(queue), keysOnly: true });
  const put = PutRequest.create({ key, value, lease });
  const result = await client.call(
    kvService.txn,
    TxnRequest.create({
      compare: [createdAt({ key, createRevision: 0n })],
      success: [RequestOp.create({ request: { $case: 'requestPut', value: put } }), first],
      failure: [rangeOp({ key }), first],
    }),
  );
  const found = result.succeeded ? undefined : kvOf(result, 0);
  const createRevision = found?.createRevision ?? result.header?.revision ?? 0n;
  const isFirst = (kvOf(result, 1)?.createRevision ?? createRevision) === createRevision;
  const isNew = found === undefined;
  const hasOtherValue = !isNew && Buffer.compare(found.value, value) !== 0;
  return { key, createRevision, header: result.header, isNew, hasOtherValue, isFirst };
}

/**
 * Waits until the position is at the head of the queue. Each waiter watches only its predecessor, so one deletion wakes
 * one waiter.
 *
 * Returns the header of the final read, or undefined if the position was lost during the wait, for example because its
 * lease expired. etcd does not check that the key still has the same create revision, and for an election it does not
 * check that the key exists.
 */
export async function waitUntilFirst(
  client: CallerClient,
  queue: WaitQueue,
  position: Position,
): Promise<ResponseHeader | undefined> {
  await waitForPredecessors(client, queue, position);
  const { header, kvs } = await client.range({ key: position.key, keysOnly: true });
  return kvs[0]?.createRevision === position.createRevision ? header : undefined;
}

async function waitForPredecessors(
  client: CallerClient,
  queue: WaitQueue,
  position: Position,
): Promise<void> {
  for (;;) {
    const { header, kvs } = await client.range({
      ...queue,
      sortTarget: RangeRequest_SortTarget.CREATE,
      sortOrder: RangeRequest_SortOrder.DESCEND,
      maxCreateRevision: position.createRevision - 1n,
      limit: 1n,
      keysOnly: true,
    });
    const before = kvs[0];
    if (before === undefined) return;
    const startRevision = header?.revision ?? 0n;
    await client.watch({ key: before.key, startRevision }, ({ events }) =>
      events.some(({ type }) => type === Event_EventType.DELETE) ? 'done' : 'continue',
    );
  }
}

/**
 * Joins the queue, and runs the work that waits for the position to reach its head. The position's key is deleted if the work fails, or if
 * the caller has left by the time it succeeds.
 */
export async function whileQueued<T>(
  client: CallerClient,
  candidate: Candidate,
  abandoned: AbandonedPositions,
  work: (position: TakenPosition) => Promise<T>,
): Promise<T> {
  const key = Buffer.concat([candidate.queue.key, utf8(candidate.lease.toString(16))]);
  const claim = abandoned.claim(key);
  let position: TakenPosition | undefined;
  try {
    position = await joinQueue(client, candidate, key);
    const result = await work(position);
    if (!client.cancelSignal.aborted) claim.hold(position);
    // Keep a key that existed before this request, because it belongs to an earlier request with the same lease.
    else if (position.isNew) claim.abandon(position);
    return result;
  } catch (error) {
    if (position !== undefined) claim.abandon(position);
    throw error;
  } finally {
    claim.release();
  }
}

function rangeOp(request: Partial<RangeRequest>): RequestOp {
  const value = { ...RangeRequest.create(), ...request };
  return RequestOp.create({ request: { $case: 'requestRange', value } });
}

function kvOf({ responses }: TxnResponse, at: number): KeyValue | undefined {
  const response = responses[at]?.response;
  return response?.$case === 'responseRange' ? response.value.kvs[0] : undefined;
}
