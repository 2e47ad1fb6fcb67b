/** A private, locked folder on the target's file system, in which an operation builds its result. */
import { readdirSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { system } from '@kv/base/system';
import { LockFile } from '../backend/sqlite/lock-file.js';
import { MvccError } from '../errors.js';
import { exists, makeDirectory, remove, removeIfEmpty, sync } from './files.js';

const LOCK_NAME = 'lock';

export class StagingFolder {
  readonly path: string;
  /** The folders that `open` has created, outermost first. */
  readonly #created: string[] = [];
  #lock: LockFile | undefined;
  #isReleased = false;

  constructor(path: string) {
    this.path = path;
  }

  /** Creates the folder and its parents if necessary, and locks it. Throws MvccError `in-use` while another process works in it. */
  open(): void {
    if (this.#lock !== undefined) return;
    const missing: string[] = [];
    for (let at = this.path; !exists(at); at = dirname(at)) missing.unshift(at);
    for (const folder of missing) {
      makeDirectory(folder);
      this.#created.push(folder);
      sync(dirname(folder));
    }
    try {
      this.#lock = LockFile.acquire(join(this.path, LOCK_NAME));
    } catch (error) {
      if (!(error instanceof MvccError) || error.code !== 'in-use') throw error;
      this.#created.length = 0;
      throw new MvccError('in-use', `another command is working in ${this.path}: wait for it`);
    }
  }

  /** Removes everything in the folder except the lock file and the entry named `kept`. */
  clear(kept?: string): void {
    for (const name of readdirSync(this.path)) {
      if (name !== LOCK_NAME && name !== kept) remove(join(this.path, name));
    }
  }

  /** Removes the folder. The parent folders that `open` created are removed too, if they are empty. */
  remove(): void {
    if (this.#lock === undefined && this.#created.length === 0) return;
    if (system.pinsOpenFiles) this.#removeAroundLock();
    else remove(this.path);
    for (const folder of this.#created.toReversed()) removeIfEmpty(folder);
    if (exists(dirname(this.path))) sync(dirname(this.path));
  }

  /**
   * The lock file can be deleted only after the lock is released. Another command may take the folder at that moment, so nothing else is
   * deleted from then on. That command's lock is safe, because it keeps the file open.
   */
  #removeAroundLock(): void {
    if (!this.#isReleased && exists(this.path)) this.clear();
    this.unlock();
    remove(join(this.path, LOCK_NAME));
    removeIfEmpty(this.path);
  }

  /** Releases the lock on the folder. Idempotent. */
  unlock(): void {
    this.#isReleased = true;
    this.#lock?.release();
  }
}
