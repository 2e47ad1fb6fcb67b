/**
 * Lets a burst of new connections go ahead of other work.
 *
 * libuv accepts one connection per event-loop iteration. On a saturated member that is a few dozen connections a second, so a client that
 * opens thousands keeps all others in the kernel's queue for many seconds. While each iteration accepts a connection, iterations are therefore
 * kept short: queued work waits (`AcceptBursts`), and so do the new connections (`Arrivals`). Raft and timers do not wait.
 */

/** The longest time that work waits for one burst. After that, all waiting work runs once before the next burst begins. */
export const ACCEPT_BURST_MS = 10;
/** The longest time that a new connection is held back while further ones keep arriving. */
const DELAY_MS_MAX = 100;

export class AcceptBursts {
  readonly #now: () => number;
  readonly #soon: (callback: () => void) => void;
  #waiting: (() => void)[] | undefined;
  #hasAccepted = false;
  #untilMs: number | undefined;

  /** `soon` runs a callback after the next round of socket events. */
  constructor(now: () => number, soon: (callback: () => void) => void) {
    this.#now = now;
    this.#soon = soon;
  }

  get isActive(): boolean {
    return this.#waiting !== undefined;
  }

  /** A listener calls this for each connection that it accepts. */
  accepted(): void {
    this.#hasAccepted = true;
    if (this.#waiting !== undefined) return;
    this.#waiting = [];
    this.#soon(this.#check);
  }

  /** Runs `work` at once, or at the end of the present burst. */
  after(work: () => void): void {
    if (this.#waiting === undefined) work();
    else this.#waiting.push(work);
  }

  readonly #check = (): void => {
    const nowMs = this.#now();
    // The time counts from here, because the rest of the iteration that accepted the first connection may have been long.
    this.#untilMs ??= nowMs + ACCEPT_BURST_MS;
    if (this.#hasAccepted && nowMs < this.#untilMs) {
      this.#hasAccepted = false;
      this.#soon(this.#check);
      return;
    }
    const waiting = this.#waiting ?? [];
    this.#waiting = undefined;
    this.#untilMs = undefined;
    for (const work of waiting) work();
  };
}

/** The bursts of this thread. All of its listeners and queues share them, because they share the event loop. */
export const acceptBursts: AcceptBursts = new AcceptBursts(
  () => performance.now(),
  (callback) => setImmediate(callback),
);

/** Holds the new connections of one listener until no more arrive, and then starts them in batches. */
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
