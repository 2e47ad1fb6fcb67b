/**
 * Runs the scrub, which reads and verifies the whole store in the background, so that damage is found in data that no client reads. It takes
 * about 1 % of the main thread's time while a pass runs.
 */
import {
  errorOf,
  formatDuration,
  PeriodicTask,
  TaskDeadline,
  type Clock,
  type Counter,
  type Gauge,
  type Logger,
  type Metrics,
} from '@kv/base';
import { MvccError, type MvccStore, type ScrubPass } from '@kv/mvcc';
import { describeDamage } from '@kv/mvcc/internal';

export const SCRUB_INTERVAL_MS: number = 24 * 60 * 60 * 1000;

/** The first pass begins soon after the start, or a member that is restarted daily would never be scrubbed. */
const FIRST_PASS_MS = 60_000;
/** A new store has nothing old to verify. A later pass would only read back from the page cache what the member has just written. */
const NEW_STORE_PASS_MS = 5000;
/** The pause after a slice is this many times as long as the slice, within the two bounds below. */
const PAUSE_FACTOR = 100;
const PAUSE_MS_MIN = 20;
/** Even on a disk so slow that every pause is this long, a pass reads 10 GB a day. */
const PAUSE_MS_MAX = 2000;
/** The scrub is overdue once this many passes in a row have failed to read the store. */
const FAILURES_MAX = 3;

export interface ScrubberParts {
  readonly store: Pick<MvccStore, 'scrub' | 'scrubSlice' | 'trimCaches' | 'consistentIndex'>;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly metrics: Metrics;
  /** The time from the beginning of one pass to that of the next. 0 disables the scrub. */
  readonly intervalMs: number;
  /** Returns a number from 0 up to 1 that differs between the members of a cluster. It staggers their passes. */
  readonly position: () => number;
  /** Called when a second pass has confirmed damage. */
  readonly damaged: (evidence: string) => void;
  /** Called when a pass has ended without finding damage. */
  readonly intact: () => void;
}

export class Scrubber {
  readonly #parts: ScrubberParts;
  readonly #records: Counter;
  readonly #completed: Gauge;
  readonly #task: PeriodicTask;
  readonly #deadline: TaskDeadline;
  readonly #isStoreNew: boolean;
  /** Whether a pass has found damage that the next one has to confirm. */
  #isSuspect = false;
  #failures = 0;

  constructor(parts: ScrubberParts) {
    this.#parts = parts;
    this.#task = new PeriodicTask(parts.clock);
    this.#deadline = new TaskDeadline('scrub', parts);
    this.#isStoreNew = parts.store.consistentIndex.index === 0;
    this.#records = parts.metrics.counter(
      'kv_scrub_records_total',
      'Records that the background scrub has read and verified.',
    );
    this.#completed = parts.metrics.gauge(
      'kv_scrub_last_success_timestamp_seconds',
      'Unix time at which the scrub last found the whole store intact, or 0 if it has not since the start.',
    );
    this.#completed.set(0);
  }

  start(): void {
    const { intervalMs, position } = this.#parts;
    // After a common outage all members start together, and they may share their storage.
    const delayMs = this.#isStoreNew ? NEW_STORE_PASS_MS : FIRST_PASS_MS * (1 - position() / 2);
    if (intervalMs > 0) this.#beginIn(delayMs);
  }

  close(): void {
    this.#task.close();
    this.#deadline.clear();
  }

  #beginIn(delayMs: number): void {
    const { store, clock, intervalMs } = this.#parts;
    this.#task.after(Math.min(delayMs, intervalMs), () => {
      // A shorter interval does not make the pass over a large store any faster.
      this.#deadline.expectWithin(Math.max(intervalMs, SCRUB_INTERVAL_MS));
      return this.#slice(store.scrub(), clock.monotonicMs());
    });
  }

  async #slice(pass: ScrubPass, beganMs: number): Promise<void> {
    const { store, clock, intervalMs } = this.#parts;
    const [startedMs, recordsBefore] = [clock.monotonicMs(), pass.records];
    const untilNextMs = Math.max(PAUSE_MS_MIN, beganMs + intervalMs - startedMs);
    let progress: 'more' | 'done';
    try {
      // The pass that confirms damage must not be served from the cache of the previous one.
      if (this.#isSuspect && pass.records === 0) store.trimCaches();
      progress = await store.scrubSlice(pass);
    } catch (error) {
      if (!this.#task.isClosed) this.#failed(error, untilNextMs);
      return;
    }
    this.#records.inc(pass.records - recordsBefore);
    if (progress === 'done') {
      this.#finished(pass, startedMs - beganMs);
      this.#beginIn(untilNextMs);
      return;
    }
    const pauseMs = (clock.monotonicMs() - startedMs) * PAUSE_FACTOR;
    this.#task.after(Math.min(Math.max(pauseMs, PAUSE_MS_MIN), PAUSE_MS_MAX), () =>
      this.#slice(pass, beganMs),
    );
  }

  #finished({ records }: ScrubPass, tookMs: number): void {
    const { clock, logger, intact } = this.#parts;
    this.#completed.set(Math.floor(clock.wallMs() / 1000));
    logger.log('info', 'finished scrubbing the store', {
      records,
      took: formatDuration(BigInt(Math.round(tookMs)) * 1_000_000n),
    });
    this.#concluded();
    intact();
  }

  #concluded(): void {
    this.#isSuspect = false;
    this.#failures = 0;
    this.#deadline.clear();
  }

  #failed(error: unknown, untilNextMs: number): void {
    if (error instanceof MvccError && error.code === 'corrupt') {
      this.#foundDamage(describeDamage(error), untilNextMs);
    } else if (error instanceof MvccError && error.code === 'replaced') {
      this.#isSuspect = false;
      this.#beginIn(FIRST_PASS_MS);
    } else this.#failedToRead(errorOf(error));
  }

  #foundDamage(evidence: string, untilNextMs: number): void {
    const { logger, damaged } = this.#parts;
    if (this.#isSuspect) {
      this.#concluded();
      this.#beginIn(untilNextMs);
      damaged(evidence);
      return;
    }
    this.#isSuspect = true;
    logger.log('warn', 'the scrub suspects damage, and reads the store again', { error: evidence });
    this.#beginIn(PAUSE_MS_MIN);
  }

  /** A failed read says nothing about the data, so it is no finding, however often it happens. */
  #failedToRead({ message }: Error): void {
    this.#parts.logger.log('warn', 'the scrub failed to read the store, and will begin again', {
      error: message,
      hint: 'if this is logged again, check the disk',
    });
    this.#beginIn(FIRST_PASS_MS * 2 ** this.#failures);
    this.#deadline.failed();
    if (++this.#failures >= FAILURES_MAX) this.#deadline.expectWithin(0);
  }
}
