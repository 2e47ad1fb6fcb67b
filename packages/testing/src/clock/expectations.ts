/** Tracks the responses that callers are waiting for. Virtual time advances automatically while there are any. */
import type { VirtualClock } from './virtual-clock.js';

/** Time advances for at most this long for one call, so that a call without a time limit cannot make it run forever. */
const EXPECTED_MS_MAX = 60_000;

export class Expectations {
  readonly #clock: VirtualClock;
  readonly #open = new Set<{ readonly untilMs: number }>();

  constructor(clock: VirtualClock) {
    this.#clock = clock;
  }

  /** Records that a response is expected, until the returned function is called. */
  expect(): () => void {
    const expectation = { untilMs: this.#clock.nowMs + EXPECTED_MS_MAX };
    this.#open.add(expectation);
    this.#clock.wake();
    return () => {
      this.#open.delete(expectation);
    };
  }

  wantsTime(): boolean {
    for (const { untilMs } of this.#open) {
      if (untilMs > this.#clock.nowMs) return true;
    }
    return false;
  }
}
