/**
 * Decides which WAL syncs of a single member run inline on the main thread instead of in libuv's thread pool.
 *
 * Using the pool costs several thread wake-ups, each of which may wait for a CPU core. On a fast disk that takes longer
 * than the sync itself. An inline sync, however, blocks everything else until the disk responds. So a single entry is
 * synced inline only if all recent syncs were fast, and a small batch only if syncs are also very short on average. If
 * the disk becomes slow, the main thread is blocked for just one sync.
 *
 * A member with few writes also syncs inline on a slower disk. It would be idle during the sync anyway, and waking two threads takes a
 * tenth of the CPU time of such a write.
 */

/**
 * A sync that takes longer than this counts as slow. It is far below half a heartbeat interval, the longest that an
 * event-loop iteration may take.
 */
export const QUICK_SYNC_MS = 2;

/** The number of consecutive fast syncs that is required before syncs run inline. */
export const QUICK_SYNCS_MIN = 8;

/**
 * A batch of several entries is synced inline only if the average sync takes at most this long. The limit is stricter
 * than for one entry, because other clients then have work for the main thread.
 */
export const BATCH_SYNC_MS = 0.5;

/**
 * The largest batch that is synced inline, in entries and in bytes. Writing this much takes little time compared with
 * the sync.
 */
export const INLINE_ENTRIES_MAX = 128;
export const INLINE_BYTES_MAX: number = 64 * 1024;

/** Syncs are rare if they take at most this share of the time. A few entries are then synced inline, unless a recent sync took this long. */
const RARE_SHARE_MAX = 0.05;
const RARE_SYNC_MS_MAX = 10;
const RARE_ENTRIES_MAX = 8;
/** A pause counts for at most this long, so that the average follows a burst of writes within a few syncs. */
const PAUSE_MS_MAX = 250;

export class InlineSyncs {
  #tolerableInARow = 0;
  /** Moving averages of the duration of a sync, and of the time from the end of one to the end of the next. */
  #meanMs = 0;
  #meanPeriodMs = 0;
  #quickInARow = 0;
  /**
   * The estimated duration of a sync on this disk, as a moving average of inline syncs. A sync in the thread pool
   * includes scheduling delays, so it gives only an upper bound.
   */
  #diskMs = 1000;

  /** Returns whether a sync of this many entries and bytes may run on the main thread. */
  allow(entries: number, bytes: number): boolean {
    if (entries > INLINE_ENTRIES_MAX || bytes > INLINE_BYTES_MAX) return false;
    const areRare = this.#meanMs < RARE_SHARE_MAX * this.#meanPeriodMs;
    if (areRare && entries <= RARE_ENTRIES_MAX && this.#tolerableInARow >= QUICK_SYNCS_MIN)
      return true;
    if (this.#quickInARow < QUICK_SYNCS_MIN) return false;
    return entries <= 1 || this.#diskMs <= BATCH_SYNC_MS;
  }

  /**
   * Records the duration of a sync. For a sync in the thread pool, `tookMs` lasts until the main thread was notified.
   * `periodMs` is the time since the end of the previous sync.
   */
  observe(tookMs: number, wasInline: boolean, periodMs: number = tookMs): void {
    this.#tolerableInARow = tookMs <= RARE_SYNC_MS_MAX ? this.#tolerableInARow + 1 : 0;
    this.#meanMs += (tookMs - this.#meanMs) / 8;
    this.#meanPeriodMs += (Math.min(periodMs, PAUSE_MS_MAX) - this.#meanPeriodMs) / 8;
    this.#quickInARow = tookMs <= QUICK_SYNC_MS ? this.#quickInARow + 1 : 0;
    if (wasInline) this.#diskMs += (tookMs - this.#diskMs) / 8;
    else this.#diskMs = Math.min(this.#diskMs, tookMs);
  }
}
