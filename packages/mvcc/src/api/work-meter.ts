/**
 * Splits long work into steps, so that it does not block the event loop. The work is a generator that yields whenever
 * its `WorkMeter` has used up the allowance of the current step.
 *
 * The meter counts estimated microseconds and reads no clock, so the same input is always split at the same points.
 */

/** Work that yields between its steps and returns its result. */
export type Steps<T> = Generator<void, T, void>;

/** The estimated CPU time of the basic operations, in microseconds. */
export const COST_US = {
  /** The cost of visiting one key during a walk of the index. */
  visit: 0.05,
  /** The cost of looking up the size of a visited key's record in the index. */
  size: 0.15,
  /** The cost of finding a key in the index, or of building a key-value pair from an index entry. */
  lookup: 0.7,
  /** The fixed cost of reading or writing one record, excluding its bytes. */
  record: 3,
  /** What replaces `record` for a pair that is found in the cache. */
  cached: 0.1,
  /** The cost of reading, verifying and copying one byte of a record. */
  byte: 0.001,
  /** The cost of one comparison in a sort. */
  comparison: 0.03,
} as const;

export class WorkMeter {
  #leftUs: number;

  /**
   * `allowanceUs` is the estimated time that the first step may take. By default it is unlimited, so the work never
   * yields.
   */
  constructor(allowanceUs: number = Infinity) {
    this.#leftUs = allowanceUs;
  }

  /**
   * The estimated CPU time that the current step may still use, in microseconds. It is negative if the step has
   * exceeded its allowance.
   */
  get leftUs(): number {
    return this.#leftUs;
  }

  get isSpent(): boolean {
    return this.#leftUs <= 0;
  }

  /** Begins the next step, with a new allowance of estimated CPU time. */
  refill(allowanceUs: number): void {
    this.#leftUs = allowanceUs;
  }

  spend(costUs: number): void {
    this.#leftUs -= costUs;
  }
}

/** Runs all steps synchronously, and returns the result. */
export function finishSteps<T>(steps: Steps<T>): T {
  for (;;) {
    const step = steps.next();
    if (step.done === true) return step.value;
  }
}
