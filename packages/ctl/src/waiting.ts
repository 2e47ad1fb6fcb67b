/**
 * Explains why a command hangs. Commands without a time limit wait for a connection forever, and etcdctl does so
 * silently.
 */
import { fromText } from '@kv/cli';
import type { KvError, RawClient } from '@kv/client/raw';
import type { Io } from './io.js';

/**
 * A problem is reported after two checks in a row. That takes longer than the 5 s after which a call with a time limit
 * reports it itself.
 */
const LOOK_MS = 3_000;

/** The client reports trouble about this long after it began. A command that has had no response at all gets the same time. */
const STALE_MS = 4_000;
const SILENCE_LOOK_MS = 500;

/**
 * Prints one line for each period without a connection. If the command `followsStore`, it also prints one for each period in which it is
 * connected, but no member serves. It does not keep the process alive, and stops when the client closes.
 */
export function explainWaiting(client: RawClient, io: Io, followsStore: boolean): void {
  if (followsStore) explainSilence(client, io);
  let looks = 0;
  const timer = setInterval(() => {
    if (client.isClosed) {
      clearInterval(timer);
      return;
    }
    const { cause } = client.problem;
    looks = cause === undefined ? 0 : looks + 1;
    if (cause !== undefined && looks === 2) void tell(cause, io);
  }, LOOK_MS);
  timer.unref();
  // This covers failures without an error code, such as a frozen member, or a port that accepts connections and closes them.
  client.warnEarly();
  client.firstContact.onMissing = (text) => {
    if (client.problem.cause === undefined) io.stderr(`Hint: ${fromText(text)}\n`);
  };
}

function explainSilence(client: RawClient, io: Io): void {
  let isTold = false;
  const timer = setInterval(() => {
    if (client.isClosed) {
      clearInterval(timer);
      return;
    }
    const { staleSince } = client.freshness;
    if (staleSince === undefined) isTold = false;
    if (staleSince === undefined || isTold || Date.now() - staleSince.getTime() < STALE_MS) return;
    // A connection that cannot be made has a hint of its own.
    if (!client.wasConnected || client.problem.cause !== undefined) return;
    isTold = true;
    const endpoints = fromText(client.endpoints.join(', '));
    io.stderr(
      `Hint: ${endpoints} stopped serving requests at ${staleSince.toISOString()}, and the command keeps trying. ` +
        'A member may be frozen, stalled or without a quorum. Pass all members in --endpoints, and check them with `kvctl doctor`.\n',
    );
  }, SILENCE_LOOK_MS);
  timer.unref();
}

async function tell(cause: KvError, io: Io): Promise<void> {
  const { remedyOf } = await import('./remedy.js');
  const remedy = remedyOf(cause);
  if (remedy !== undefined) io.stderr(`Hint: still waiting for a connection. ${remedy}\n`);
}
