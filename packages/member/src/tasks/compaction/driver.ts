/**
 * Physically removes the records that compactions have made obsolete. It works in slices between the batches of applied
 * entries, and pauses after each slice. Compactions run one after another, and a client that asked for a physical
 * compaction waits until its own has finished.
 */
import {
  doublingBuckets,
  formatDuration,
  TaskDeadline,
  type Clock,
  type Gauge,
  type Histogram,
  type Logger,
  type Metrics,
  type Timer,
} from '@kv/base';
import type { MvccStore } from '@kv/mvcc';
import { sizeFields } from './size-fields.js';

export interface CompactionDriverOptions {
  readonly pauseMs: number;
  readonly metrics: Metrics;
  readonly logger: Logger;
  /** Called after each slice. */
  readonly onSlice?: () => void;
  /** Called when a slice fails. The store is unusable after that, and the member must stop. */
  readonly onError: (error: unknown) => void;
}

/**
 * A compaction waits for a checkpoint each time that the store's write-ahead log has grown by this much. It rewrites pages much faster than
 * a disk takes them, and each sync of the Raft log would have to wait for all of them.
 */
const CHECKPOINT_BYTES = 1024 * 1024;
const OVERDUE_MS = 3_600_000;

type CompactedStore = Pick<
  MvccStore,
  | 'compactSlice'
  | 'checkpoint'
  | 'gate'
  | 'compactRevision'
  | 'finishedCompactRevision'
  | 'compactionHashes'
  | 'size'
  | 'work'
>;

export class CompactionDriver {
  readonly #store: CompactedStore;
  readonly #clock: Clock;
  readonly #options: CompactionDriverOptions;
  readonly #sliceTime: Histogram;
  readonly #wholeTime: Histogram;
  readonly #last: Gauge;
  readonly #deadline: TaskDeadline;
  #timer: Timer | undefined;
  #waiters: { readonly revision: number; readonly callback: () => void }[] = [];
  #closed = false;
  /** The size of the store's write-ahead log after the last checkpoint. A long reader can keep it from being emptied. */
  #keptLogBytes = 0;
  /**
   * The start time of the running compaction, and the store's count of removed records at that time. Undefined between
   * compactions.
   */
  #begun: { readonly atMs: number; readonly removedRecords: number } | undefined;

  constructor(store: CompactedStore, clock: Clock, options: CompactionDriverOptions) {
    this.#store = store;
    this.#clock = clock;
    this.#options = options;
    const { metrics } = options;
    this.#deadline = new TaskDeadline('compaction', { clock, metrics });
    this.#sliceTime = metrics.histogram(
      'etcd_debugging_mvcc_db_compaction_pause_duration_milliseconds',
      'Duration of one step of a compaction, during which the main thread is busy.',
      doublingBuckets(1, 13),
    );
    this.#wholeTime = metrics.histogram(
      'etcd_debugging_mvcc_db_compaction_total_duration_milliseconds',
      'Duration of a whole compaction, including the pauses between its steps.',
      doublingBuckets(100, 14),
    );
    this.#last = metrics.gauge(
      'etcd_debugging_mvcc_db_compaction_last',
      'Unix time at which the last compaction ended, or 0 if there was none.',
    );
    this.#last.set(0);
  }

  /**
   * Starts removing records. Called when a compaction is scheduled, and at start-up, because one may be unfinished from
   * before the restart.
   */
  start(): void {
    if (this.#timer === undefined && !this.#closed) this.#next(0);
  }

  /**
   * Calls back once the compactions so far have removed their records, synchronously if that is already so. It does not wait for later
   * ones, which may never stop coming. Waiters that remain at `close` are never called.
   */
  whenRemoved(callback: () => void): void {
    if (this.#timer === undefined) callback();
    else this.#waiters.push({ revision: this.#store.compactRevision, callback });
  }

  close(): void {
    this.#closed = true;
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#waiters = [];
  }

  #next(delayMs: number): void {
    this.#timer = this.#clock.after(delayMs, () => {
      this.#slice();
    });
  }

  #slice(): void {
    const { pauseMs } = this.#options;
    this.#deadline.expectWithin(OVERDUE_MS);
    // The store asks writers to wait (backpressure), so try again after a pause.
    if (this.#store.gate() !== undefined) {
      this.#next(pauseMs);
      return;
    }
    try {
      if (this.#removeSome()) {
        if (this.#needsCheckpoint()) void this.#checkpoint();
        else this.#next(pauseMs);
        return;
      }
    } catch (error) {
      this.#fail(error);
      return;
    }
    this.#timer = undefined;
    this.#removedUpTo(Infinity);
  }

  #removedUpTo(finished: number): void {
    this.#deadline.clear();
    const served = this.#waiters.filter(({ revision }) => revision <= finished);
    this.#waiters = this.#waiters.filter(({ revision }) => revision > finished);
    for (const { callback } of served) callback();
  }

  #needsCheckpoint(): boolean {
    const { logBytes } = this.#store.size();
    if (logBytes < this.#keptLogBytes) this.#keptLogBytes = 0;
    return logBytes - this.#keptLogBytes > CHECKPOINT_BYTES;
  }

  /** Continues after a checkpoint. `#timer` stays set meanwhile, so the compaction counts as running. Never rejects. */
  async #checkpoint(): Promise<void> {
    try {
      await this.#store.checkpoint();
      if (this.#closed) return;
      this.#keptLogBytes = this.#store.size().logBytes;
      this.#next(this.#options.pauseMs);
    } catch (error) {
      if (!this.#closed) this.#fail(error);
    }
  }

  #fail(error: unknown): void {
    this.close();
    this.#options.onError(error);
  }

  /** Runs one slice of the compaction. Returns false when nothing is left to remove. */
  #removeSome(): boolean {
    const store = this.#store;
    const before = store.finishedCompactRevision;
    const startedMs = this.#clock.monotonicMs();
    this.#begun ??= { atMs: startedMs, removedRecords: store.work.removedRecords };
    const progress = store.compactSlice();
    this.#options.onSlice?.();
    const nowMs = this.#clock.monotonicMs();
    const hasFinished = store.finishedCompactRevision !== before;
    // `progress` is `waiting` while a long read still uses records that the compaction is to remove. The slice is then
    // tried again after the pause.
    if (hasFinished || progress !== 'done') this.#sliceTime.observe(nowMs - startedMs);
    if (hasFinished) this.#finished(nowMs - this.#begun.atMs, this.#begun.removedRecords);
    if (hasFinished || progress === 'done') this.#begun = undefined;
    return progress !== 'done';
  }

  #finished(tookMs: number, removedBefore: number): void {
    this.#wholeTime.observe(tookMs);
    this.#last.set(Math.floor(this.#clock.wallMs() / 1000));
    const { finishedCompactRevision: revision, compactionHashes, work } = this.#store;
    this.#options.logger.log('info', 'finished scheduled compaction', {
      'compact-revision': revision,
      took: formatDuration(BigInt(Math.round(tookMs * 1e6))),
      'number-of-keys-compacted': work.removedRecords - removedBefore,
      hash: compactionHashes.find(({ hashRevision }) => hashRevision === revision)?.hash,
      ...sizeFields(this.#store.size()),
    });
    this.#removedUpTo(revision);
  }
}
