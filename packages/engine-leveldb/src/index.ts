/** `@kv/engine-leveldb`: stores on LevelDB. Loaded by `etcd --storage-engine leveldb`. */
import { readdirSync } from 'node:fs';
import { ClassicLevel } from 'classic-level';
import type { Change, Listing, Pair, StorageEngine } from '@kv/engine';
import { openKeepingLogs } from './keep-logs.js';
import { verifyTables } from './verify-tables.js';

/** What one part of a listing has at most. */
const PART_PAIRS_MAX = 256;
/** Below this size, whole MiB are too coarse, and there are few enough tables to list them all. */
const EXACT_BYTES_MAX = 32 * 1024 * 1024;
const ALL_KEYS = [Uint8Array.of(0), new Uint8Array(16).fill(0xff)] as const;

/** See `EngineModule`. */
export async function open(path: string): Promise<StorageEngine> {
  const encodings = { keyEncoding: 'view', valueEncoding: 'view' } as const;
  // If LevelDB gets an I/O error while it checks for this file, it assumes that there is no database, and creates an empty one over ours.
  const createIfMissing = !readdirSync(path).includes('CURRENT');
  const create = (): ClassicLevel<Uint8Array, Uint8Array> =>
    new ClassicLevel(path, { ...encodings, createIfMissing });
  await verifyTables(path);
  return new LevelEngine(await openKeepingLogs(path, create));
}

class LevelEngine implements StorageEngine {
  readonly #database: ClassicLevel<Uint8Array, Uint8Array>;

  constructor(database: ClassicLevel<Uint8Array, Uint8Array>) {
    this.#database = database;
  }

  get(key: Uint8Array): Uint8Array | undefined {
    return this.#database.getSync(key);
  }

  async write(changes: readonly Change[]): Promise<void> {
    const operations = changes.map(({ key, value }) =>
      value === undefined
        ? ({ type: 'del', key } as const)
        : ({ type: 'put', key, value } as const),
    );
    // Each one: LevelDB begins a new log now and then, and never syncs the one before it.
    await this.#database.batch(operations, { sync: true });
  }

  pairs(from: Uint8Array, to: Uint8Array): Listing<Pair> {
    // Opened now, as it shows what there is at this moment.
    const found = this.#database.iterator({ gte: from, lt: to, fillCache: false });
    return {
      next: async () => (await found.nextv(PART_PAIRS_MAX)).map(([key, value]) => ({ key, value })),
      close: () => found.close(),
    };
  }

  keys(from: Uint8Array, to: Uint8Array): Listing<Uint8Array> {
    const found = this.#database.keys({ gte: from, lt: to, fillCache: false });
    return { next: () => found.nextv(PART_PAIRS_MAX), close: () => found.close() };
  }

  async compact([from, to]: readonly [Uint8Array, Uint8Array] = ALL_KEYS): Promise<void> {
    await this.#database.compactRange(from, to);
    // LevelDB reports a failed compaction only to the next write. The store never uses this key.
    await this.write([{ key: ALL_KEYS[1], value: undefined }]);
  }

  fileBytes(): number {
    // The row of a level begins with its number, the number of its files, and their size in MiB.
    const rows = this.#database.getProperty('leveldb.stats').matchAll(/^ *\d+ +\d+ +(\d+)/gm);
    const rounded = [...rows].reduce((sum, [, size]) => sum + Number(size) * 1024 * 1024, 0);
    if (rounded > EXACT_BYTES_MAX) return rounded;
    // The row of a table begins with its number and its size in bytes.
    const tables = this.#database.getProperty('leveldb.sstables').matchAll(/^ \d+:(\d+)\[/gm);
    return [...tables].reduce((sum, [, size]) => sum + Number(size), 0);
  }

  async close(): Promise<void> {
    await this.#database.close();
  }
}
