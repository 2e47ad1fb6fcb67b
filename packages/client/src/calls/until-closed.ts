/** Loops that run as long as their client, and end without an error when it closes. */
import { KvError } from './errors.js';
import type { Ambient } from './wait.js';

/**
 * Runs the loop, and ends it without an error when the client closes. A loop that starts on a closed client throws
 * `closed` instead, because a caller that restarts it would otherwise spin.
 */
export async function* untilClosed<T>(
  ambient: Ambient,
  loop: () => AsyncGenerator<T, void, undefined>,
): AsyncGenerator<T, void, undefined> {
  const isMistake = ambient.isClosed === true;
  try {
    yield* loop();
  } catch (error) {
    if (isMistake || !isEndOf(ambient, error)) throw error;
  }
}

/** Returns whether the error can be put down to the closing of the client. */
export function isEndOf(ambient: Ambient, error: unknown): boolean {
  return ambient.isClosed === true && error instanceof KvError;
}
