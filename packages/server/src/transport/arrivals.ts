/**
 * Delays new connections until a burst of them has been accepted completely, and then starts them in batches.
 *
 * libuv accepts only one connection per event-loop iteration. If the first connections were served meanwhile, their
 * requests would make every iteration longer, and the last of a thousand clients would wait for seconds to be accepted.
 */

/** The longest time that a connection is held back while further connections keep arriving. */
const DELAY_MS_MAX = 100;

export class Arrivals<T> {
  readonly #begin: (arrived: T) => void;
  readonly #batchMax: number;
  #waiting: T[] = [];
  /** The time at which the first of the waiting connections arrived. */
  #sinceMs = 0;
  /** The number of connections that were waiting in the previous event-loop iteration. */
  #previousCount = 0;
  readonly #onIteration = (): void => {
    const { length } = this.#waiting;
    const isBurstOver = length === this.#previousCount;
    if (isBurstOver || performance.now() - this.#sinceMs >= DELAY_MS_MAX) {
      for (const arrived of this.#waiting.splice(0, this.#batchMax)) this.#begin(arrived);
    }
    this.#previousCount = this.#waiting.length;
    if (this.#previousCount > 0) setImmediate(this.#onIteration);
  };

  /**
   * `begin` starts serving a connection. That takes time too, so it is called for at most `batchMax` connections per
   * event-loop iteration.
   */
  constructor(batchMax: number, begin: (arrived: T) => void) {
    this.#batchMax = batchMax;
    this.#begin = begin;
  }

  add(arrived: T): void {
    this.#waiting.push(arrived);
    if (this.#waiting.length > 1) return;
    this.#sinceMs = performance.now();
    setImmediate(this.#onIteration);
  }
}
