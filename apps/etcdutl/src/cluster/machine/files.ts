/** Reads and replaces the small files of an installation. Changes go through `@kv/mvcc/offline`, where tests can interrupt them. */
import * as fs from 'node:fs';
import { dirname, join } from 'node:path';
import { systemClock } from '@kv/base';
import { systemCode } from '@kv/base/files';
import { MvccError } from '@kv/mvcc';
import { LockFile } from '@kv/mvcc/internal';
import { exists, remove, rename, sync } from '@kv/mvcc/offline';

export interface NewFile {
  readonly path: string;
  readonly content: string | Uint8Array;
  readonly mode: number;
  readonly gid?: number | undefined;
}

function unlessMissing<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch (error) {
    if (systemCode(error) === 'ENOENT' || systemCode(error) === 'ENOTDIR') return undefined;
    throw error;
  }
}

export const readIfPresent = (path: string): Buffer | undefined =>
  unlessMissing(() => fs.readFileSync(path));

export const namesIn = (folder: string): string[] =>
  unlessMissing(() => fs.readdirSync(folder)) ?? [];

export const isCurrent = ({ path, content }: Pick<NewFile, 'path' | 'content'>): boolean =>
  readIfPresent(path)?.equals(Buffer.from(content)) === true;

export function makeFolder(path: string, mode: number): void {
  if (fs.existsSync(path)) return;
  makeFolder(dirname(path), 0o755);
  fs.mkdirSync(path, { mode, recursive: true });
  // The caller's umask must not lock the member out.
  fs.chmodSync(path, mode);
  sync(dirname(path));
}

export function setAccess(path: string, mode: number, gid: number | undefined): void {
  if (gid !== undefined) fs.chownSync(path, 0, gid);
  fs.chmodSync(path, mode);
}

const stagedPath = (path: string): string => `${path}.installing`;

/** Replaces the files durably. All are written before any is renamed, so that a full disk cannot separate a certificate from its key. */
export function replaceFiles(files: readonly NewFile[]): void {
  const changed = files.filter((file) => !isCurrent(file));
  for (const { path, content, mode, gid } of changed) {
    makeFolder(dirname(path), 0o755);
    remove(stagedPath(path));
    fs.writeFileSync(stagedPath(path), content, { mode: 0o600, flag: 'wx' });
    setAccess(stagedPath(path), mode, gid);
    sync(stagedPath(path));
  }
  for (const { path } of changed) rename(stagedPath(path), path);
  for (const { path, mode, gid } of files) setAccess(path, mode, gid);
  for (const folder of new Set(files.map(({ path }) => dirname(path)))) sync(folder);
}

/** Like `replaceFiles`, for one file that is too large for the memory. */
export function copyFile(source: string, { path, mode, gid }: Omit<NewFile, 'content'>): void {
  remove(stagedPath(path));
  fs.copyFileSync(source, stagedPath(path), fs.constants.COPYFILE_FICLONE);
  setAccess(stagedPath(path), mode, gid);
  sync(stagedPath(path));
  rename(stagedPath(path), path);
  sync(dirname(path));
}

/** Gives a folder and all below it to the member's user. Links inside it are not followed. */
export function giveTree(folder: string, uid: number, gid: number): void {
  for (const entry of fs.readdirSync(folder, { withFileTypes: true })) {
    const path = join(folder, entry.name);
    if (entry.isDirectory()) giveTree(path, uid, gid);
    else fs.lchownSync(path, uid, gid);
  }
  fs.chownSync(folder, uid, gid);
}

/** Deletes the files durably, together with what an interrupted `replaceFiles` has left of them. */
export function deleteFiles(paths: readonly string[]): void {
  for (const path of [...paths, ...paths.map(stagedPath)].filter(exists)) {
    remove(path);
    sync(dirname(path));
  }
}

export const SET_ASIDE = 'set-aside-';

/** Returns an unused path that consists of `prefix`, `set-aside-` and the time. */
export function asidePath(prefix: string): string {
  const time = new Date(systemClock.wallMs()).toISOString().replace(/[-:]|\.\d+/g, '');
  const first = `${prefix}${SET_ASIDE}${time}`;
  let path = first;
  for (let count = 2; exists(path); count++) path = `${first}-${count}`;
  return path;
}

/** Returns undefined if the file is locked already. The lock ends with the process at the latest. */
export function tryLock(path: string): Disposable | undefined {
  try {
    const lock = LockFile.acquire(path);
    return {
      [Symbol.dispose]: () => {
        lock.release();
      },
    };
  } catch (error) {
    if (error instanceof MvccError && error.code === 'in-use') return undefined;
    throw error;
  }
}

export function isLocked(path: string): boolean {
  if (!exists(path)) return false;
  using lock = tryLock(path);
  return lock === undefined;
}
