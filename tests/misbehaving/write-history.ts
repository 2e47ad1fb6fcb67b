/**
 * Checks the events and reads of one key against the writes of one client, which writes the numbers 1, 2, 3 and so on,
 * one at a time. A write that failed has an unknown outcome: it may never be applied, or be applied once at any later
 * time, even after the writes that followed it.
 */
export class WriteHistory {
  #written = 0;
  #acknowledged = 0;
  /** The highest value that the watcher has received. */
  #watched = 0;
  readonly #failed = new Set<number>();
  readonly #watchedFailed = new Set<number>();

  /** Whether the watcher has received the last acknowledged write. */
  get hasWatchedAll(): boolean {
    return this.#watched >= this.#acknowledged;
  }

  /** Calls `put` with the next value and records the outcome. Rejects if `put` does. */
  async write(put: (value: number) => Promise<unknown>): Promise<void> {
    const value = ++this.#written;
    try {
      await put(value);
      this.#acknowledged = value;
    } catch (error) {
      this.#failed.add(value);
      if (this.#watched === value) this.#watchedFailed.add(value);
      throw error;
    }
  }

  /** Whether a linearizable read after the last write may return this value. */
  mayRead(value: number): boolean {
    return value === this.#acknowledged || this.#failed.has(value);
  }

  /** Records the value of an event. Returns the problem if the event is repeated, out of order or follows a gap. */
  watch(value: number): string | undefined {
    const before = this.#watched;
    const isFailed = this.#failed.has(value);
    const isLate = isFailed && value < before && !this.#watchedFailed.has(value);
    let next = before + 1;
    while (next < value && this.#failed.has(next)) next += 1;
    if (isFailed) this.#watchedFailed.add(value);
    this.#watched = Math.max(before, value);
    return value === next || isLate ? undefined : `the watcher got ${value} after ${before}`;
  }
}
