/**
 * The rules about file systems that every package which writes files must follow alike: how free space is computed, how a file or a directory
 * is synced on each system, which failures of a sync can be ignored, and when a temporary file may be renamed.
 */
import {
  chmodSync,
  closeSync,
  existsSync,
  fstatSync,
  fsyncSync,
  lstatSync,
  mkdirSync,
  openSync,
  readFileSync,
  renameSync,
  rmSync,
  unlinkSync,
  writeFileSync,
} from 'node:fs';
import type { BigIntStats, PathLike } from 'node:fs';
import { open, rename, rm, unlink, writeFile } from 'node:fs/promises';
import { dirname, resolve } from 'node:path';

/** The fields of `statfs` that give the free space. Older versions of Node lack `frsize`. */
export interface FileSystemStats {
  readonly blocks: number;
  readonly bavail: number;
  readonly bsize: number;
  readonly frsize?: number;
}

/**
 * Returns how many bytes an unprivileged process can still write, or Infinity for a file system without a fixed size.
 *
 * Blocks are counted in units of `frsize`. `bsize` is only the preferred size of a transfer, which on virtiofs is 256 times as large.
 */
export function availableBytes({ blocks, bavail, bsize, frsize = 0 }: FileSystemStats): number {
  return blocks === 0 ? Infinity : bavail * (frsize > 0 ? frsize : bsize);
}

/** Returns the `code` of a failed system call, such as `ENOENT`, or undefined if the error has none. */
export function systemCode(error: unknown): string | undefined {
  if (typeof error !== 'object' || error === null || !('code' in error)) return undefined;
  return typeof error.code === 'string' ? error.code : undefined;
}

/** The ways in which SMB, FAT and FUSE file systems refuse to change a mode. */
const FIXED_MODE: ReadonlySet<unknown> = new Set([
  'EPERM',
  'EACCES',
  'EINVAL',
  'ENOTSUP',
  'ENOSYS',
]);

/** Sets the mode of a file that this user has made, unless its volume has fixed modes. The caller should then warn if others can read it. */
export function setModeIfPossible(path: string, mode: number): void {
  try {
    chmodSync(path, mode);
  } catch (error) {
    if (!FIXED_MODE.has(systemCode(error))) throw error;
  }
}

/** Syncs a file that is not open. It opens the file for writing, because Windows flushes no other handle. No failure is ignored. */
export function syncFileNow(path: string): void {
  const descriptor = openSync(path, 'r+');
  try {
    fsyncSync(descriptor);
  } finally {
    closeSync(descriptor);
  }
}

/** Windows reports EPERM or EISDIR, and some network and FUSE file systems report EINVAL or ENOTSUP. */
const UNSUPPORTED: ReadonlySet<unknown> = new Set(['EPERM', 'EISDIR', 'EINVAL', 'ENOTSUP']);

/** Whether the error means that this system cannot sync directories at all. After any other, such as EIO, a new name may be lost. */
export function cannotSyncDirectories(error: unknown): boolean {
  return UNSUPPORTED.has(systemCode(error));
}

/** Syncs a directory, so that the names that were created, changed or removed in it survive a power loss. It blocks the calling thread. */
export function syncDirectoryNow(path: PathLike): void {
  let descriptor;
  try {
    descriptor = openSync(path, 'r');
    fsyncSync(descriptor);
  } catch (error) {
    if (!cannotSyncDirectories(error)) throw error;
  } finally {
    if (descriptor !== undefined) closeSync(descriptor);
  }
}

/** Like {@link syncDirectoryNow}, without blocking the calling thread. */
export async function syncDirectory(path: string): Promise<void> {
  let directory;
  try {
    directory = await open(path, 'r');
    await directory.sync();
  } catch (error) {
    if (!cannotSyncDirectories(error)) throw error;
  } finally {
    await directory?.close();
  }
}

/**
 * Creates the missing directories of a path durably and for their owner only, and returns whether there were any. Node's recursive `mkdir` is not used,
 * because it never returns if a parent exists but cannot hold directories, as with `/proc/x`.
 */
export function makeDirectories(path: string): boolean {
  const missing: string[] = [];
  for (let at = resolve(path); !existsSync(at); at = dirname(at)) missing.unshift(at);
  for (const directory of missing) {
    try {
      mkdirSync(directory, { mode: 0o700 });
    } catch (error) {
      // Another process that starts at the same time may have been quicker.
      if (systemCode(error) !== 'EEXIST' || !existsSync(directory)) throw error;
    }
    syncDirectoryNow(dirname(directory));
  }
  return missing.length > 0;
}

