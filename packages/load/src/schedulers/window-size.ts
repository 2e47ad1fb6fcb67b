/**
 * Decides the size of the proposal window: how many proposals a member keeps in flight. Too few leave the member idle
 * while it waits for its disk and its peers. Too many form a queue in the log, behind which every other client's write
 * must wait. The right number is the smallest that keeps the main thread busy, so the window shrinks while the thread
 * has no time to spare, and grows gradually when it has.
 */
import type { Clock } from '@kv/base';

/**
 * The most proposals in flight. It is enough for 40,000 writes a second between members that are 100 ms apart, and less
 * than the apply backlog at which proposals are refused.
 */
export const WINDOW_PROPOSALS_MAX = 4000;

/**
 * The lower bound for the number of proposals allowed in flight. Smaller batches cost noticeably more CPU time for each
 * write.
 */
export const WINDOW_PROPOSALS_MIN = 320;

/** The lower bound during a bulk load, when no light client waits behind the queue in the log. */
export const BULK_WINDOW_PROPOSALS_MIN = 2000;

/**
 * The fraction of the main thread's time that the window is sized to keep busy. A saturated thread still seems idle for a tenth of the
 * time or more, while it waits for a core or for the store. With a higher target the window would grow in vain, and with it the latency.
 */
const BUSY_TARGET = 0.8;

const PERIOD_MS = 20;

/**
 * The most that the window grows in a period. One stall of the disk leaves the thread idle for a period, and growth in proportion would
 * then put thousands of writes in front of the next light client's.
 */
const GROWTH_MAX = 1.1;

export class WindowSize {
  readonly #clock: Pick<Clock, 'monotonicMs' | 'idleMs'>;
  readonly #otherWorkMs: () => number;
  readonly #isBulkLoad: () => boolean;
  #size = WINDOW_PROPOSALS_MAX;
  #adjustedAtMs: number;
  #spareMs: number;

  /**
   * `otherWorkMs` returns the time spent so far on requests other than writes. That time counts as idle time here.
   * Otherwise a heavy read load would shrink the window and deny writes their fair share.
   */
  constructor(
    clock: Pick<Clock, 'monotonicMs' | 'idleMs'>,
    otherWorkMs: () => number,
    isBulkLoad: () => boolean,
  ) {
    this.#isBulkLoad = isBulkLoad;
    this.#clock = clock;
    this.#otherWorkMs = otherWorkMs;
    this.#adjustedAtMs = clock.monotonicMs();
    this.#spareMs = clock.idleMs();
  }

  isReachedBy(proposals: number): boolean {
    if (proposals < WINDOW_PROPOSALS_MIN) return false;
    this.#adjust();
    if (proposals < this.#size) return false;
    return proposals >= BULK_WINDOW_PROPOSALS_MIN || !this.#isBulkLoad();
  }

  #adjust(): void {
    const clock = this.#clock;
    const nowMs = clock.monotonicMs();
    const elapsedMs = nowMs - this.#adjustedAtMs;
    if (elapsedMs < PERIOD_MS) return;
    const spareMs = clock.idleMs() + this.#otherWorkMs();
    const busy = Math.max(0, 1 - (spareMs - this.#spareMs) / elapsedMs);
    const wanted = this.#size * Math.min(GROWTH_MAX, BUSY_TARGET / busy);
    this.#size = Math.min(WINDOW_PROPOSALS_MAX, Math.max(WINDOW_PROPOSALS_MIN, wanted));
    this.#adjustedAtMs = nowMs;
    this.#spareMs = spareMs;
  }
}
