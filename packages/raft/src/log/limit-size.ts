/** Limits a list of entries to a size in bytes. */
import { entrySize } from '../codec/entry.js';
import type { Entry } from '../types.js';

/**
 * Copies `entries[start]` to `entries[end - 1]`, stopping before their encoded size would exceed `bytesMax`. It returns
 * at least one entry. Its cost depends on the entries that it returns, not on the requested range.
 */
export function sliceWithin(
  entries: readonly Entry[],
  start: number,
  end: number,
  bytesMax: number,
): Entry[] {
  if (bytesMax === Infinity) return entries.slice(start, end);
  let size = 0;
  for (let at = start; at < end; at += 1) {
    const entry = entries[at];
    if (entry !== undefined) size += entrySize(entry);
    if (size > bytesMax && at > start) return entries.slice(start, at);
  }
  return entries.slice(start, end);
}
