/**
 * Syncs and deletes a large snapshot file in small steps. Otherwise the kernel writes all its dirty pages at once, when
 * any process syncs or writeback is due, and frees all its blocks at once. Either delays the syncs of the Raft log: by
 * half a second for 300 MB.
 */
import { open } from 'node:fs/promises';
import { engineError } from './sqlite-errors.js';

/**
 * Smaller snapshots are not synced in steps. They are usually deleted before the kernel writes them, and otherwise
 * cause only a short delay.
 */
export const LARGE_COPY_BYTES_MIN: number = 128 * 1024 * 1024;

const FREED_BYTES_PER_STEP = 8 * 1024 * 1024;

/** Syncs each part of a snapshot file while the next part is being written. */
export class Flusher {
  readonly #path: string;
  #running: Promise<void> = Promise.resolve();

  constructor(path: string) {
    this.#path = path;
  }

  /**
   * Waits for the previous sync, then starts syncing what was written since. Rejects if the previous sync has failed.
   */
  async next(): Promise<void> {
    await this.#running;
    this.#running = flush(this.#path, 'writing a copy');
    // Avoid an unhandled rejection. The next call of `next` or `finish` reports the error.
    this.#running.catch(() => undefined);
  }

  /** Resolves when the last sync has finished, and rejects if it has failed. */
  finish(): Promise<void> {
    return this.#running;
  }
}

/** Syncs the data of a file that something else writes. An error names `operation`. */
export async function flush(path: string, operation: string): Promise<void> {
  try {
    await using file = await open(path, 'r+');
    await file.datasync();
  } catch (error) {
    throw engineError(error, path, operation);
  }
}

/**
 * Truncates a file in steps, so that syncs of other files can run in between. Never rejects, because the caller deletes
 * the file afterwards.
 */
export async function shrink(path: string): Promise<void> {
  try {
    await using file = await open(path, 'r+');
    const { size } = await file.stat();
    for (let left = size - FREED_BYTES_PER_STEP; left > 0; left -= FREED_BYTES_PER_STEP) {
      await file.truncate(left);
    }
  } catch {
    // If the problem persists, deleting the file will report it.
  }
}
