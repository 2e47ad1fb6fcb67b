/** Keeps the index file of a large store current, so that the next start need not read every record. */
import {
  errorOf,
  PeriodicTask,
  TaskDeadline,
  type Clock,
  type Logger,
  type Metrics,
} from '@kv/base';
import type { MvccStore } from '@kv/mvcc';

const CHECK_MS = 5000;
/**
 * After writing the file, the member waits this many times as long as that took. New records only make a start somewhat slower, so they are
 * worth little time. A compaction makes the file useless, so the pause is shorter after one.
 */
const PAUSE_FACTOR = 200;
const COMPACTED_PAUSE_FACTOR = 5;
/** The pause after a failure, such as a full disk. */
const RETRY_MS = 60_000;
const OVERDUE_MS = 3_600_000;
/** The longest that writing the file may delay a stop. Kubernetes kills a container after 30 s. */
const STOP_MS_MAX = 20_000;

export interface IndexKeeperParts {
  readonly store: Pick<
    MvccStore,
    'needsIndexFile' | 'saveIndexFile' | 'compactRevision' | 'finishedCompactRevision'
  >;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly metrics: Metrics;
}

export class IndexKeeper {
  readonly #parts: IndexKeeperParts;
  readonly #giveUp = new AbortController();
  readonly #task: PeriodicTask;
  readonly #deadline: TaskDeadline;
  /** The last attempt to write the file, and the compaction that had finished by then. */
  #last: { endMs: number; tookMs: number; hasFailed: boolean; compacted: number } | undefined;

  constructor(parts: IndexKeeperParts) {
    this.#parts = parts;
    this.#task = new PeriodicTask(parts.clock);
    this.#deadline = new TaskDeadline('index-file', parts);
  }

  start(): void {
    const { store, clock } = this.#parts;
    this.#task.every(CHECK_MS, () => {
      // A running compaction would make the file useless at once.
      const isCompacting = store.finishedCompactRevision < store.compactRevision;
      const isDue = clock.monotonicMs() >= this.#notBeforeMs();
      if (!isDue || isCompacting) return undefined;
      if (store.needsIndexFile) return this.#save();
      this.#deadline.clear();
      return undefined;
    });
  }

  /** Writes the file if it is outdated. Call it once nothing changes the store any more. */
  close(): Promise<void> | undefined {
    const wasStarted = this.#task.isScheduled;
    this.#task.close();
    const hasWork = this.#task.isBusy || (wasStarted && this.#parts.store.needsIndexFile);
    return hasWork ? this.#saveAtStop() : undefined;
  }

  #notBeforeMs(): number {
    if (this.#last === undefined) return 0;
    const { endMs, tookMs, hasFailed, compacted } = this.#last;
    const isUseless = hasFailed || compacted !== this.#parts.store.finishedCompactRevision;
    const pauseMs = tookMs * (isUseless ? COMPACTED_PAUSE_FACTOR : PAUSE_FACTOR);
    return endMs + Math.max(pauseMs, hasFailed ? RETRY_MS : 0);
  }

  async #saveAtStop(): Promise<void> {
    const { store, clock } = this.#parts;
    const timer = clock.after(STOP_MS_MAX, () => {
      this.#giveUp.abort(new Error('the member is stopping'));
    });
    await this.#task.running;
    if (store.needsIndexFile && !this.#giveUp.signal.aborted) await this.#save();
    timer.cancel();
  }

  /** Never rejects, because the store works without the file. */
  async #save(): Promise<void> {
    const { store, clock, logger } = this.#parts;
    const startedMs = clock.monotonicMs();
    const compacted = store.finishedCompactRevision;
    let hasFailed = false;
    this.#deadline.expectWithin(OVERDUE_MS);
    try {
      if (await store.saveIndexFile(this.#giveUp.signal)) {
        const fields = { 'took-ms': Math.round(clock.monotonicMs() - startedMs) };
        logger.log('info', 'saved the key index', fields);
      }
      this.#deadline.clear();
    } catch (error) {
      this.#deadline.failed();
      hasFailed = true;
      logger.log('warn', 'failed to save the key index, so the next start may read every record', {
        error: errorOf(error).message,
      });
    }
    const endMs = clock.monotonicMs();
    this.#last = { endMs, tookMs: endMs - startedMs, hasFailed, compacted };
  }
}
