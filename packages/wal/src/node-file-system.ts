/** The FileSystem port over node:fs: small writes into the page cache on the calling thread, large ones and flushes in libuv's pool. */
import * as fs from 'node:fs';
import { dirname, resolve } from 'node:path';
import { promisify } from 'node:util';
import {
  availableBytes,
  cannotSyncDirectories,
  syncDirectoryNow,
  systemCode,
} from '@kv/base/files';
import type { FileHandle, FileSystem, OpenMode } from './file-system.js';
import { lockWriter } from './writer-lock.js';

const FILE_MODE = 0o600;
const DIRECTORY_MODE = 0o700;

const FLAGS: Readonly<Record<OpenMode, string>> = { read: 'r', update: 'r+', create: 'w+' };

const writeInPool = promisify(fs.write);

class NodeFile implements FileHandle {
  readonly path: string;
  readonly #descriptor: number;
  /** The path is absolute, so that a change of the working directory does not look like a deletion. */
  readonly #place: { readonly path: string; readonly inode: number } | undefined;

  constructor(path: string, mode: OpenMode) {
    this.path = path;
    if (mode === 'update') this.#place = { path: resolve(path), inode: fs.statSync(path).ino };
    this.#descriptor = fs.openSync(path, FLAGS[mode], FILE_MODE);
  }

  isInPlace(): boolean {
    if (this.#place === undefined) return true;
    try {
      return fs.statSync(this.#place.path).ino === this.#place.inode;
    } catch (error) {
      // A file that cannot be examined, for example after a change of permissions, may well be there.
      return systemCode(error) !== 'ENOENT' && systemCode(error) !== 'ENOTDIR';
    }
  }

  size(): number {
    return fs.fstatSync(this.#descriptor).size;
  }

  read(target: Uint8Array, position: number): number {
    return fs.readSync(this.#descriptor, target, 0, target.length, position);
  }

  write(source: Uint8Array, position: number): number {
    return fs.writeSync(this.#descriptor, source, 0, source.length, position);
  }

  async writeLarge(source: Uint8Array, position: number): Promise<number> {
    return (await writeInPool(this.#descriptor, source, 0, source.length, position)).bytesWritten;
  }

  truncate(size: number): void {
    fs.ftruncateSync(this.#descriptor, size);
  }

  sync(): Promise<void> {
    return settled((done) => {
      fs.fdatasync(this.#descriptor, done);
    });
  }

  syncNow(): void {
    fs.fdatasyncSync(this.#descriptor);
  }

  close(): void {
    fs.closeSync(this.#descriptor);
  }
}

/** The disk of this machine. Stateless, so one instance serves all. */
export const nodeFileSystem: FileSystem = {
  makeDirectory(path) {
    // Node's own way never ends where a directory exists and takes none (`/proc/x`).
    const missing: string[] = [];
    for (let at = resolve(path); !fs.existsSync(at); at = dirname(at)) missing.push(at);
    for (const directory of missing.toReversed()) fs.mkdirSync(directory, { mode: DIRECTORY_MODE });
    for (const directory of missing) syncDirectoryNow(dirname(directory));
  },

  list(path) {
    return fs.readdirSync(path);
  },

  open(path, mode) {
    return new NodeFile(path, mode);
  },

  rename(from, to) {
    fs.renameSync(from, to);
  },

  remove(path) {
    fs.unlinkSync(path);
  },

  removeLarge(path) {
    return fs.promises.unlink(path);
  },

  freeBytes(directory) {
    return availableBytes(fs.statfsSync(directory));
  },

  lock: lockWriter,

  async syncDirectory(path) {
    const descriptor = fs.openSync(path, 'r');
    try {
      await settled((done) => {
        fs.fsync(descriptor, done);
      });
    } catch (error) {
      if (!cannotSyncDirectories(error)) throw error;
    } finally {
      fs.closeSync(descriptor);
    }
  },
};

function settled(start: (done: (error: Error | null) => void) => void): Promise<void> {
  return new Promise((resolve, reject) => {
    start((error) => {
      if (error === null) resolve();
      else reject(error);
    });
  });
}
