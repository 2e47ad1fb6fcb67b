/** `elect`: campaigns in an election and holds the leadership until a signal arrives, or observes the leader. */
import type { ByteString } from '@kv/cli';
import { watchMessages } from '@kv/client/watch-messages';
import type { RawClient } from '@kv/client/raw';
import { RangeResponse, type KeyValue, type ResponseHeader } from '@kv/proto/kv';
import { Event_EventType, WatchCreateRequest, type WatchResponse } from '@kv/proto/watch';
import type { Session } from '../connect/session.js';
import type { CommandContext } from '../context.js';
import { ExitCode, ExitError, badArgs } from '../exit.js';
import { orFail, explicitTimeoutMs } from './shared/calls.js';
import { aborted, interruption } from './shared/processes.js';
import {
  openLeaseSession,
  firstPlace,
  leavePlace,
  placeDeleted,
  queuePrefix,
  readPlace,
  takePlace,
  waitForTurn,
} from './shared/queue.js';
import { prefixEnd, range } from './shared/range.js';
import { waitHint } from './shared/wait-hint.js';

/** The default TTL of etcd's sessions. */
const TTL_SECONDS = 60n;

export async function elect(context: CommandContext): Promise<ExitCode> {
  const [name, proposal, ...rest] = context.args;
  if (name === undefined || rest.length > 0) {
    throw badArgs('elect takes one election name argument and an optional proposal argument');
  }
  // etcdctl makes its client first: a bad option is then reported before a bad combination.
  const session = await context.open();
  const listens = context.flags.bool('listen');
  if (proposal === undefined) {
    if (!listens) throw badArgs('no proposal argument but -l not set');
    return observe(context, session, name);
  }
  if (listens) throw badArgs('proposal given but -l is set');
  return orFail(campaign(context, session, name, proposal));
}

async function campaign(
  { flags, io }: CommandContext,
  { client, config, printer }: Session,
  name: ByteString,
  proposal: ByteString,
): Promise<ExitCode> {
  const timeoutMs = explicitTimeoutMs(flags, config);
  const lease = await openLeaseSession(client, TTL_SECONDS, timeoutMs);
  const signal = interruption(io);
  const place = await takePlace(client, name, lease.leaseId, proposal, signal);
  try {
    await waitForTurn(client, name, place, signal, waitHint(io, client, name, place, signal));
  } catch (error) {
    if (signal.aborted) await leavePlace(client, place, signal);
    throw error;
  }
  const { answer, kv } = await readPlace(client, place, signal);
  if (kv === undefined) throw new ExitError(ExitCode.error, 'elect: session expired');
  printer.get(answer, false);
  const watching = new AbortController();
  const why = await Promise.race([
    aborted(signal).then(() => 'stopped' as const),
    lease.ended.then(() => 'expired' as const),
    // The next candidate leads as soon as the key is gone, even if the lease lives on.
    placeDeleted(client, place, answer.header?.revision ?? 0n, watching.signal).then(
      () => 'expired' as const,
    ),
  ]);
  watching.abort();
  if (why === 'expired') throw new ExitError(ExitCode.error, 'elect: session expired');
  await leavePlace(client, place, signal);
  return ExitCode.success;
}

/**
 * Prints every leader. Unlike etcdctl, it grants no lease that it would leave behind, and it reports why it has failed.
 */
async function observe(
  { io }: CommandContext,
  { client, printer }: Session,
  name: ByteString,
): Promise<ExitCode> {
  const signal = interruption(io);
  const print = async (): Promise<void> => {
    for await (const leader of leaders(client, name, signal)) printer.get(leader, false);
  };
  try {
    await orFail(print());
  } catch (error) {
    if (!signal.aborted) throw error;
  }
  if (!signal.aborted) throw new ExitError(ExitCode.error, 'elect: observer lost');
  return ExitCode.success;
}

/**
 * Yields each value that a leader proclaims, in the form of a range response (etcd client/v3/concurrency/election.go).
 */
async function* leaders(
  client: RawClient,
  name: ByteString,
  signal: AbortSignal,
): AsyncGenerator<RangeResponse, void, undefined> {
  for (;;) {
    const { header, kvs } = await firstPlace(client, name, signal);
    const first = leaderOf(header, kvs[0]) ?? (await firstPut(client, name, header, signal));
    if (first === undefined) return;
    yield first.answer;
    const startRevision = (first.answer.header?.revision ?? 0n) + 1n;
    const request = WatchCreateRequest.create({ key: first.kv.key, startRevision });
    const isOver = yield* proclamations(watchMessages(client, request, { signal }));
    if (!isOver) return;
  }
}

interface Leader {
  readonly kv: KeyValue;
  readonly answer: RangeResponse;
}

function leaderOf(
  header: ResponseHeader | undefined,
  kv: KeyValue | undefined,
): Leader | undefined {
  return kv === undefined ? undefined : { kv, answer: RangeResponse.create({ header, kvs: [kv] }) };
}

/** Waits for the first candidate of an empty election. Resolves with undefined if the watch is lost. */
async function firstPut(
  client: RawClient,
  name: ByteString,
  seen: ResponseHeader | undefined,
  signal: AbortSignal,
): Promise<Leader | undefined> {
  const prefix = queuePrefix(name);
  const request = WatchCreateRequest.create({
    ...range(prefix, prefixEnd(prefix)),
    startRevision: seen?.revision ?? 0n,
  });
  for await (const { header, events } of watchMessages(client, request, { signal })) {
    const kv = events.find(({ type }) => type === Event_EventType.PUT)?.kv;
    if (kv === undefined || header === undefined) continue;
    // The response may hold later events too, so the header gets the revision of this candidate's put.
    return leaderOf({ ...header, revision: kv.modRevision }, kv);
  }
  return undefined;
}

/** Yields the new values of a leader's key. Returns true when the key is deleted, and false when the watch is lost. */
async function* proclamations(
  watch: AsyncIterable<WatchResponse>,
): AsyncGenerator<RangeResponse, boolean, undefined> {
  for await (const { header, events } of watch) {
    for (const { type, kv } of events) {
      if (type === Event_EventType.DELETE) return true;
      if (kv !== undefined) yield RangeResponse.create({ header, kvs: [kv] });
    }
  }
  return false;
}
