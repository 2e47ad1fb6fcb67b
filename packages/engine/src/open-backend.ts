/** Opens or creates a store on an engine: a folder with the engine's files, and a file that names the engine. */
import { mkdirSync, readdirSync, readFileSync } from 'node:fs';
import { renameSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { LockFile } from '@kv/mvcc/internal';
import { corruptError, freeBytesOf, removeLeftoverCopies, syncDirectory } from '@kv/mvcc/backend';
import { exists } from '@kv/mvcc/offline';
import type { FreeBytes } from '@kv/mvcc';
import { databaseCopies } from './copies.js';
import { EngineBackend } from './engine-backend.js';
import { storeError } from './errors.js';
import type { EngineModule, StorageEngine } from './port.js';

export interface EngineBackendOptions {
  /**
   * Whether to lock the store against other processes. Default true. Use false only if the caller already holds the
   * lock of the store that this one belongs to.
   */
  readonly locked?: boolean;
  /** As in `SqliteBackendOptions`. */
  readonly freeBytes?: FreeBytes;
}

/**
 * Opens or creates the store in the folder `path`, whose parent must exist. A new folder records the engine's `name`.
 *
 * @throws `MvccError` with `in-use`, `newer-schema`, `corrupt`, `disk-full` or `io`.
 */
export async function openEngineBackend(
  path: string,
  name: string,
  module: EngineModule,
  options: EngineBackendOptions = {},
): Promise<EngineBackend> {
  const lock = options.locked === false ? undefined : LockFile.acquireStore(path);
  let engine: StorageEngine | undefined;
  try {
    if (lock !== undefined) await removeLeftoverCopies(path);
    await createFolder(path, name);
    checkCurrentFile(path);
    engine = await module.open(join(path, 'data'));
    const copies = databaseCopies(path, options.freeBytes ?? freeBytesOf);
    return await EngineBackend.open({ path, engine, copies, release: () => lock?.release() });
  } catch (error) {
    await engine?.close().catch(() => undefined);
    lock?.release();
    throw storeError(error, path, `opening it with ${name}`);
  }
}

const NAME_FILE = 'engine';

/** The engine whose store is in the folder `path`; undefined if there is none. */
export function engineAt(path: string): string | undefined {
  const file = join(path, NAME_FILE);
  return exists(file) ? readFileSync(file, 'utf8').trim() : undefined;
}

/** The tables and logs of LevelDB and RocksDB. */
const DATA_FILE = /^\d+\.(ldb|sst|log)$/;

/** Refuses a store that has data but no file `CURRENT`. An engine could treat it as a new database, and delete its tables. */
function checkCurrentFile(path: string): void {
  const folder = join(path, 'data');
  const names = readdirSync(folder);
  if (names.includes('CURRENT')) return;
  if (names.some((name) => DATA_FILE.test(name) && statSync(join(folder, name)).size > 0)) {
    throw corruptError(path, 'the file data/CURRENT is missing');
  }
}

/** The folder is built under another name and then renamed, so a crash leaves either a store on this engine or none. */
async function createFolder(path: string, name: string): Promise<void> {
  if (exists(join(path, 'data'))) return;
  const draft = `${path}.draft`;
  rmSync(draft, { recursive: true, force: true });
  mkdirSync(join(draft, 'data'), { recursive: true, mode: 0o700 });
  writeFileSync(join(draft, NAME_FILE), `${name}\n`, { flush: true });
  await syncDirectory(draft);
  renameSync(draft, path);
  await syncDirectory(dirname(path));
}
