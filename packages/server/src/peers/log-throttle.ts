/**
 * Throttles log messages that would otherwise repeat with every connection attempt of a peer. Each is logged once, and
 * again after ten minutes if the problem persists.
 */
import type { Clock } from '@kv/base';

const REPEAT_MS: number = 10 * 60_000;
/**
 * The most keys that are remembered. A cluster has few members, but an unknown sender can make up any number of member
 * IDs.
 */
const KEYS_MAX = 64;

export class LogThrottle {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #loggedMs = new Map<string, number>();

  constructor(clock: Pick<Clock, 'monotonicMs'>) {
    this.#clock = clock;
  }

  /** Returns whether the message identified by `key` should be logged now, and if so records that it was. */
  isDue(key: string): boolean {
    const nowMs = this.#clock.monotonicMs();
    const loggedMs = this.#loggedMs.get(key);
    if (loggedMs !== undefined && nowMs - loggedMs < REPEAT_MS) return false;
    if (loggedMs === undefined && this.#loggedMs.size >= KEYS_MAX) this.#loggedMs.clear();
    this.#loggedMs.set(key, nowMs);
    return true;
  }
}
