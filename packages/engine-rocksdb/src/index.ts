/** `@kv/engine-rocksdb`: stores on RocksDB. Loaded by `etcd --storage-engine rocksdb`. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { RocksDatabase } from '@harperfast/rocksdb-js';
import {
  cachedFilesMax,
  type Change,
  type Listing,
  type Pair,
  type StorageEngine,
} from '@kv/engine';
import { inOrder } from './in-order.js';
import { SmallTables } from './small-tables.js';

/** What one turn hands over, and what one part of a listing has at most. */
const TURN_BYTES_MAX = 1024 * 1024;
const TURN_PAIRS_MAX = 256;

/** Values from this size on go into blob files beside the tables, so that compaction need not rewrite them. */
const BLOB_BYTES_MIN = 2048;

/** See `EngineModule`. */
export function open(path: string): Promise<StorageEngine> {
  // Each write is flushed into a table, so the engine's own log would only be written in vain.
  const options = {
    encoding: 'binary',
    keyEncoder,
    disableWAL: true,
    minBlobSize: BLOB_BYTES_MIN,
    // There is one writer: no conflicts are looked for, and tables that were flushed need not stay in memory for that.
    maxWriteBufferSizeToMaintain: 1,
    // RocksDB subtracts ten for its other files.
    maxOpenFiles: cachedFilesMax() + 10,
  } as const;
  const families = FAMILY_NAMES.map((name) => RocksDatabase.open(path, { ...options, name }));
  return Promise.resolve(new RocksEngine(families));
}

/** As the encodings above make it. */
interface RocksPair {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

/** Keys as they are. The binding's own `binary` takes buffers of Node only, and makes text of other bytes. */
const keyEncoder = {
  writeKey(key: unknown, target: Uint8Array, start: number): number {
    const bytes = key as Uint8Array;
    target.set(bytes, start);
    return start + bytes.length;
  },
  readKey: (source: Uint8Array, start: number, end?: number): Uint8Array =>
    Uint8Array.prototype.slice.call(source, start, end),
};

/**
 * Heads and tails of records have column families of their own: their names only rise, so RocksDB moves whole tables down as they are. In one
 * family with the rows each table overlaps everything, and all is rewritten every few seconds, a quarter of the large values included.
 * What a name is for stands in its fifth byte (`Names` of `@kv/engine`).
 */
const FAMILY_NAMES = ['default', 'heads', 'tails'] as const;
const KIND_AT = 4;

const SIZE_PROPERTIES = ['rocksdb.live-sst-files-size', 'rocksdb.live-blob-file-size'];

class RocksEngine implements StorageEngine {
  readonly #families: readonly RocksDatabase[];
  /** Of the rest. What is not about pairs concerns all families, whichever is asked. */
  readonly #database: RocksDatabase;
  /** For the families of heads and tails. In the other one, each write replaces the state, so its tables overlap and RocksDB merges them. */
  readonly #small: ReadonlyMap<RocksDatabase, SmallTables>;
  /** Settles when the merges and compactions so far have ended. Never rejects. */
  #compacted: Promise<unknown> = Promise.resolve();
  #compactions = 0;

  constructor(families: readonly RocksDatabase[]) {
    this.#families = families;
    const [database] = families;
    if (database === undefined) throw new Error('no column family');
    this.#database = database;
    this.#small = new Map(families.slice(1).map((each) => [each, new SmallTables(lastKey(each))]));
  }

  get(key: Uint8Array): Uint8Array | undefined {
    const value = this.#familyOf(key).getBinarySync(key);
    return typeof value === 'object' ? value : undefined;
  }

