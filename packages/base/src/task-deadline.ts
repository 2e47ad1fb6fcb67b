/**
 * Tells whether a background task is overdue, and why. The task states by when it must next succeed, and the deadline is compared with the
 * clock only when the metrics are scraped. So it needs no timer, and a run that hangs or never starts is noticed like one that fails.
 */
import type { Clock } from './clock.js';
import type { Metrics } from './metrics.js';
import type { OverdueCause, TaskName } from './task-names.js';

export class TaskDeadline {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #currentTerm: () => number | undefined;
  #term: number | undefined = 0;
  #atMs = Infinity;
  #cause: OverdueCause = 'slow';

  /**
   * Several deadlines may have the same name, such as one for each file. The task is then overdue if one of them is.
   *
   * A task that is not always this member's duty passes `currentTerm`, which returns the term in which it is, or undefined while it is not.
   * A deadline holds only in the term in which it was set.
   */
  constructor(
    name: TaskName,
    ports: { readonly clock: Pick<Clock, 'monotonicMs'>; readonly metrics?: Metrics | undefined },
    currentTerm: () => number | undefined = () => 0,
  ) {
    this.#currentTerm = currentTerm;
    this.#clock = ports.clock;
    ports.metrics?.taskOf?.(name, () => this.overdue);
  }

  /** Why the task has missed its deadline, or undefined if it has not. */
  get overdue(): OverdueCause | undefined {
    if (this.#term === undefined || this.#term !== this.#currentTerm()) return undefined;
    return this.#clock.monotonicMs() >= this.#atMs ? this.#cause : undefined;
  }

  /** Requires a success within `ms`. An earlier deadline stays, so every tick or retry may call this. */
  expectWithin(ms: number): void {
    const term = this.#currentTerm();
    if (term !== this.#term) this.clear();
    this.#term = term;
    this.#atMs = Math.min(this.#atMs, this.#clock.monotonicMs() + ms);
  }

  /** Records why an attempt failed or was skipped. The task is overdue only once its deadline has passed. */
  failed(cause: OverdueCause = 'failing'): void {
    this.#cause = cause;
  }

  /** Removes the deadline, because the task has succeeded, has nothing to do, or is no longer this member's duty. */
  clear(): void {
    this.#atMs = Infinity;
    this.#cause = 'slow';
  }
}
