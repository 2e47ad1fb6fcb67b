/** Tracks whether a client or a cache follows the store, and reports each change. */
import { checkFunction } from './arguments.js';
import type { CompleteClock, Timer } from './clock.js';
import { withOwnContext } from './own-context.js';
import { platform } from './platform.js';

/** Whether a client or a cache follows the store. */
export interface Freshness {
  /** False until the store has responded for the first time, while it cannot be followed, and after `close`. */
  readonly isCurrent: boolean;
  /** When the store was first missed, or undefined while `isCurrent` is true. Changes since then may not have arrived. */
  readonly staleSince: Date | undefined;
}

const CURRENT: Freshness = Object.freeze({ isCurrent: true, staleSince: undefined });

/** Trouble is reported only after this time, so that an election or a move to another member does not fail a readiness probe. */
const GRACE_MS = 3_000;

export class FreshnessTracker {
  readonly #clock: CompleteClock;
  readonly #listeners = new Map<unknown, (freshness: Freshness) => void>();
  #grace: Timer | undefined;
  #isClosed = false;
  value: Freshness;

  constructor(clock: CompleteClock) {
    this.#clock = clock;
    this.value = { isCurrent: false, staleSince: this.#now() };
  }

  /** Returns a function that removes the listener. An error that the listener throws becomes an uncaught exception. */
  onChange(listener: (freshness: Freshness) => void): () => void {
    checkFunction('listener', listener);
    this.#listeners.set(listener, withOwnContext(listener));
    return () => {
      this.#listeners.delete(listener);
    };
  }

  confirm(): void {
    this.dismiss();
    if (!this.value.isCurrent && !this.#isClosed) this.#set(CURRENT);
  }

  /** Reports trouble that began `agoMs` ago. It counts unless `confirm` or `dismiss` follows in time. */
  doubt(agoMs = 0): void {
    if (!this.value.isCurrent || this.#grace !== undefined) return;
    const since = this.#now(agoMs);
    const lose = (): void => {
      this.lose(since);
    };
    this.#grace = this.#clock.after(GRACE_MS, lose, true);
  }

  dismiss(): void {
    this.#grace?.cancel();
    this.#grace = undefined;
  }

  lose(since: Date = this.#now()): void {
    this.dismiss();
    if (this.value.isCurrent) this.#set({ isCurrent: false, staleSince: since });
  }

  close(): void {
    this.#isClosed = true;
    this.lose();
    this.#listeners.clear();
  }

  #now(agoMs = 0): Date {
    return new Date(this.#clock.wallMs() - agoMs);
  }

  #set(value: Freshness): void {
    this.value = value;
    for (const listener of [...this.#listeners.values()]) {
      try {
        listener(value);
      } catch (error) {
        platform.clock.soon(() => {
          throw error;
        });
      }
    }
  }
}
