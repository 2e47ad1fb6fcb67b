/**
 * Spreads the disk's work for a large copy. Left alone, the kernel writes all that has piled up at once, whenever anybody on the machine
 * syncs or it finds it due, and frees it at once. The syncs of the Raft log wait behind either: half a second for 300 MB.
 */
import { open } from 'node:fs/promises';
import { engineError } from './sqlite-errors.js';

/** A smaller one is most often gone before the kernel writes it, and holds nobody up for long if not. */
export const largeCopyBytesMin: number = 128 * 1024 * 1024;

const freedBytesPerStep = 8 * 1024 * 1024;

/** Has the disk take each part of a copy while the next one is made. */
export class Flusher {
  private readonly path: string;
  private running: Promise<void> = Promise.resolve();

  constructor(path: string) {
    this.path = path;
  }

  /** Waits for the part before, and begins with what was written since. Rejects if the part before has failed. */
  async next(): Promise<void> {
    await this.running;
    this.running = flush(this.path);
    // Whoever waits next hears of it.
    this.running.catch(() => undefined);
  }

  /** Resolves when nothing is under way; rejects if the last part has failed. */
  finish(): Promise<void> {
    return this.running;
  }
}

async function flush(path: string): Promise<void> {
  try {
    await using file = await open(path, 'r+');
    await file.datasync();
  } catch (error) {
    throw engineError(error, path, 'writing a copy');
  }
}

/** Frees a file from its end, between the syncs of others. Never rejects: its removal does the rest. */
export async function shrink(path: string): Promise<void> {
  try {
    await using file = await open(path, 'r+');
    const { size } = await file.stat();
    for (let left = size - freedBytesPerStep; left > 0; left -= freedBytesPerStep) {
      await file.truncate(left);
    }
  } catch {
    // The removal says what is wrong, if anything is.
  }
}
