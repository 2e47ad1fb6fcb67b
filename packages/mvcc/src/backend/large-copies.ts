/**
 * Spreads the disk's work for a large copy. A small one is gone before the kernel writes it. Of a large one it writes gigabytes at once, and
 * frees them at once, and the syncs of the Raft log wait most of a second behind either.
 */
import { open } from 'node:fs/promises';
import { engineError } from './sqlite-errors.js';

/** Linux begins to write when a tenth of the free memory is dirty. */
export const largeCopyBytesMin: number = 512 * 1024 * 1024;

const freedBytesPerStep = 8 * 1024 * 1024;

/** Has the disk take what was written so far. */
export async function flush(path: string): Promise<void> {
  try {
    await using file = await open(path, 'r+');
    await file.datasync();
  } catch (error) {
    throw engineError(error, path, 'writing a copy');
  }
}

/** Frees a file from its end, between the syncs of others. Never rejects: its removal does the rest. */
export async function shrink(path: string, bytes: number): Promise<void> {
  try {
    await using file = await open(path, 'r+');
    for (let left = bytes - freedBytesPerStep; left > 0; left -= freedBytesPerStep) {
      await file.truncate(left);
    }
  } catch {
    // The removal says what is wrong, if anything is.
  }
}
