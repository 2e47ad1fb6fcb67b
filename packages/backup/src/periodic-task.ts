/**
 * Tracks one periodic task: whether it is running, and when it is next due. It has no timer: the caller polls `isDue`
 * and calls `run`.
 */
import type { Clock } from '@kv/base';

export class PeriodicTask {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  #running: Promise<void> | undefined;
  #dueAtMs = 0;

  constructor(clock: Pick<Clock, 'monotonicMs'>) {
    this.#clock = clock;
  }

  get isBusy(): boolean {
    return this.#running !== undefined;
  }

  get isDue(): boolean {
    return this.#clock.monotonicMs() >= this.#dueAtMs;
  }

  postponeBy(ms: number): void {
    this.#dueAtMs = this.#clock.monotonicMs() + ms;
  }

  /** Runs the task once. `work` must not reject, and the caller must not call this while `isBusy` is true. */
  run(work: () => Promise<void>): Promise<void> {
    const running = work().finally(() => {
      this.#running = undefined;
    });
    this.#running = running;
    return running;
  }

  async idle(): Promise<void> {
    await this.#running;
  }
}
