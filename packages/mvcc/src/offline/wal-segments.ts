/** Lists, measures and copies the segment files of a WAL without parsing their records. */
import { closeSync, openSync, readdirSync, readFileSync, readSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { copy, exists, followLinks } from './files.js';

/** Returns the names of the WAL segments, oldest first. A missing directory has none. */
export function segmentNames(directory: string): readonly string[] {
  if (!exists(followLinks(directory))) return [];
  return readdirSync(directory)
    .filter((name) => name.endsWith('.wal'))
    .sort();
}

/** Copies all WAL segments into the existing folder `target`. */
export async function copyLog(directory: string, target: string): Promise<void> {
  for (const name of segmentNames(directory)) await copy(join(directory, name), join(target, name));
}

/** Returns a lower bound for the size of a copy of the WAL. The newest segment may be preallocated, and its copy has holes for the zeros. */
export function logBytes(directory: string): number {
  const paths = segmentNames(directory).map((name) => join(directory, name));
  const newest = paths.pop();
  if (newest === undefined) return 0;
  return paths.reduce((sum, path) => sum + statSync(path).size, writtenBytes(newest));
}

/** Counts the bytes before the first block of zeros. */
function writtenBytes(path: string): number {
  const zeros = Buffer.alloc(4096);
  const block = Buffer.alloc(zeros.length);
  const file = openSync(path, 'r');
  try {
    let bytes = 0;
    while (readSync(file, block) === block.length && !block.equals(zeros)) bytes += block.length;
    return bytes;
  } finally {
    closeSync(file);
  }
}

/** Whether the WAL in `directory` is a later state of the WAL in `earlier`. Both directories must have segments. */
export function continuesLog(directory: string, earlier: string): boolean {
  const names = segmentNames(directory);
  const last = segmentNames(earlier).at(-1) ?? '';
  if (!names.includes(last)) return names.every((name) => name > last);
  const before = readFileSync(join(earlier, last));
  const length = before.findLastIndex((byte) => byte !== 0) + 1;
  const now = readFileSync(join(directory, last));
  return now.subarray(0, length).equals(before.subarray(0, length));
}
