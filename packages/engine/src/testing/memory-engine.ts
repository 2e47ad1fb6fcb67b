/** An engine in memory. Its creator simulates the disk, and can delay writes or make them fail. */
import { textOf } from '../keys.js';
import type { Change, Listing, Pair, StorageEngine } from '../port.js';
import { keysOf, listPairs } from './map-listing.js';

const PART_LENGTH = 3;

export interface MemoryEngineOptions {
  /** Called before each write, which fails if this returns an error. */
  readonly fault?: () => Error | undefined;
  /** A write resolves once this does. Default: at once. */
  readonly sync?: () => Promise<void>;
}

export class MemoryEngine implements StorageEngine {
  /** The number of listings that are still open. */
  openListings = 0;
  readonly #options: MemoryEngineOptions;
  #pairsByKey: Map<string, Pair>;

  constructor(options: MemoryEngineOptions = {}, pairs: Map<string, Pair> = new Map()) {
    this.#options = options;
    this.#pairsByKey = pairs;
  }

  /** Returns an engine with all completed writes, as a new process would find it. */
  copy(): MemoryEngine {
    return new MemoryEngine(this.#options, new Map(this.#pairsByKey));
  }

  get(key: Uint8Array): Uint8Array | undefined {
    const value = this.#pairsByKey.get(textOf(key))?.value;
    return value && new Uint8Array(value);
  }

  async write(changes: readonly Change[]): Promise<void> {
    await this.#options.sync?.();
    const fault = this.#options.fault?.();
    if (fault !== undefined) throw fault;
    const pairs = new Map(this.#pairsByKey);
    for (const { key, value } of changes) {
      if (value === undefined) pairs.delete(textOf(key));
      else pairs.set(textOf(key), { key: new Uint8Array(key), value: new Uint8Array(value) });
    }
    this.#pairsByKey = pairs;
  }

  pairs(from: Uint8Array, to: Uint8Array): Listing<Pair> {
    this.openListings++;
    return listPairs(this.#pairsByKey, from, to, {
      partLength: PART_LENGTH,
      onClose: () => {
        this.openListings--;
      },
    });
  }

  keys(from: Uint8Array, to: Uint8Array): Listing<Uint8Array> {
    return keysOf(this.pairs(from, to));
  }

  compact(): Promise<void> {
    return Promise.resolve();
  }

  close(): Promise<void> {
    return Promise.resolve();
  }
}
