/** Lets the log's old entries, the store's caches and its writer thread go when the load that needed them is over. */
import { PeriodicTask, type Clock } from '@kv/base';

/**
 * A record stays cached for one to two periods. That nearly always covers the previous version of a Kubernetes lease, which is renewed every
 * ten seconds and which watchers get as `prev_kv`.
 */
const PERIOD_MS = 8000;

/** A full garbage collection is worth its time once the log has shrunk by this much, and to this fraction of its peak. */
const FREED_BYTES_MIN: number = 4 * 1024 * 1024;
const KEPT_FRACTION_MAX = 1 / 3;

export interface TrimmerParts {
  readonly clock: Clock;
  readonly trim: () => void;
  /** Returns the size of the applied entries that the log holds in memory. */
  readonly logBytes: () => number;
  /** The log's blocks are in V8's old generation, which a quiet member may not collect for hours. */
  readonly collectGarbage: (() => void) | undefined;
}

export class MemoryTrimmer {
  readonly #parts: TrimmerParts;
  readonly #task: PeriodicTask;
  #peakBytes = 0;

  constructor(parts: TrimmerParts) {
    this.#parts = parts;
    this.#task = new PeriodicTask(parts.clock);
  }

  start(): void {
    this.#task.every(PERIOD_MS, () => {
      this.#trim();
    });
  }

  close(): void {
    this.#task.close();
  }

  #trim(): void {
    const { trim, logBytes, collectGarbage } = this.#parts;
    const peak = (this.#peakBytes = Math.max(this.#peakBytes, logBytes()));
    trim();
    const kept = logBytes();
    if (peak - kept < FREED_BYTES_MIN || kept > KEPT_FRACTION_MAX * peak) return;
    this.#peakBytes = kept;
    collectGarbage?.();
  }
}
