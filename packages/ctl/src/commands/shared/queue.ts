/**
 * The wait queue of locks and elections: keys below one prefix, each attached to a lease. The key with the lowest
 * create revision is the owner (etcd client/v3/concurrency/key.go).
 */
import { toBytes, type ByteString } from '@kv/cli';
import { keepAliveMessages } from '@kv/client/lease-messages';
import type { RawClient } from '@kv/client/raw';
import { watchMessages } from '@kv/client/watch-messages';
import {
  Compare,
  Compare_CompareResult,
  Compare_CompareTarget,
  DeleteRangeRequest,
  PutRequest,
  RangeRequest,
  RangeRequest_SortOrder,
  RangeRequest_SortTarget,
  RequestOp,
  TxnRequest,
  kvService,
  type KeyValue,
  type RangeResponse,
} from '@kv/proto/kv';
import { LeaseGrantRequest, leaseService } from '@kv/proto/lease';
import { Event_EventType, WatchCreateRequest } from '@kv/proto/watch';
import { ExitCode, ExitError } from '../../exit.js';
import { askAnyMember } from './any-member.js';
import { aborted } from './processes.js';
import { prefixEnd, range } from './range.js';

/** How long a command that was interrupted still tries to delete its key. */
const LEAVE_MS = 3_000;
const WATCH_AGAIN_MS = 1_000;

/** A position in the wait queue. */
export interface Place {
  readonly key: ByteString;
  /** The revision at which the position was taken. */
  readonly createRevision: bigint;
}

/** Keys of the queue `name` begin with this. */
export function queuePrefix(name: ByteString): ByteString {
  return `${name}/`;
}

/** Joins the wait queue, or finds the position that this lease already has. */
export async function takePlace(
  client: RawClient,
  name: ByteString,
  lease: bigint,
  value: ByteString,
  signal: AbortSignal,
): Promise<Place> {
  const key = `${queuePrefix(name)}${BigInt.asUintN(64, lease).toString(16)}`;
  const put = PutRequest.create({ key: toBytes(key), value: toBytes(value), lease });
  const get = RangeRequest.create({ key: toBytes(key) });
  const request = TxnRequest.create({
    compare: [createdAt(key, 0n)],
    success: [RequestOp.create({ request: { $case: 'requestPut', value: put } })],
    failure: [RequestOp.create({ request: { $case: 'requestRange', value: get } })],
  });
  const answer = await askAnyMember(client, kvService.txn, request, { signal });
  const { header } = answer;
  const [op] = answer.responses;
  const found = op?.response?.$case === 'responseRange' ? op.response.value.kvs[0] : undefined;
  return { key, createRevision: found?.createRevision ?? header?.revision ?? 0n };
}

/** Waits until all earlier positions are gone. `onWait` gets each key that it waits for. Rejects with the signal's reason. */
export async function waitForTurn(
  client: RawClient,
  name: ByteString,
  place: Place,
  signal: AbortSignal,
  onWait?: (before: KeyValue) => Promise<void>,
): Promise<void> {
  const prefix = queuePrefix(name);
  for (;;) {
    const request = RangeRequest.create({
      ...range(prefix, prefixEnd(prefix)),
      sortTarget: RangeRequest_SortTarget.CREATE,
      sortOrder: RangeRequest_SortOrder.DESCEND,
      limit: 1n,
      maxCreateRevision: place.createRevision - 1n,
    });
    const answer = await askAnyMember(client, kvService.range, request, { signal });
    const before = answer.kvs[0];
    if (before === undefined) return;
    await onWait?.(before);
    await waitForDelete(client, before.key, answer.header?.revision ?? 0n, signal);
  }
}

async function waitForDelete(
  client: RawClient,
  key: Uint8Array,
  startRevision: bigint,
  signal: AbortSignal,
): Promise<void> {
  const request = WatchCreateRequest.create({ key, startRevision });
  for await (const { events, compactRevision } of watchMessages(client, request, { signal })) {
    // A watch that has moved to another member may find its history compacted. The caller then reads the queue again.
    if (compactRevision !== 0n) return;
    if (events.some(({ type }) => type === Event_EventType.DELETE)) return;
  }
  throw new ExitError(ExitCode.error, 'lost watcher waiting for delete');
}

/**
 * Resolves when the position's key, which existed at `revision`, has been deleted: by another client, or with its lease. It does not settle
 * while that cannot be known, so callers must also wait for the end of the lease. `signal` ends the watch.
 */
