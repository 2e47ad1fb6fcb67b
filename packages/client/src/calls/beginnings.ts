/**
 * Watches that are being created. After `watch(…)` and then `put(…)`, the watch must yield the event of the put, also if two members serve the
 * two. So later writes wait until the watch is created, or until its start revision is fixed in another way.
 */
import { systemClock } from './clock.js';

/** After this much real time, a write no longer waits for the watch alone: a member that hangs must not stop the writes to all others. */
const HOLD_MS_MAX = 500;

export class Beginnings {
  readonly #all = new Set<() => Promise<unknown>>();
  /** Those for which no write has waited yet. `#settled` stands for the others, so that a write costs the same however many there are. */
  readonly #unawaited = new Set<() => Promise<unknown>>();
  #settled: Promise<unknown> = Promise.resolve();

  get isEmpty(): boolean {
    return this.#all.size === 0;
  }

  /**
   * Later writes wait until `beginning` settles. If one has waited long, `secure` is called, once. When its promise settles, the writes cannot be
   * missed any more, and they go ahead too.
   */
  add(beginning: Promise<unknown>, secure?: () => Promise<unknown>): void {
    const wait = (): Promise<void> =>
      new Promise((resolve) => {
        const timer =
          secure && systemClock.after(HOLD_MS_MAX, () => void secure().then(done, done));
        const done = (): void => {
          timer?.cancel();
          remove();
          resolve();
        };
        beginning.then(done, done);
      });
    const remove = (): void => {
      this.#all.delete(wait);
      this.#unawaited.delete(wait);
    };
    this.#all.add(wait);
    this.#unawaited.add(wait);
    beginning.then(remove, remove);
  }

  /** Resolves when none of the watches that have been added so far can miss a write. */
  async settled(): Promise<void> {
    const added = Array.from(this.#unawaited, (wait) => wait());
    this.#unawaited.clear();
    if (added.length > 0)
      this.#settled = Promise.all([this.#settled, ...added]).then(() => undefined);
    await this.#settled;
  }
}
