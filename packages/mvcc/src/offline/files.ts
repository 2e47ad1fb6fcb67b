/**
 * The file-system calls of the offline operations. Each call that changes something first notifies the step hook
 * (`steps.ts`), through which tests inject faults.
 */
import * as fs from 'node:fs';
import { basename, dirname, isAbsolute, join, relative, resolve, sep } from 'node:path';
import { setModeIfPossible, syncDirectoryNow, syncFileNow, systemCode } from '@kv/base/files';
import { system } from '@kv/base/system';
import { announce } from './steps.js';

const FILE_MODE = 0o600;
const DIRECTORY_MODE = 0o700;
const COPY_BYTES = 1024 * 1024;

/**
 * Whether the path exists, without following a final symbolic link. Unlike `existsSync`, this throws on an I/O error,
 * which must not be mistaken for a missing file.
 */
export function exists(path: string): boolean {
  try {
    fs.lstatSync(path);
    return true;
  } catch (error) {
    if (systemCode(error) === 'ENOENT' || systemCode(error) === 'ENOTDIR') return false;
    throw error;
  }
}

/**
 * Returns the absolute path with all symbolic links resolved. Neither the path nor the target of a link has to exist.
 */
export function followLinks(path: string): string {
  const absolute = resolve(path);
  try {
    return fs.realpathSync.native(absolute);
  } catch (error) {
    if (systemCode(error) !== 'ENOENT' && systemCode(error) !== 'ENOTDIR') throw error;
  }
  const parent = followLinks(dirname(absolute));
  const entry = join(parent, basename(absolute));
  if (!exists(entry) || !fs.lstatSync(entry).isSymbolicLink()) return entry;
  return followLinks(resolve(parent, fs.readlinkSync(entry)));
}

/** Whether `path` is `folder` or lies below it. */
export function isInside(folder: string, path: string): boolean {
  const way = relative(folder, path);
  return way !== '..' && !way.startsWith(`..${sep}`) && !isAbsolute(way);
}

/**
 * Returns the size of a file, or the total size of all files below a folder. Links are followed, and a missing path has
 * the size 0.
 */
export function sizeOf(path: string): number {
  const found = fs.statSync(path, { throwIfNoEntry: false });
  if (found === undefined) return 0;
  if (!found.isDirectory()) return found.size;
  return fs.readdirSync(path).reduce((sum, name) => sum + sizeOf(join(path, name)), 0);
}

export function makeDirectory(path: string): void {
  announce({ call: 'mkdir', path });
  fs.mkdirSync(path, { mode: DIRECTORY_MODE });
}

export function writeFile(path: string, text: string): void {
  announce({ call: 'write', path });
  fs.writeFileSync(path, text, { mode: FILE_MODE });
}

/** Copies a file, or a folder recursively. Links are followed, so the copy shares nothing with the original. */
export async function copy(path: string, to: string): Promise<void> {
  if (fs.statSync(path).isDirectory()) {
    makeDirectory(to);
    for (const name of fs.readdirSync(path)) await copy(join(path, name), join(to, name));
    return;
  }
  announce({ call: 'copy', path, to });
  await copyFile(path, to);
}

/**
 * Copies a file as a sparse file, skipping chunks of zeros. etcd preallocates the newest WAL segment to 64 MB, of which
 * little may be in use.
 */
async function copyFile(path: string, to: string): Promise<void> {
  await using source = await fs.promises.open(path, 'r');
  await using target = await fs.promises.open(to, 'wx', FILE_MODE);
  const [chunk, zeros] = [Buffer.allocUnsafe(COPY_BYTES), Buffer.alloc(COPY_BYTES)];
  let at = 0;
  for (;;) {
    const { bytesRead } = await source.read(chunk, 0, COPY_BYTES, at);
    if (bytesRead === 0) break;
    const isHole = chunk.compare(zeros, 0, bytesRead, 0, bytesRead) === 0;
    for (let done = 0; !isHole && done < bytesRead;) {
      done += (await target.write(chunk, done, bytesRead - done, at + done)).bytesWritten;
    }
    at += bytesRead;
  }
  await target.truncate(at);
}

export function rename(path: string, to: string): void {
  announce({ call: 'rename', path, to });
  fs.renameSync(path, to);
}

/** Removes a file, a link or a whole folder, if it exists. */
export function remove(path: string): void {
  if (!exists(path)) return;
  announce({ call: 'remove', path });
  // Retry, because after a signal a worker thread may still be creating files in the folder.
  fs.rmSync(path, { recursive: true, force: true, maxRetries: 3, retryDelay: 10 });
}

/** Removes a folder only if it is empty, so that files which another process has put there are kept. */
export function removeIfEmpty(path: string): void {
  announce({ call: 'remove', path });
  try {
    fs.rmdirSync(path);
  } catch (error) {
    if (systemCode(error) !== 'ENOTEMPTY' && systemCode(error) !== 'ENOENT') throw error;
  }
}

/** Calls `fsync` on a file to make its contents durable, or on a folder to make its directory entries durable. */
export function sync(path: string): void {
  announce({ call: 'sync', path });
  if (fs.statSync(path).isDirectory()) syncDirectoryNow(path);
  else syncFileNow(path);
}

export interface Owner {
  readonly uid: number;
  readonly gid: number;
}

/**
 * Makes a tree of files accessible to its owner only, and syncs all of it, whichever library wrote the files and
 * whatever the umask is. A volume with fixed modes keeps them. If `owner` is given, the tree is also handed to that user.
 */
export function seal(path: string, owner?: Owner): void {
  const found = fs.lstatSync(path);
  if (owner !== undefined && (found.uid !== owner.uid || found.gid !== owner.gid))
    fs.lchownSync(path, owner.uid, owner.gid);
  if (found.isSymbolicLink()) return;
  const mode = found.isDirectory() ? DIRECTORY_MODE : FILE_MODE;
  if (system.hasFileModes && (found.mode & 0o777) !== mode) setModeIfPossible(path, mode);
  if (found.isDirectory()) for (const name of fs.readdirSync(path)) seal(join(path, name), owner);
  sync(path);
}
