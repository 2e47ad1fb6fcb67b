/**
 * Background work that repeats. A task has at most one timer and one run in progress, and starts no timer after `close`.
 *
 * Its owner either gives it a timer with `every` or `after`, or checks `isDue` from a tick that exists anyway and calls `run`. The second
 * form adds no wake-up to an idle process.
 */
import type { Clock, Timer } from './clock.js';

/** One run of a task. It must handle its own errors, because the task does not catch them. */
type Work = () => void | Promise<void>;

export class PeriodicTask {
  readonly #clock: Clock;
  #timer: Timer | undefined;
  #running: Promise<void> | undefined;
  #dueAtMs = -Infinity;
  #isClosed = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Whether a timer will start another run. */
  get isScheduled(): boolean {
    return this.#timer !== undefined;
  }

  /** The promise of the run in progress, if there is one. A run that returns no promise is over at once. */
  get running(): Promise<void> | undefined {
    return this.#running;
  }

  get isBusy(): boolean {
    return this.#running !== undefined;
  }

  /** Whether the task is neither busy nor postponed. */
  get isDue(): boolean {
    return !this.isBusy && this.#clock.monotonicMs() >= this.#dueAtMs;
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** Replaces the timer by one that runs `work` at the end of each period. A period at whose end the task is not due is skipped. */
  every(periodMs: number, work: Work): void {
    this.stop();
    if (this.#isClosed) return;
    this.#timer = this.#clock.every(periodMs, () => {
      if (this.isDue) void this.run(work);
    });
  }

  /** Replaces the timer by one that runs `work` once. Work whose pause varies, such as a retry, calls this again when it ends. */
  after(delayMs: number, work: Work): void {
    this.stop();
    if (this.#isClosed) return;
    this.#timer = this.#clock.after(delayMs, () => {
      this.#timer = undefined;
      void this.run(work);
    });
  }

  /** Runs `work` now, even if the task is postponed. The caller must not call this while the task is busy. */
  run(work: Work): Promise<void> | undefined {
    const result = work();
    if (!(result instanceof Promise)) return undefined;
    this.#running = result.finally(() => {
      this.#running = undefined;
    });
    return this.#running;
  }

  /** Makes the task due `ms` from now, and not before. */
  postponeBy(ms: number): void {
    this.#dueAtMs = this.#clock.monotonicMs() + ms;
  }

  /** Cancels the timer. The task can be given another. */
  stop(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  /** Cancels the timer for good. A run in progress continues, and can check `isClosed`. */
  close(): void {
    this.#isClosed = true;
    this.stop();
  }
}
