/**
 * Decides at which ticks a member measures its store and runs autopilot's checks. Their results change slowly while little is written, and at
 * every tick they would take a tenth of such a member's CPU time.
 */
import type { Wal } from '@kv/wal';

/** A quiet member does its housekeeping this often. It is a little less than a second, so that the tick at the full second counts. */
const QUIET_INTERVAL_MS = 950;
/** A member is quiet until it has written this much to its WAL since the last time. */
const QUIET_BYTES_MAX = 64 * 1024;

export class Housekeeping {
  readonly #wal: Pick<Wal, 'bytesWritten'>;
  readonly #isUrgent: () => boolean;
  #last = { atMs: -Infinity, walBytes: 0 };

  /** `isUrgent` returns true while something waits for the checks, such as a repair or a store near its quota. */
  constructor(wal: Pick<Wal, 'bytesWritten'>, isUrgent: () => boolean) {
    this.#wal = wal;
    this.#isUrgent = isUrgent;
  }

  /** Returns whether the housekeeping is due at this tick. If so, the caller must do it. */
  take(nowMs: number): boolean {
    const walBytes = this.#wal.bytesWritten;
    const isQuiet = walBytes - this.#last.walBytes < QUIET_BYTES_MAX && !this.#isUrgent();
    if (isQuiet && nowMs - this.#last.atMs < QUIET_INTERVAL_MS) return false;
    this.#last = { atMs: nowMs, walBytes };
    return true;
  }
}
