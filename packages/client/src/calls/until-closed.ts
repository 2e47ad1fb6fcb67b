/** Loops that run as long as their client, and end without an error when it closes or their reader leaves. */
import { KvError } from './errors.js';
import type { Ambient } from './wait.js';

type Loop<T> = AsyncGenerator<T, void, undefined>;

/**
 * Runs the loop, and ends it without an error when the client closes. A loop that starts on a closed client throws
 * `closed` instead, because a caller that restarts it would otherwise spin.
 *
 * A generator queues `return` and `throw` behind a pending `next`, which may never settle. So both first abort the signal that `open` gets, and
 * the pending `next` resolves with `done`. That signal also aborts with the caller's `signal`, whose reason the loop then throws.
 */
export function untilClosed<T>(
  ambient: Ambient,
  signal: AbortSignal | undefined,
  open: (signal: AbortSignal) => Loop<T>,
): Loop<T> {
  const left = new AbortController();
  const loop = open(signal === undefined ? left.signal : AbortSignal.any([signal, left.signal]));
  const generator = quietly(ambient, loop, left.signal);
  const [leave, fail] = [generator.return.bind(generator), generator.throw.bind(generator)];
  generator.return = (value) => {
    left.abort();
    return leave(value);
  };
  generator.throw = async (error: unknown) => {
    left.abort();
    await leave();
    return fail(error);
  };
  return generator;
}

async function* quietly<T>(ambient: Ambient, loop: Loop<T>, left: AbortSignal): Loop<T> {
  const isMistake = ambient.isClosed;
  try {
    yield* loop;
  } catch (error) {
    if (left.aborted && error === left.reason) return;
    if (isMistake || !isEndOf(ambient, error)) throw error;
  }
}

/** Returns whether the error can be put down to the closing of the client. */
export function isEndOf(ambient: Ambient, error: unknown): boolean {
  return ambient.isClosed && error instanceof KvError;
}
