/** Returns the memory and the disk space that compactions have freed. It runs on the member's tick, and has a timer only while it works. */
import {
  errorOf,
  PeriodicTask,
  sleep,
  TaskDeadline,
  type Clock,
  type Logger,
  type Metrics,
} from '@kv/base';
import { MvccError, type MvccStore } from '@kv/mvcc';
import { ShrinkPolicy } from './shrink-policy.js';

/** A little less than the interval of a quiet member's housekeeping, so that none of its ticks is skipped. */
const CHECK_MS = 900;
/** Under constant compactions, the index is packed after this time anyway. */
const PACK_DELAY_MS_MAX = 60_000;
/** After each step, the work pauses this many times as long as the step took, within these bounds. */
const PAUSE_FACTOR = 9;
const PAUSE_MS_MIN = 5;
const PAUSE_MS_MAX = 5000;
/**
 * A step that truncates or syncs a file can delay writes by several times their usual latency. While clients write, such steps are kept so far
 * apart that they meet only about one write in a hundred.
 */
const LONG_STEP_MS = 4;
const LONG_STEP_PAUSE_MS = 500;
const RETRY_MS = 60_000;
/** Shrinking a large store beside writes takes hours, so it gets much time unless it fails. */
const OVERDUE_MS = 24 * 3_600_000;
const FAILED_OVERDUE_MS = 3_600_000;

export interface ReclaimerParts {
  readonly store: Pick<
    MvccStore,
    | 'packIndexSlice'
    | 'shrink'
    | 'size'
    | 'fileBytes'
    | 'failure'
    | 'compactRevision'
    | 'finishedCompactRevision'
    | 'work'
    | 'isFileGone'
  >;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly metrics: Metrics;
  /** Aborted when the member starts to close. */
  readonly signal: AbortSignal;
  /** Whether the alarm CORRUPT is raised. The files are evidence then, and must stay as they are. */
  readonly isCorrupt: () => boolean;
  readonly collectGarbage: (() => void) | undefined;
  /** Called if the store has failed. The member must stop. */
  readonly fail: (error: unknown) => void;
}

export class Reclaimer {
  readonly #parts: ReclaimerParts;
  readonly #policy = new ShrinkPolicy();
  readonly #packing: PeriodicTask;
  readonly #shrinking: PeriodicTask;
  readonly #deadline: TaskDeadline;
  /** The store's count of removed records when the index was last found to be packed, and the time of that. */
  #packed = { removedRecords: 0, atMs: 0 };
  #putBytesAtLongStep = 0;

  constructor(parts: ReclaimerParts) {
    this.#parts = parts;
    this.#deadline = new TaskDeadline('shrink', parts);
    this.#packing = new PeriodicTask(parts.clock);
    this.#shrinking = new PeriodicTask(parts.clock);
  }

  tick(nowMs: number): void {
    const { store, isCorrupt } = this.#parts;
    if (store.failure !== undefined) return;
    const isCompacting = store.finishedCompactRevision < store.compactRevision;
    if (this.#packing.isDue) this.#packIfDue(nowMs, isCompacting);
    if (!this.#shrinking.isDue || isCorrupt()) return;
    this.#shrinking.postponeBy(CHECK_MS);
    const sample = {
      nowMs,
      isCompacting,
      fileBytes: store.fileBytes(),
      usedBytes: store.size().inUseBytes,
    };
    const spareBytes = this.#policy.observe(sample);
    if (!this.#policy.hasSpaceToReturn) this.#deadline.clear();
    if (spareBytes !== undefined) void this.#shrinking.run(() => this.#shrink(spareBytes));
  }

  #packIfDue(nowMs: number, isCompacting: boolean): void {
    const { removedRecords } = this.#parts.store.work;
    const hasRemoved = removedRecords !== this.#packed.removedRecords;
    if (hasRemoved && isCompacting && nowMs - this.#packed.atMs < PACK_DELAY_MS_MAX) return;
    this.#packed = { removedRecords, atMs: nowMs };
    if (hasRemoved) void this.#packing.run(() => this.#pack());
  }

  /** Never rejects. */
  async #pack(): Promise<void> {
    const { store, clock, signal, fail } = this.#parts;
    try {
      while (!signal.aborted && store.packIndexSlice() === 'more') await sleep(clock, PAUSE_MS_MIN);
    } catch (error) {
      fail(error);
    }
  }

  /** Never rejects. */
  async #shrink(spareBytes: number): Promise<void> {
    const { store, clock, logger, signal, isCorrupt, collectGarbage } = this.#parts;
    this.#deadline.expectWithin(OVERDUE_MS);
    try {
      const [beforeBytes, usedBytes] = [store.fileBytes(), store.size().inUseBytes];
      logger.log('info', 'shrinking the store', {
        'file-bytes': beforeBytes,
        'used-bytes': usedBytes,
      });
      const startedMs = clock.monotonicMs();
      let stepMs = startedMs;
      for await (const _ of store.shrink(spareBytes)) {
        await sleep(clock, this.#pauseAfter(clock.monotonicMs() - stepMs));
        if (signal.aborted || isCorrupt() || store.isFileGone()) return;
        stepMs = clock.monotonicMs();
      }
      this.#deadline.clear();
      const fileBytes = store.fileBytes();
      this.#policy.finished(
        clock.monotonicMs(),
        fileBytes - Math.max(usedBytes + spareBytes, store.size().inUseBytes),
      );
      logger.log('info', 'finished shrinking the store', {
        'file-bytes': fileBytes,
        'returned-bytes': Math.max(0, beforeBytes - fileBytes),
        'took-ms': Math.round(clock.monotonicMs() - startedMs),
      });
      // Deleting that much has left garbage in V8's old generation, which a quiet member may not collect for hours.
      collectGarbage?.();
    } catch (error) {
      if (!signal.aborted) this.#failed(error);
    }
  }

  #pauseAfter(stepMs: number): number {
    const pauseMs = Math.min(PAUSE_MS_MAX, Math.max(PAUSE_MS_MIN, PAUSE_FACTOR * stepMs));
    if (stepMs < LONG_STEP_MS) return pauseMs;
    const { putBytes } = this.#parts.store.work;
    const hasWrites = putBytes !== this.#putBytesAtLongStep;
    this.#putBytesAtLongStep = putBytes;
    return hasWrites ? Math.max(pauseMs, LONG_STEP_PAUSE_MS) : pauseMs;
  }

  #failed(error: unknown): void {
    const { store, clock, logger, fail } = this.#parts;
    this.#policy.finished(clock.monotonicMs(), 0);
    const code = error instanceof MvccError ? error.code : undefined;
    if (store.failure !== undefined) fail(error);
    else if (code === 'replaced') this.#deadline.clear();
    else {
      this.#deadline.expectWithin(FAILED_OVERDUE_MS);
      this.#deadline.failed(code === 'disk-full' ? 'no-space' : 'failing');
      logger.log('warn', 'failed to shrink the store', { error: errorOf(error).message });
      this.#shrinking.postponeBy(RETRY_MS);
    }
  }
}