  async write(changes: readonly Change[]): Promise<void> {
    await this.#database.transaction(async (transaction) => {
      let bytes = 0;
      for (const { key, value } of changes) {
        const family = this.#familyOf(key);
        if (value === undefined) family.removeSync(key, { transaction });
        else family.putSync(key, value, { transaction });
        bytes += key.length + (value?.length ?? 0);
        if (bytes < TURN_BYTES_MAX) continue;
        bytes = 0;
        await nextTurn();
      }
    });
    // It would wait for ever for a moment at which nothing has to wait.
    await this.#database.flush({ allowWriteStall: true });
    for (const [family, small] of this.#small)
      small.add(changes.filter(({ key }) => this.#familyOf(key) === family));
    if (this.#compactions === 0) this.#mergeSmallTables();
  }

  #mergeSmallTables(): void {
    for (const [family, small] of this.#small) {
      const range = small.take();
      if (range === undefined) continue;
      // A failed merge loses nothing. If its cause is serious, RocksDB reports it to the next write.
      this.#inTurn(() => family.compact({ ...range, bottommost: true })).catch(() => undefined);
    }
  }

  /** The binding runs one compaction at a time, and a second one would wait in a thread of the pool that syncs the WAL. */
  #inTurn(compact: () => Promise<void>): Promise<void> {
    this.#compactions += 1;
    const done = this.#compacted.then(compact).finally(() => {
      this.#compactions -= 1;
    });
    this.#compacted = done.catch(() => undefined);
    return done;
  }

  pairs(from: Uint8Array, to: Uint8Array): Listing<Pair> {
    const range = { start: from, end: to };
    const found = this.#families.map((family) =>
      copies(family.getRange(range) as Iterable<RocksPair>, ({ key, value }) => ({
        key: new Uint8Array(key),
        value: new Uint8Array(value),
      })),
    );
    return inParts(found, ({ key }) => key);
  }

  keys(from: Uint8Array, to: Uint8Array): Listing<Uint8Array> {
    const range = { start: from, end: to };
    const found = this.#families.map((family) =>
      copies(family.getKeys(range) as Iterable<Uint8Array>, (key) => new Uint8Array(key)),
    );
    return inParts(found, (key) => key);
  }

  compact(range?: readonly [Uint8Array, Uint8Array]): Promise<void> {
    const bounds = range && { start: range[0], end: range[1] };
    return this.#inTurn(async () => {
      for (const family of this.#families) await family.compact({ ...bounds, bottommost: true });
      // The newest tables may now be part of a large one.
      for (const small of this.#small.values()) small.forget();
    });
  }

  fileBytes(): number {
    const sizes = this.#families.flatMap((family) =>
      SIZE_PROPERTIES.map((name) => family.getDBIntProperty(name) ?? 0),
    );
    return sizes.reduce((sum, size) => sum + size, 0);
  }

  async close(): Promise<void> {
    await this.#compacted;
    for (const family of this.#families) family.close();
  }

  #familyOf(key: Uint8Array): RocksDatabase {
    return this.#families[key[KIND_AT] ?? 0] ?? this.#database;
  }
}

function lastKey(family: RocksDatabase): Uint8Array | undefined {
  const [key] = family.getKeys({ reverse: true, limit: 1 }) as Iterable<Uint8Array>;
  return key;
}

/** What the engine finds, opened now, as it shows what there is at this moment. Its bytes are used again for what it finds next. */
function copies<From, To>(found: Iterable<From>, copy: (from: From) => To): Iterator<To> {
  const iterator = found[Symbol.iterator]();
  return {
    next: () => {
      const next = iterator.next();
      return next.done === true ? { done: true, value: undefined } : { value: copy(next.value) };
    },
    return: () => {
      iterator.return?.();
      return { done: true, value: undefined };
    },
  };
}

/** Reading is done in this thread, with turns for others in between. */
function inParts<Value>(
  sources: readonly Iterator<Value>[],
  keyOf: (value: Value) => Uint8Array,
): Listing<Value> {
  const found = inOrder(sources, keyOf);
  return {
    async next() {
      await nextTurn();
      const part: Value[] = [];
      while (part.length < TURN_PAIRS_MAX) {
        const next = found.next();
        if (next.done === true) break;
        part.push(next.value);
      }
      return part;
    },
    close() {
      for (const source of sources) source.return?.();
      return Promise.resolve();
    },
  };
}
