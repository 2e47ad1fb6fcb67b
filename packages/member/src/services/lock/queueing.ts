/**
 * The steps that locks and elections share: joining a wait queue, waiting to reach its head, and leaving it after a
 * failure.
 */
import { utf8 } from '@kv/base';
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
import type { AbandonedPositions, KeyClaim } from './abandoned-positions.js';
import type { CallerClient } from './caller-client.js';
import { createdAt, firstOf, type WaitQueue, type Position } from './wait-queue.js';

/**
 * The TTL in seconds of the lease that is granted for a caller who passes none. The member does not renew this lease,
 * but the caller may.
 */
const LEASE_TTL = 60n;

interface TakenPosition extends Position {
  readonly header: ResponseHeader | undefined;
  /** The revision at which this request has written the key. */
  readonly modRevision: bigint;
  /** False if an earlier request with the same lease had already joined the queue. */
  readonly isNew: boolean;
  /** Whether the key is at the head of the queue. */
  readonly isFirst: boolean;
}

/** A position that has reached the head of its queue. */
export interface HeadPosition extends Position {
  /** The header of the response to joining the queue. */
  readonly joined: ResponseHeader | undefined;
  /** The header of a response at whose revision the key was at the head. */
  readonly header: ResponseHeader | undefined;
}

/** What a request puts into a wait queue. */
export interface Candidate {
  readonly queue: WaitQueue;
  readonly lease: bigint;
  /** Undefined for a lock, whose new key is empty and whose existing key keeps its value. */
  readonly value: Uint8Array | undefined;
}

/** Returns the caller's lease, or grants a new one if the caller passed 0. */
export async function leaseOf(client: CallerClient, lease: bigint): Promise<bigint> {
  if (lease !== 0n) return lease;
  const request = LeaseGrantRequest.create({ TTL: LEASE_TTL });
  return (await client.call(leaseService.leaseGrant, request)).ID;
}

/**
 * Adds a key for the lease at the end of a lock's or election's wait queue. If the lease already has a key there, writes it again, and
 * returns its position. That write stops the deletion of the key by a member on which an earlier request was abandoned.
 */
async function joinQueue(
  client: CallerClient,
  { queue, lease, value }: Candidate,
  key: Uint8Array,
  claim: KeyClaim,
): Promise<TakenPosition> {
  const first = rangeOp({ ...firstOf(queue), keysOnly: true });
  const put = putOp({ key, lease, ...(value !== undefined && { value }) });
  const result = await client.call(
    kvService.txn,
    TxnRequest.create({
      compare: [createdAt({ key, createRevision: 0n })],
      success: [put, first],
      failure: [
        rangeOp({ key, keysOnly: true }),
        first,
        value === undefined ? rewriteOp(key, lease) : put,
      ],
    }),
  );
  const { header, succeeded: isNew } = result;
  const found = isNew ? undefined : kvOf(result, 0);
  const modRevision = header?.revision ?? 0n;
  claim.wrote(found?.modRevision ?? 0n, modRevision);
  const createRevision = found?.createRevision ?? modRevision;
  const isFirst = (kvOf(result, 1)?.createRevision ?? createRevision) === createRevision;
  return { key, createRevision, modRevision, header, isNew, isFirst };
}

/**
 * Waits until the position is at the head of the queue. Each waiter watches only its predecessor, so one deletion wakes
 * one waiter.
 *
 * Returns the header of the final request, or undefined if the position was lost during the wait, for example because its
 * lease expired. etcd does not check that the key still has the same create revision, and for an election it does not
 * check that the key exists.
 */
async function waitUntilFirst(
  client: CallerClient,
  { queue, lease }: Candidate,
  position: TakenPosition,
  claim: KeyClaim,
): Promise<ResponseHeader | undefined> {
  await waitForPredecessors(client, queue, position);
  const { key, createRevision } = position;
  const { header, kvs } = await client.range({ key });
  if (kvs[0]?.createRevision !== createRevision) return undefined;
  // Only a write of a request can be abandoned, and each of those attaches the lease.
  if (claim.isOwnWrite(kvs[0].modRevision) || kvs[0].lease !== lease) return header;
  // A request on another member has adopted the key during the wait. If it was abandoned, its deletion may still be on the way.
  const result = await client.call(
    kvService.txn,
    TxnRequest.create({
      compare: [createdAt(position)],
      success: [rangeOp({ key, keysOnly: true }), rewriteOp(key, lease)],
    }),
  );
  if (!result.succeeded) return undefined;
  claim.wrote(kvOf(result, 0)?.modRevision ?? 0n, result.header?.revision ?? 0n);
  return result.header;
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
 * Joins the queue, and waits until the position is at its head. Throws `lost()` if the position is lost meanwhile. The position's key is
 * deleted if the wait fails, or if the caller has left by the time it succeeds.
 */
export async function reachHead(
  client: CallerClient,
  candidate: Candidate,
  abandoned: AbandonedPositions,
  lost: () => Error,
): Promise<HeadPosition> {
  const { queue, lease } = candidate;
  const key = Buffer.concat([queue.key, utf8(lease.toString(16))]);
  const claim = abandoned.claim(key);
  let position: TakenPosition | undefined;
  try {
    position = await joinQueue(client, candidate, key, claim);
    const { createRevision, modRevision, header: joined, isNew, isFirst } = position;
    const header = isFirst ? joined : await waitUntilFirst(client, candidate, position, claim);
    if (header === undefined) throw lost();
    if (!client.cancelSignal.aborted) claim.hold();
    // Keep a key that was at the head before this request, because an earlier request with the same lease may hold the lock.
    else if (isNew || !isFirst) claim.abandon(modRevision);
    return { key, createRevision, joined, header };
  } catch (error) {
    if (position?.isFirst === false) claim.abandon(position.modRevision);
    throw error;
  } finally {
    claim.release();
  }
}

function putOp(request: Partial<PutRequest>): RequestOp {
  const value = { ...PutRequest.create(), ...request };
  return RequestOp.create({ request: { $case: 'requestPut', value } });
}

/** Builds a put that gives the key a new mod revision and keeps its value. */
function rewriteOp(key: Uint8Array, lease: bigint): RequestOp {
  return putOp({ key, lease, ignoreValue: true });
}

function rangeOp(request: Partial<RangeRequest>): RequestOp {
  const value = { ...RangeRequest.create(), ...request };
  return RequestOp.create({ request: { $case: 'requestRange', value } });
}

function kvOf({ responses }: TxnResponse, at: number): KeyValue | undefined {
  const response = responses[at]?.response;
  return response?.$case === 'responseRange' ? response.value.kvs[0] : undefined;
}