/** Writes a small file, and syncs its contents and its name. A crash before it returns can leave the file incomplete. */
export function writeDurablyNow(path: string, text: string, mode: number = 0o600): void {
  writeFileSync(path, text, { mode, flush: true });
  syncDirectoryNow(dirname(path));
}

/**
 * Creates or replaces a file for its owner only. After a crash at any point, the file has either its old or its new contents, and after the
 * return it has the new ones. `content` is the text, or a function that creates and syncs the temporary file, which is `draft`.
 */
export function replaceFileNow(
  path: string,
  content: string | ((draft: string) => void),
  draft: string = `${path}.tmp`,
): void {
  // A file that an interrupted run has left would keep its mode.
  rmSync(draft, { force: true });
  if (typeof content === 'string') writeFileSync(draft, content, { mode: 0o600, flush: true });
  else content(draft);
  renameSync(draft, path);
  syncDirectoryNow(dirname(path));
}

/** Like {@link replaceFileNow}, without blocking the calling thread. */
export async function replaceFile(
  path: string,
  content: string | ((draft: string) => Promise<void>),
  draft: string = `${path}.tmp`,
): Promise<void> {
  await rm(draft, { force: true });
  if (typeof content === 'string') await writeFile(draft, content, { mode: 0o600, flush: true });
  else await content(draft);
  await rename(draft, path);
  await syncDirectory(dirname(path));
}

/** libuv's UV_FS_O_EXLOCK on Windows, which Node passes on but does not export. It opens a file without sharing it. */
const UNSHARED = 0x1000_0000;

/** Whether any process has the file open. Call it only where `system.pinsOpenFiles` holds, because other systems cannot tell. */
export function isOpenAnywhere(path: string): boolean {
  try {
    closeSync(openSync(path, UNSHARED));
    return false;
  } catch (error) {
    if (systemCode(error) === 'EBUSY') return true;
    throw error;
  }
}

/**
 * Tells whether a temporary file still has its well-known name. A second run of a command takes that file for a leftover and replaces it, and
 * the first run must then neither rename nor delete the file of the second.
 */
export class OwnFile {
  readonly #descriptor: number;
  #final: BigIntStats | undefined;

  constructor(descriptor: number) {
    this.#descriptor = descriptor;
  }

  /** Call this after the last write, before the descriptor is closed. */
  finish(): void {
    this.#final = fstatSync(this.#descriptor, { bigint: true });
  }

  /** The size is compared too, because the inode number of a closed and deleted file can be used again. */
  #isAt(path: PathLike): boolean {
    const own = this.#final ?? fstatSync(this.#descriptor, { bigint: true });
    const found = lstatSync(path, { bigint: true, throwIfNoEntry: false });
    return found?.ino === own.ino && found.size === own.size;
  }

  /** Deletes the file if it still has this name. Freeing a large file can take seconds, so this does not block. */
  async remove(path: PathLike): Promise<void> {
    try {
      if (this.#isAt(path)) await unlink(path);
    } catch {
      // As in `removeNow`.
    }
  }

  /** Like `remove`, for a process that is about to exit. */
  removeNow(path: PathLike): void {
    try {
      if (this.#isAt(path)) unlinkSync(path);
    } catch {
      // The caller has an error of its own to report, and the next run replaces the file.
    }
  }

  /** Renames the finished file. Returns false if another file has taken its name. */
  async rename(from: PathLike, to: PathLike): Promise<boolean> {
    if (!this.#isAt(from)) return false;
    await rename(from, to);
    // No system call both checks and renames, so this checks again. On some file systems, a rename changes the inode number.
    const found = lstatSync(to, { bigint: true, throwIfNoEntry: false });
    return found === undefined || found.size === this.#final?.size;
  }
}

/** Returns the soft limit with this name in /proc/self/limits: `Infinity` if there is no limit, and undefined if the system does not say. */
export function processLimit(name: 'Max open files' | 'Max address space'): number | undefined {
  let limits: string;
  try {
    limits = readFileSync('/proc/self/limits', 'utf8');
  } catch {
    return undefined;
  }
  const text = new RegExp(`^${name}\\s+(\\S+)`, 'm').exec(limits)?.[1];
  return text === 'unlimited' ? Infinity : text === undefined ? undefined : Number(text);
}
