/**
 * The store of a member, on any engine. `db` in the data directory is either an SQLite file, or a folder that names
 * another engine. A conversion to another engine builds a copy, which then replaces the store:
 *
 * ```
 *   db.converting    the staging folder, which holds the copy until it is durable and was compared
 *   db.next          the committed copy; the next process that opens the store completes the move
 *   db
 * ```
 *
 * Older releases know the name `db.next`, and refuse to start if it is not an SQLite file.
 */
import { rmSync, statSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { shellWord } from '@kv/base/shell';
import { SqliteBackend, type Backend } from '@kv/mvcc';
import { LockFile } from '@kv/mvcc/internal';
import { exists, followLinks, remove, rename, sync } from '@kv/mvcc/offline';
import {
  isEngineName,
  loadEngine,
  StorageEngineError,
  type EngineName,
  type LoadEngine,
} from './engines.js';
import { engineAt, openEngineBackend } from './open-backend.js';

export interface OpenStoreOptions {
  /** Default: the engine that the store already uses, or SQLite for a new store. */
  readonly engine?: EngineName | undefined;
  /** As in `SqliteBackendOptions`. */
  readonly locked?: boolean;
  /** As in `SqliteBackendOptions`. */
  readonly expectsCompression?: boolean;
  readonly load?: LoadEngine;
}

/**
 * Opens or creates the store at `path`, which is `member/snap/db` in a data directory.
 *
 * @throws `StorageEngineError` with `otherEngine` or `notInstalled`, or `MvccError` as `SqliteBackend.open` does.
 */
export async function openStore(path: string, options: OpenStoreOptions = {}): Promise<Backend> {
  const { locked = true, expectsCompression = false, load = loadEngine } = options;
  if (locked) finishConversion(path);
  const found = findEngine(path);
  const engine = options.engine ?? found ?? 'sqlite';
  if (found !== undefined && found !== engine) {
    const dataDir = dirname(dirname(dirname(resolve(path))));
    throw new StorageEngineError(
      'otherEngine',
      `${path} is on ${found}, not on ${engine}. To change that, stop the member and run ` +
        `"kvutl convert --storage-engine=${engine} --data-dir=${shellWord(dataDir)}"`,
    );
  }
  const backend =
    engine === 'sqlite'
      ? await SqliteBackend.open(path, { locked, expectsCompression })
      : await openEngineBackend(path, engine, await load(engine), { locked });
  // The lock is held, so any copy is left over from an interrupted conversion.
  if (locked) removeCopies(path);
  return backend;
}

/** Where a conversion of the store at `path` builds its copy: beside the store itself, if `path` is a symbolic link. */
export const stagingFolderOf = (path: string): string => `${followLinks(path)}.converting`;

/** A data directory may still hold staged files under these names instead of a folder. */
function removeCopies(path: string): void {
  for (const copy of [stagingFolderOf(path), `${path}.converting.file`]) {
    for (const part of ['', '-wal', '-shm']) rmSync(copy + part, { recursive: true, force: true });
  }
}

/** Returns undefined where no store is. It throws if the disk fails, because that must not be mistaken for a missing store. */
export function findEngine(path: string): EngineName | undefined {
  const stats = statSync(path, { throwIfNoEntry: false });
  if (stats === undefined) return undefined;
  if (stats.isFile()) return 'sqlite';
  const name = engineAt(path);
  return name !== undefined && isEngineName(name) ? name : undefined;
}

/** Locks the store at `path` against other processes before this thread opens it. See `LockFile.reserve`. */
export function reserveStore(path: string): { release(): void } {
  return LockFile.reserve(`${path}.lock`);
}

/** Finishes a conversion that was interrupted after its commit point. */
function finishConversion(path: string): void {
  const real = followLinks(path);
  if (!isConverted(real)) return;
  const lock = LockFile.acquire(`${path}.lock`);
  try {
    if (isConverted(real)) completeConversion(real);
  } finally {
    lock.release();
  }
}

/** If both are files, `db.next` is a replacement that the SQLite backend completes itself. */
function isConverted(path: string): boolean {
  const next = `${path}.next`;
  if (!exists(next)) return false;
  return statSync(next).isDirectory() || !exists(path) || statSync(path).isDirectory();
}

/** Replaces the closed, locked store at `path`, which is not a symbolic link, with `path.next`. */
export function completeConversion(path: string): void {
  // The run that renamed the copy may have been killed before it synced, and the old store must not go before the new name is durable.
  sync(dirname(path));
  for (const part of ['-wal', '-shm', '']) remove(path + part);
  rename(`${path}.next`, path);
  sync(dirname(path));
}
