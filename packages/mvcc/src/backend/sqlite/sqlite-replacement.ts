/**
 * Replaces one database file by another, so that a crash at any point leaves either the old database or the new one.
 *
 * 1. Sync the new file, rename it to `db.next`, and sync the directory. This is the commit point: the next open does the rest.
 * 2. Delete `db-wal` and `db-shm`, which belong to the old database.
 * 3. Rename `db.next` to `db`.
 *
 * Without the intermediate name there is no safe order. Deleting the old WAL first and then crashing would leave the old database
 * without its newest pages. Renaming first and then crashing would leave the new database with the WAL of the old one.
 */
import { existsSync, renameSync, rmSync } from 'node:fs';
import { open as openFile, rename } from 'node:fs/promises';
import type { FileHandle } from 'node:fs/promises';
import { dirname } from 'node:path';
import { syncDirectory } from '@kv/base/files';
import { system } from '@kv/base/system';

const stagedName = (path: string): string => `${path}.next`;

/**
 * Durably commits to replacing the database at `path` by the file `by`. `completeReplacement` or the next open does the
 * rest.
 */
export async function stageReplacement(path: string, by: string): Promise<void> {
  const file = await openFile(by, 'r+');
  try {
    await file.sync();
  } finally {
    await file.close();
  }
  await rename(by, stagedName(path));
  await syncDirectory(dirname(path));
}

/**
 * Opens the database file so that its blocks stay allocated after it is replaced. Dropping the last reference to a file
 * frees its blocks, which takes most of a second per gigabyte. With this handle, that happens when the handle is closed
 * in the thread pool, and not in the rename on the main thread.
 *
 * Close the handle only after SQLite has closed the database, because closing it drops SQLite's locks. Returns
 * undefined if the file cannot be opened, and on Windows, which cannot replace an open file.
 */
export async function holdFile(path: string): Promise<FileHandle | undefined> {
  if (system.pinsOpenFiles) return undefined;
  return openFile(path, 'r').catch(() => undefined);
}

/**
 * Returns the file that opening the database at `path` will use: the staged replacement if there is one, and otherwise
 * `path`.
 */
export function effectiveFile(path: string): string {
  return existsSync(stagedName(path)) ? stagedName(path) : path;
}

/** Renames a staged replacement into place, if there is one. The database at `path` must be closed. */
export function completeReplacement(path: string): void {
  if (!existsSync(stagedName(path))) return;
  for (const part of ['-wal', '-shm']) rmSync(path + part, { force: true });
  renameSync(stagedName(path), path);
}
