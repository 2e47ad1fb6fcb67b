/**
 * Notices jumps of the wall clock by comparing it with the monotonic clock. A jump may be an error or the correction of
 * one, and only time can tell: the new reading is trusted once the clock has kept to it for `CLOCK_SETTLE_MS`.
 * "The wall clock" in docs/reference/host.md states the rule that its users follow.
 */
import type { Clock } from './clock.js';

/** Two readings of wall clocks agree if they differ by at most this many milliseconds. */
export const CLOCK_TOLERANCE_MS = 1000;
/** How long a wall clock must run without a further jump before its new reading is trusted. */
export const CLOCK_SETTLE_MS: number = 5 * 60_000;

export interface ClockReading {
  /** What the wall clock shows. */
  readonly shownMs: number;
  /** The last trusted reading plus the time that has passed since. It differs from `shownMs` only after a jump. */
  readonly steadyMs: number;
}

export class SteadyClock {
  readonly #clock: Pick<Clock, 'wallMs' | 'monotonicMs'>;
  /** The wall clock minus the monotonic clock at the last trusted reading. */
  #offsetMs: number;
  #jump: { readonly offsetMs: number; readonly seenAtMs: number } | undefined;

  constructor(clock: Pick<Clock, 'wallMs' | 'monotonicMs'>) {
    this.#clock = clock;
    this.#offsetMs = clock.wallMs() - clock.monotonicMs();
  }

  read(): ClockReading {
    const shownMs = this.#clock.wallMs();
    const nowMs = this.#clock.monotonicMs();
    const offsetMs = shownMs - nowMs;
    const agreesWith = (otherMs: number): boolean =>
      Math.abs(offsetMs - otherMs) <= CLOCK_TOLERANCE_MS;
    const seenAtMs = this.#jump && agreesWith(this.#jump.offsetMs) ? this.#jump.seenAtMs : nowMs;
    if (agreesWith(this.#offsetMs) || nowMs - seenAtMs >= CLOCK_SETTLE_MS) {
      this.#offsetMs = offsetMs;
      this.#jump = undefined;
      return { shownMs, steadyMs: shownMs };
    }
    this.#jump = { offsetMs, seenAtMs };
    return { shownMs, steadyMs: nowMs + this.#offsetMs };
  }
}
