/** Reads a directory of any size without holding all of its names as strings. */
import type { Dirent } from 'node:fs';
import { opendir } from 'node:fs/promises';
import { deflateRawSync, inflateRawSync } from 'node:zlib';
import { inTurn } from './one-at-a-time.js';

const BATCH_ENTRIES = 512;
const RUN_NAMES = 16_384;
const BLOCK_NAMES = 256;

/** The suffix of a file that is no part of the backup. A file that is being written has it, and gets its final name by a rename. */
export const UNFINISHED = '.tmp';

/** Ignores `ENOENT` and rethrows any other error. Another member may remove a file at any time. */
export function unlessMissing(error: unknown): undefined {
  if (error instanceof Error && 'code' in error && error.code === 'ENOENT') return undefined;
  throw error;
}

/** Yields the entries of a directory in batches, in no order. */
export async function* entriesIn(path: string): AsyncGenerator<readonly Dirent[]> {
  const directory = await inTurn(() => opendir(path, { bufferSize: BATCH_ENTRIES }));
  const readBatch = async (): Promise<readonly Dirent[]> => {
    const batch: Dirent[] = [];
    while (batch.length < BATCH_ENTRIES) {
      const entry = await directory.read();
      if (entry === null) break;
      batch.push(entry);
    }
    return batch;
  };
  try {
    for (let isFull = true; isFull;) {
      const batch = await inTurn(readBatch);
      isFull = batch.length === BATCH_ENTRIES;
      yield batch;
    }
  } finally {
    await inTurn(() => directory.close());
  }
}

/** Yields the names of the complete files in a directory, in no order. A missing directory has none. */
export async function* fileNamesIn(path: string): AsyncGenerator<readonly string[]> {
  try {
    for await (const entries of entriesIn(path)) {
      yield entries
        .filter((entry) => entry.isFile() && !entry.name.endsWith(UNFINISHED))
        .map(({ name }) => name);
    }
  } catch (error) {
    unlessMissing(error);
  }
}

/**
 * Sorts file names by merging compressed runs. As strings, the names of a year would take 130 MiB, or three times that if the backup is
 * encrypted, and they count towards the memory limit of the member's cgroup.
 */
export class NameSorter {
  readonly #blocks: { readonly first: string; readonly packed: Uint8Array }[] = [];
  #run: string[] = [];

  add(name: string): void {
    if (this.#run.push(name) < RUN_NAMES) return;
    this.#run.sort();
    for (let at = 0; at < RUN_NAMES; at += BLOCK_NAMES) {
      const packed = deflateRawSync(this.#run.slice(at, at + BLOCK_NAMES).join('/'), { level: 1 });
      // The copy frees zlib's larger buffer.
      this.#blocks.push({ first: this.#run[at] ?? '', packed: new Uint8Array(packed) });
    }
    this.#run = [];
  }

  /** Yields all names in order, in batches. It can be called only once. */
  *sorted(): Generator<readonly string[]> {
    const blocks = this.#blocks.sort((a, b) => (a.first < b.first ? -1 : 1));
    const names = this.#run;
    do {
      for (const { packed } of blocks.splice(0, RUN_NAMES / BLOCK_NAMES)) {
        names.push(...inflateRawSync(packed).toString().split('/'));
      }
      // No remaining block has a name before the first name of the next one.
      const bound = blocks[0]?.first;
      const last = names.sort().findLastIndex((name) => bound === undefined || name < bound);
      yield names.splice(0, last + 1);
    } while (blocks.length > 0);
  }
}
