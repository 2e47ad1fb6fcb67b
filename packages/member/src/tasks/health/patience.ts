/** Turns recent pauses into extra time for every threshold, so that a lack of CPU time is not taken for a broken disk or link. */
import type { Thresholds } from './thresholds.js';

/** Under a CPU limit, the longest pauses are several times as long as the frequent ones. */
const PAUSE_FACTOR = 8;
/** The following three are in election timeouts. A pause beyond the first is an outage, and predicts no other. */
const EXTRA_TIMEOUTS_MAX = 3;
const SINGLE_PAUSE_TIMEOUTS = 5;
const RECURRING_PAUSE_TIMEOUTS = 60;
const RECURRING_PAUSES = 3;

export class Patience {
  readonly #limits: Thresholds;
  /** The longest pause of each election timeout that had one, oldest first. */
  readonly #pauses: { readonly atMs: number; excessMs: number }[] = [];

  constructor(limits: Thresholds) {
    this.#limits = limits;
  }

  paused(nowMs: number, pausedMs: number): void {
    const { unitMs, timeoutMs } = this.#limits;
    // A busy member computes for up to half an interval at a time.
    const excessMs = pausedMs - unitMs / 2;
    if (excessMs <= 0 || pausedMs > EXTRA_TIMEOUTS_MAX * timeoutMs) return;
    const last = this.#pauses.at(-1);
    if (last === undefined || nowMs - last.atMs >= timeoutMs)
      this.#pauses.push({ atMs: nowMs, excessMs });
    else last.excessMs = Math.max(last.excessMs, excessMs);
  }

  extraMs(nowMs: number): number {
    const pauses = this.#pauses;
    const { timeoutMs } = this.#limits;
    while (nowMs - (pauses[0]?.atMs ?? nowMs) > RECURRING_PAUSE_TIMEOUTS * timeoutMs)
      pauses.shift();
    if (pauses.length === 0) return 0;
    // One burst of pauses, as after a start, says nothing about the next minute.
    const spanMs = (pauses.at(-1)?.atMs ?? 0) - (pauses[0]?.atMs ?? 0);
    const recurs = spanMs > SINGLE_PAUSE_TIMEOUTS * timeoutMs;
    const decisive = pauses
      .toSorted((a, b) => b.excessMs - a.excessMs)
      .find(
        ({ atMs }, rank) =>
          (recurs && rank + 1 >= RECURRING_PAUSES) ||
          nowMs - atMs <= SINGLE_PAUSE_TIMEOUTS * timeoutMs,
      );
    return Math.min(PAUSE_FACTOR * (decisive?.excessMs ?? 0), EXTRA_TIMEOUTS_MAX * timeoutMs);
  }
}