export async function placeDeleted(
  client: RawClient,
  place: Place,
  revision: bigint,
  signal: AbortSignal,
): Promise<void> {
  let seen = revision;
  for (;;) {
    try {
      await waitForDelete(client, toBytes(place.key), seen + 1n, signal);
    } catch {
      // The watch was cancelled, for example because a token has expired. The read below shows what it has missed.
      await client.pause(WATCH_AGAIN_MS, signal).catch(() => undefined);
    }
    if (signal.aborted) return new Promise(() => undefined);
    const read = await readPlace(client, place, signal).catch(() => undefined);
    if (read === undefined) continue;
    if (read.kv?.createRevision !== place.createRevision) return;
    seen = read.answer.header?.revision ?? seen;
  }
}

/** Deletes the position's key, unless it has been recreated since. After `interruption`, it waits only briefly for the store. */
export async function leavePlace(
  client: RawClient,
  place: Place,
  interruption: AbortSignal,
): Promise<void> {
  const value = DeleteRangeRequest.create({ key: toBytes(place.key) });
  const request = TxnRequest.create({
    compare: [createdAt(place.key, place.createRevision)],
    success: [RequestOp.create({ request: { $case: 'requestDeleteRange', value } })],
  });
  const patience = new AbortController();
  void aborted(interruption).then(() => {
    const text = `no member has confirmed the deletion of ${place.key}; it ends with its lease`;
    setTimeout(() => {
      patience.abort(new ExitError(ExitCode.error, text));
    }, LEAVE_MS).unref();
  });
  await askAnyMember(client, kvService.txn, request, { signal: patience.signal });
}

/** Reads the first position of the wait queue. */
export function firstPlace(
  client: RawClient,
  name: ByteString,
  signal: AbortSignal,
): Promise<RangeResponse> {
  const prefix = queuePrefix(name);
  const request = RangeRequest.create({
    ...range(prefix, prefixEnd(prefix)),
    sortTarget: RangeRequest_SortTarget.CREATE,
    sortOrder: RangeRequest_SortOrder.ASCEND,
    limit: 1n,
  });
  return askAnyMember(client, kvService.range, request, { signal });
}

/** What a key holds now. */
export async function readPlace(
  client: RawClient,
  place: Place,
  signal: AbortSignal,
): Promise<{ readonly answer: RangeResponse; readonly kv: KeyValue | undefined }> {
  const request = RangeRequest.create({ key: toBytes(place.key) });
  const answer = await askAnyMember(client, kvService.range, request, { signal });
  return { answer, kv: answer.kvs[0] };
}

function createdAt(key: ByteString, createRevision: bigint): Compare {
  return Compare.create({
    key: toBytes(key),
    target: Compare_CompareTarget.CREATE,
    result: Compare_CompareResult.EQUAL,
    targetUnion: { $case: 'createRevision', value: createRevision },
  });
}

/** A lease that lives as long as the command that holds it (etcd client/v3/concurrency/session.go). */
interface LeaseSession {
  readonly leaseId: bigint;
  /** Resolves when the lease is gone or may have expired. It never rejects. */
  readonly ended: Promise<void>;
  readonly hasEnded: () => boolean;
}

/** Grants a lease, and renews it until the client closes. Rejects with `KvError` if the grant fails. */
export async function openLeaseSession(
  client: RawClient,
  ttlSeconds: bigint,
  timeoutMs: number,
): Promise<LeaseSession> {
  const request = LeaseGrantRequest.create({ TTL: ttlSeconds });
  const { ID, TTL } = await askAnyMember(client, leaseService.leaseGrant, request, { timeoutMs });
  let hasEnded = false;
  const ended = renew(client, ID, Number(TTL) * 1000).then(() => {
    hasEnded = true;
  });
  return { leaseId: ID, ended, hasEnded: () => hasEnded };
}

async function renew(client: RawClient, id: bigint, ttlMs: number): Promise<void> {
  // `keepAliveMessages` learns the TTL only from the first renewal, and would wait for that without a limit.
  const expiry = new AbortController();
  const timer = client.clock.after(ttlMs, () => {
    expiry.abort();
  });
  try {
    for await (const renewal of keepAliveMessages(client, id, { signal: expiry.signal })) {
      timer.cancel();
      if (renewal.TTL <= 0n) return;
    }
  } catch {
    // The renewals have failed permanently, so the lease will expire, whatever the reason was.
  }
  timer.cancel();
}
