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
  #wasUrgent = false;
  #last = { atMs: -Infinity, walBytes: 0 };

  /** `isUrgent` returns true while something waits for the checks, such as a repair or a store near its quota. */
  constructor(wal: Pick<Wal, 'bytesWritten'>, isUrgent: () => boolean) {
    this.#wal = wal;
    this.#isUrgent = isUrgent;
  }

  /** Whether little was written since the last housekeeping, and nothing was urgent at the last tick. */
  get isQuiet(): boolean {
    return this.#wal.bytesWritten - this.#last.walBytes < QUIET_BYTES_MAX && !this.#wasUrgent;
  }

  /** Returns whether the housekeeping is due at this tick. If so, the caller must do it. */
  take(nowMs: number): boolean {
    this.#wasUrgent = this.#isUrgent();
    if (this.isQuiet && nowMs - this.#last.atMs < QUIET_INTERVAL_MS) return false;
    this.#last = { atMs: nowMs, walBytes: this.#wal.bytesWritten };
    return true;
  }
}
