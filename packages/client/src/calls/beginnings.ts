/**
 * Watches that are being made. `watch(…)`, then `put(…)`: the event of the put is to be seen, also where two members serve the two. So writes that
 * are asked for later wait until the watch stands.
 */

/** Longest time that a watch holds up writes, milliseconds of the machine: a member that hangs must not stop all others. */
const HOLD_MS_MAX = 500;

export class Beginnings {
  readonly #all = new Set<Promise<void>>();

  get isEmpty(): boolean {
    return this.#all.size === 0;
  }

  add(beginning: Promise<unknown>): void {
    const begun = new Promise<void>((resolve) => {
      const timer = setTimeout(resolve, HOLD_MS_MAX);
      const done = (): void => {
        clearTimeout(timer);
        resolve();
      };
      beginning.then(done, done);
    });
    this.#all.add(begun);
    void begun.then(() => this.#all.delete(begun));
  }

  /** Resolves when all that have been added by now stand, or have taken too long. */
  async settled(): Promise<void> {
    await Promise.all(this.#all);
  }
}
