/**
 * Runs the scrub, which reads and verifies the whole store in the background, so that damage is found in data that no client reads. It takes
 * about 1 % of the main thread's time while a pass runs.
 */
import {
  errorOf,
  formatDuration,
  PeriodicTask,
  type Clock,
  type Counter,
  type Gauge,
  type Logger,
  type Metrics,
} from '@kv/base';
import { describeDamage, MvccError, type MvccStore, type ScrubPass } from '@kv/mvcc';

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

export interface ScrubberParts {
  readonly store: Pick<MvccStore, 'scrub' | 'consistentIndex'>;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly metrics: Metrics;
  /** The time from the beginning of one pass to that of the next. 0 disables the scrub. */
  readonly intervalMs: number;
  readonly damaged: (evidence: string) => void;
  /** Called when a pass has ended without finding damage. */
  readonly intact: () => void;
}

export class Scrubber {
  readonly #parts: ScrubberParts;
  readonly #records: Counter;
  readonly #completed: Gauge;
  readonly #task: PeriodicTask;
  #firstPassMs: number;

  constructor(parts: ScrubberParts) {
    this.#parts = parts;
    this.#task = new PeriodicTask(parts.clock);
    this.#firstPassMs = parts.store.consistentIndex.index === 0 ? NEW_STORE_PASS_MS : FIRST_PASS_MS;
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
    const { intervalMs } = this.#parts;
    if (intervalMs > 0) this.#beginIn(Math.min(this.#firstPassMs, intervalMs));
    this.#firstPassMs = FIRST_PASS_MS;
  }

  close(): void {
    this.#task.close();
  }

  #beginIn(delayMs: number): void {
    this.#task.after(delayMs, () => {
      this.#slice(this.#parts.store.scrub(), this.#parts.clock.monotonicMs());
    });
  }

  #slice(pass: ScrubPass, beganMs: number): void {
    const { clock, intervalMs } = this.#parts;
    const [startedMs, recordsBefore] = [clock.monotonicMs(), pass.records];
    const untilNextMs = Math.max(PAUSE_MS_MIN, beganMs + intervalMs - startedMs);
    let progress: 'more' | 'done';
    try {
      progress = pass.step();
    } catch (error) {
      this.#failed(error, untilNextMs);
      return;
    }
    this.#records.inc(pass.records - recordsBefore);
    if (progress === 'done') {
      this.#finished(pass, startedMs - beganMs);
      this.#beginIn(untilNextMs);
      return;
    }
    const pauseMs = (clock.monotonicMs() - startedMs) * PAUSE_FACTOR;
    this.#task.after(Math.min(Math.max(pauseMs, PAUSE_MS_MIN), PAUSE_MS_MAX), () => {
      this.#slice(pass, beganMs);
    });
  }

  #finished({ records }: ScrubPass, tookMs: number): void {
    const { clock, logger, intact } = this.#parts;
    this.#completed.set(Math.floor(clock.wallMs() / 1000));
    logger.log('info', 'finished scrubbing the store', {
      records,
      took: formatDuration(BigInt(Math.round(tookMs)) * 1_000_000n),
    });
    intact();
  }

  #failed(error: unknown, untilNextMs: number): void {
    const { logger, damaged } = this.#parts;
    if (error instanceof MvccError && error.code === 'corrupt') {
      this.#beginIn(untilNextMs);
      damaged(describeDamage(error));
      return;
    }
    // A read can fail for reasons that say nothing about the data, such as a lack of file descriptors. So it is no finding.
    if (!(error instanceof MvccError && error.code === 'replaced')) {
      logger.log('warn', 'the scrub failed to read the store, and will begin again', {
        error: errorOf(error).message,
        hint: 'if this is logged again, check the disk',
      });
    }
    this.start();
  }
}
