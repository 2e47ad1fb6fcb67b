/** The entries that a recovery has read so far. A log can be larger than the memory of its process, so old entries can give up their data. */
import type { Entry, LogIndex } from '@kv/raft';
import type { AbridgeOptions, Recovered } from './options.js';
import { Slab } from './slab.js';

const NO_DATA = new Uint8Array(0);

export class ReplayedEntries {
  readonly #options: AbridgeOptions | undefined;
  readonly #entries: Entry[] = [];
  readonly #slab: Slab = new Slab();
  #abridgedCount = 0;
  #omittedBytes = 0;
  /** The size of the data of the entries that are not abridged. */
  #bytes = 0;

  constructor(options: AbridgeOptions | undefined) {
    this.#options = options;
  }

  get all(): readonly Entry[] {
    return this.#entries;
  }

  get abridged(): Recovered['abridged'] {
    const last = this.#entries[this.#abridgedCount - 1];
    return last && { index: last.index, bytes: this.#omittedBytes };
  }

  /** Appends a copy of the entry. */
  push({ term, index, type, data }: Entry): void {
    this.#entries.push({ term, index, type, data: this.#slab.copy(data) });
    this.#bytes += data.length;
  }

  /** Keeps only the first `count` entries. */
  truncate(count: number): void {
    for (let at = Math.max(count, this.#abridgedCount); at < this.#entries.length; at++) {
      this.#bytes -= this.#entries[at]?.data.length ?? 0;
    }
    this.#entries.length = count;
    this.#abridgedCount = Math.min(this.#abridgedCount, count);
  }

  /** An applied entry above `commit` stays whole, because Raft cannot start with a log that is compacted beyond its commit index. */
  abridge(commit: LogIndex): void {
    if (this.#options === undefined) return;
    const { appliedIndex, bytesMax, isNeeded } = this.#options;
    while (this.#bytes > bytesMax) {
      const oldest = this.#entries[this.#abridgedCount];
      if (oldest === undefined || oldest.index > Math.min(commit, appliedIndex)) return;
      const data = isNeeded?.(oldest) === true ? oldest.data.slice() : NO_DATA;
      this.#entries[this.#abridgedCount++] = { ...oldest, data };
      this.#bytes -= oldest.data.length;
      this.#omittedBytes += oldest.data.length - data.length;
      this.#slab.release(oldest.data);
    }
  }
}
