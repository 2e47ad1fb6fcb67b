/** Lists, measures and copies the segment files of a WAL without parsing their records. */
import { readdirSync, readFileSync, statSync } from 'node:fs';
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

/** Returns a lower bound for the size of a copy of the WAL. The newest segment is left out, because it is preallocated however little it holds. */
export const logBytes = (directory: string): number =>
  segmentNames(directory)
    .slice(0, -1)
    .reduce((sum, name) => sum + statSync(join(directory, name)).size, 0);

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
