/**
 * Opens what people call a backup, whichever form it has: a database of etcd, which is read as it is, or a store of ours (a backup that the
 * first release made, or the `db` of a data directory), which is converted into a scratch file first. Neither is changed.
 */
import { existsSync, rmSync, statSync, truncateSync } from 'node:fs';
import { join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { FileSink, FileSource, hasMark } from '@kv/bolt';
import { fromText, type Progress } from '@kv/ctl/grammar';
import { findEngine, openStore } from '@kv/engine';
import { MvccError, StoreContents, type Backend } from '@kv/mvcc';
import { copy, followLinks, sizeOf } from '@kv/mvcc/offline';
import { writeDatabase } from '@kv/snapshot';
import { explainUnreadable } from './copied-store.js';
import { withScratch, type ScratchPlace } from './scratch.js';
import { failure, Hint } from './utility.js';

const STORE_MARK = Buffer.from('SQLite format 3\0', 'latin1');
export const DIGEST_BYTES = 32;
/** All databases are of whole sectors. What is left over behind them is the digest. */
const SECTOR_BYTES = 512;

/** Whether a digest follows the database. */
export const hasDigest = (bytes: number): boolean => bytes % SECTOR_BYTES === DIGEST_BYTES;

/** Runs `work` with the database of etcd that is in the file, or is made of it. `scratch`: the folder to convert a store in. */
export async function withDatabase<T>(
  path: string,
  work: (database: FileSource) => Promise<T>,
  progress?: Progress,
  scratch?: string,
): Promise<T> {
  if (!existsSync(path)) throw failure(`stat ${path}: no such file or directory`);
  if (statSync(path).isDirectory() && !isStore(path)) {
    const hint =
      'name a snapshot file, or the member/snap/db of a data directory. For a continuous backup, use `kvutl snapshot list`.';
    throw failure(`read ${path}: is a directory`, new Hint(hint));
  }
  if (!isStore(path)) return withSource(path, work, progress);
  const place: ScratchPlace = scratch ?? { source: path, bytes: 2 * storeBytes(path) };
  return withScratch(async (folder) => {
    const database = join(folder, 'database');
    const store = join(folder, 'store');
    await withCopiedStore(path, store, (backend) => writeAsDatabase(backend, database, progress));
    rmSync(store, { recursive: true });
    return withSource(database, work, progress);
  }, place);
}

/** The size of a store of ours, with what SQLite keeps beside it. */
export const storeBytes = (path: string): number =>
  sizeOf(path) + sizeOf(`${followLinks(path)}-wal`);

async function withSource<T>(
  path: string,
  work: (source: FileSource) => Promise<T>,
  progress?: Progress,
): Promise<T> {
  using source = progress === undefined ? new FileSource(path) : new WatchedSource(path, progress);
  return await work(source);
}

/** A file whose reader can be seen at work. */
export class WatchedSource extends FileSource {
  readonly #progress: Progress;

  constructor(path: string, progress: Progress) {
    super(path);
    this.#progress = progress;
    progress.begin(`reading ${fromText(path)}`, this.bytes);
  }

  override read(at: number, length: number): Uint8Array {
    this.#progress.add(length);
    return super.read(at, length);
  }

  override close(): void {
    this.#progress.clear();
    super.close();
  }
}

/** Whether it is a store of ours: a file, or on some engines a folder. */
export function isStore(path: string): boolean {
  if (statSync(path).isDirectory()) return findEngine(path) !== undefined;
  return hasMark(path, STORE_MARK);
}

/** Opening a store changes its files, so commands that only read open a copy. */
export async function copyStore(path: string, target: string): Promise<void> {
  // SQLite keeps its log beside the file, not beside a link to it.
  const real = followLinks(path);
  await copy(real, target);
  const found = statSync(target);
  if (found.isFile() && hasDigest(found.size)) truncateSync(target, found.size - DIGEST_BYTES);
  if (existsSync(`${real}-wal`)) await copy(`${real}-wal`, `${target}-wal`);
}

/** The last log entry that SQLite's file holds by itself; 0 if it is not a whole store without its `-wal`. */
async function indexWithoutLog(path: string, copyPath: string): Promise<number> {
  await copy(followLinks(path), copyPath);
  let backend: Backend | undefined;
  try {
    backend = await openStore(copyPath, { locked: false });
    return new StoreContents(backend).position.consistentIndex;
  } catch (error) {
    if (error instanceof MvccError && !['io', 'disk-full'].includes(error.code)) return 0;
    throw error;
  } finally {
    await backend?.close();
    for (const suffix of ['', '-wal', '-shm']) rmSync(copyPath + suffix, { force: true });
  }
}

/** Runs `work` with a copy of the store at `path`. `store` is the place for that copy, which the caller removes. */
export async function withCopiedStore<T>(
  path: string,
  store: string,
  work: (backend: Backend) => Promise<T>,
): Promise<T> {
  try {
    const log = `${followLinks(path)}-wal`;
    const indexAlone = sizeOf(log) > 0 ? await indexWithoutLog(path, store) : 0;
    await copyStore(path, store);
    const backend = await openStore(store, { locked: false });
    try {
      // This also refuses a database without a state row, which `MvccStore.open` would take for a new store.
      const { consistentIndex } = new StoreContents(backend).position;
      // SQLite does not notice a log that is left from an earlier copy, and its pages can add up to a consistent, older store.
      if (consistentIndex < indexAlone) {
        throw failure(
          `${log} is older than ${path}, and would undo its newest writes. It is left from an earlier copy: delete it`,
        );
      }
      return await work(backend);
    } finally {
      await backend.close();
    }
  } catch (error) {
    throw explainUnreadable(error, path, store);
  }
}

export async function writeAsDatabase(
  backend: Backend,
  database: string,
  progress?: Progress,
): Promise<void> {
  const sink = new FileSink(database);
  try {
    progress?.begin('converting', backend.size().bytes);
    let written = 0;
    for (const bytes of writeDatabase(new StoreContents(backend), sink)) {
      progress?.add(bytes - written);
      written = bytes;
      // A signal is handled only between iterations of the event loop.
      await nextTurn();
    }
  } finally {
    progress?.clear();
    sink.close();
  }
}
