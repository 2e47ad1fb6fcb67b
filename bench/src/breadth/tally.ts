/** Counts what arrives on a stream, and lets a row wait for an exact amount. */
import { check } from './stage.js';

export class Tally {
  #count = 0;
  #wanted = Infinity;
  #reached: () => void = () => undefined;

  add(count: number): void {
    this.#count += count;
    if (this.#count >= this.#wanted) this.#reached();
  }

  /** Rejects if more arrives, or if the stream ends first. */
  async reach(wanted: number, ended: Promise<unknown>): Promise<void> {
    this.#wanted = wanted;
    if (this.#count < wanted)
      await Promise.race([new Promise<void>((resolve) => (this.#reached = resolve)), ended]);
    check(this.#count === wanted, `${this.#count} of ${wanted} have arrived`);
  }
}
