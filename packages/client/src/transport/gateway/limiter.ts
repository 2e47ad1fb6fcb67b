/** Limits how many operations run at once. The others wait in the order of their arrival. */
import { unlessAborted } from '../../calls/wait.js';

export class Limiter {
  readonly #waiting = new Set<() => void>();
  #free: number;

  constructor(count: number) {
    this.#free = count;
  }

  /** Rejects with the signal's reason, without starting the operation, if the signal aborts before its turn. */
  async run<T>(signal: AbortSignal, operation: () => Promise<T>): Promise<T> {
    if (this.#free > 0) this.#free -= 1;
    else await this.#turn(signal);
    try {
      signal.throwIfAborted();
      return await operation();
    } finally {
      this.#passOn();
    }
  }

  async #turn(signal: AbortSignal): Promise<void> {
    let wake = (): void => undefined;
    const turn = new Promise<void>((resolve) => {
      wake = resolve;
    });
    this.#waiting.add(wake);
    try {
      await unlessAborted(turn, signal);
    } catch (error) {
      // The turn may have come just after the abort.
      if (!this.#waiting.delete(wake)) this.#passOn();
      throw error;
    }
  }

  #passOn(): void {
    const [next] = this.#waiting;
    if (next === undefined) {
      this.#free += 1;
      return;
    }
    this.#waiting.delete(next);
    next();
  }
}
