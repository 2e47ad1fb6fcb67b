/**
 * Warns a program that waits without a time limit on a client that has never connected. Without the warning, a wrong
 * port would look like a store that has not started yet.
 */
import { systemClock, type Timer } from './clock.js';
import type { ConnectionInfo } from './hooks.js';

/** How long connections may fail before the warning, which gives the store time to start. */
const PATIENCE_MS = 10_000;

export class FirstContact {
  /** Receives the warning, at most once. Programs that print their own errors keep the default. */
  onMissing: (text: string) => void = () => undefined;
  /** Whether the store was ever reached. */
  wasMade = false;
  #isOver = false;
  #failingSinceMs: number | undefined;

  note({ endpoint, state, error }: ConnectionInfo, nowMs: number, isAwaited: boolean): void {
    if (state === 'connected') this.wasMade = true;
    if (this.#isOver) return;
    this.#isOver = state === 'connected';
    if (state !== 'failed') return;
    this.#failingSinceMs ??= nowMs;
    if (!isAwaited || nowMs - this.#failingSinceMs < PATIENCE_MS) return;
    this.report(`${endpoint}: ${error?.message ?? 'no connection'}`);
  }

  /** Reports why there has been no connection yet, unless that was reported before. */
  report(why: string): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.onMissing(`still waiting for the first connection to the store: ${why}`);
  }
}

/** The wait before the warning of `EarlyWarning` is the time limit of a call, at most this. */
const EARLY_MS_MAX = 5_000;
/** A call with a time limit reports the problem itself, and should end before the warning is due. */
const EARLY_GRACE_MS = 500;

/**
 * Warns as soon as a watch, a cache or a recipe has waited longer than a call would. It runs on a timer, because an address that drops packets causes no
 * connection event for minutes. The timer is the machine's, and keeps no process alive.
 */
export class EarlyWarning {
  readonly #delayMs: number;
  readonly #warn: () => void;
  #timer: Timer | undefined;

  /** `warn` is called when the time is up, and checks whether the client is still waiting. */
  constructor(timeoutMs: number, warn: () => void) {
    this.#delayMs = Math.min(EARLY_MS_MAX, timeoutMs) + EARLY_GRACE_MS;
    this.#warn = warn;
  }

  waiting(): void {
    if (this.#timer !== undefined) return;
    const warn = (): void => {
      this.#timer = undefined;
      this.#warn();
    };
    this.#timer = systemClock.after(this.#delayMs, warn, true);
  }

  stop(): void {
    this.#timer?.cancel();
  }
}
