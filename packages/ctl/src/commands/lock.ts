/** `lock`: holds a named lock until a signal arrives, or for as long as a command runs. */
import { hostname } from 'node:os';
import { fromText, toText, type ByteString } from '@kv/cli';
import type { RawClient } from '@kv/client/raw';
import type { Session } from '../connect/session.js';
import type { CommandContext } from '../context.js';
import { ExitCode, ExitError, badArgs } from '../exit.js';
import { logLine, type Io } from '../io.js';
import { startProgram, type ProgramFailure, aborted, interruption } from './shared/processes.js';
import { orFail, explicitTimeoutMs } from './shared/calls.js';
import {
  openLeaseSession,
  leavePlace,
  placeDeleted,
  readPlace,
  takePlace,
  waitForTurn,
  type Place,
} from './shared/queue.js';
import { waitHint } from './shared/wait-hint.js';

/** The TTL in seconds that replaces one that is not positive. */
const TTL_OTHERWISE = 60n;

export async function lock(context: CommandContext): Promise<ExitCode> {
  const [name, ...command] = context.args;
  if (name === undefined) {
    throw badArgs('lock takes a lock name argument and an optional command to execute');
  }
  const session = await context.open();
  return orFail(hold(context, session, name, command));
}

async function hold(
  context: CommandContext,
  session: Session,
  name: ByteString,
  command: readonly ByteString[],
): Promise<ExitCode> {
  const { flags, io } = context;
  const { client } = session;
  const lease = await openLeaseSession(
    client,
    ttlSeconds(context),
    explicitTimeoutMs(flags, session.config),
  );
  const signal = interruption(io);
  // The timeouts of other callers show this, and `inspectLock` recognizes kvctl by it. The command is left out, because its arguments may be secret.
  const holder = fromText(`kvctl lock on ${hostname()}, pid ${process.pid}`);
  const place = await takePlace(client, name, lease.leaseId, holder, signal);
  const revision = await acquire(io, client, name, place, signal);
  // The key can outlast an outage during the wait, but nothing renews its lease any more.
  if (lease.hasEnded()) {
    await leavePlace(client, place, signal);
    throw new ExitError(ExitCode.error, 'mutex: session is expired');
  }
  const watching = new AbortController();
  using _ = {
    [Symbol.dispose]: () => {
      watching.abort();
    },
  };
  const lost = Promise.race([
    lease.ended.then(() => 'its lease has ended, or could not be renewed within --ttl'),
    placeDeleted(client, place, revision, watching.signal).then(() => 'its key was deleted'),
  ]);
  if (command.length > 0)
    return await runHolding(io, { client, place, revision, lost }, command, signal);
  const { answer, kv } = await readPlace(client, place, signal);
  if (kv === undefined) throw new ExitError(ExitCode.error, 'lock lost on init');
  // Scripts expect the output of etcdctl, which stores no value.
  session.printer.get({ ...answer, kvs: [{ ...kv, value: new Uint8Array() }] }, false);
  const why = await Promise.race([
    aborted(signal).then(() => 'stopped' as const),
    lost.then(() => 'expired' as const),
  ]);
  if (why === 'expired') throw new ExitError(ExitCode.error, 'session expired');
  await leavePlace(client, place, signal);
  return ExitCode.success;
}

function ttlSeconds({ flags, io }: CommandContext): bigint {
  const ttl = flags.int('ttl');
  if (ttl > 0n) return ttl;
  const fields = { 'current-session-ttl': Number(TTL_OTHERWISE) };
  const message = 'WithTTL(): TTL should be > 0, preserving current TTL';
  io.stderr(logLine('warn', message, fields, 'etcd-client'));
  return TTL_OTHERWISE;
}

/** Waits for the lock, and returns the revision at which it was acquired. If that fails, it leaves the wait queue. */
async function acquire(
  io: Io,
  client: RawClient,
  name: ByteString,
  place: Place,
  signal: AbortSignal,
): Promise<bigint> {
  try {
    await waitForTurn(client, name, place, signal, waitHint(io, client, name, place, signal));
    const { answer, kv } = await readPlace(client, place, signal);
    if (kv !== undefined) return answer.header?.revision ?? 0n;
  } catch (error) {
    await leavePlace(client, place, signal);
    throw error;
  }
  throw new ExitError(ExitCode.error, 'mutex: session is expired');
}

interface Held {
  readonly client: RawClient;
  readonly place: Place;
  readonly revision: bigint;
  /** Resolves with the reason once another client may have the lock. */
  readonly lost: Promise<string>;
}

/**
 * Runs the command while the lock is held, and stops it if it would otherwise go on without the lock. The terminal sends a first signal to
 * the command too, which decides when to exit.
 */
async function runHolding(
  io: Io,
  { client, place, revision, lost }: Held,
  command: readonly ByteString[],
  signal: AbortSignal,
): Promise<ExitCode> {
  const abandoned = abandonment(io, signal);
  const variables = { ETCD_LOCK_KEY: place.key, ETCD_LOCK_REV: String(revision) };
  const { child, outcome } = startProgram(command, variables);
  const stop = async (): Promise<string> => {
    const { stopTree } = await import('./shared/process-tree.js');
    const left = await stopTree(child, `ETCD_LOCK_KEY=${toText(place.key)}`);
    return left.length === 0
      ? 'The command was stopped'
      : `These processes of the command could not be stopped: ${left.join(', ')}`;
  };
  const end = await Promise.race([
    lost.then((reason) => ({ kind: 'lost', reason }) as const),
    aborted(abandoned).then(() => ({ kind: 'abandoned' }) as const),
    // If this process was paused, it must see an overdue expiry of the lease before it reports the command's success.
    outcome.then((failure) => client.pause(1).then(() => ({ kind: 'exited', failure }) as const)),
  ]);
  if (end.kind === 'lost') {
    // The key is gone or will expire, and the store may be out of reach, so there is nothing to release.
    throw new ExitError(
      ExitCode.error,
      `the lock was lost, because ${end.reason}. ${await stop()}`,
    );
  }
  if (end.kind === 'abandoned') {
    const stopped = await stop();
    await leavePlace(client, place, abandoned);
    throw new ExitError(ExitCode.error, `context canceled. ${stopped}`);
  }
  await leavePlace(client, place, AbortSignal.any([signal, abandoned]));
  if (end.failure !== undefined) throw new ExitError(exitCodeOf(end.failure), end.failure.text);
  return ExitCode.success;
}

/** Aborts at a signal that would end this process and leave the command running: SIGHUP, or a second SIGINT or SIGTERM. */
function abandonment(io: Io, first: AbortSignal): AbortSignal {
  const second = new AbortController();
  const awaitSecond = (): void => {
    io.onStop(['SIGINT', 'SIGTERM'], () => {
      second.abort();
    });
  };
  if (first.aborted) awaitSecond();
  else first.addEventListener('abort', awaitSecond);
  return AbortSignal.any([second.signal, interruption(io, ['SIGHUP'])]);
}

/** For a command that a signal has killed, etcdctl exits with -1, which is 255. */
function exitCodeOf(failure: ProgramFailure): ExitCode {
  switch (failure.kind) {
    case 'status':
      return failure.status;
    case 'signal':
      return 255;
    case 'start':
      return ExitCode.error;
  }
}
