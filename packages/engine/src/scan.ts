/** Reads many records into one buffer. See `Backend.scanHeads` and `Backend.scanRecords`. */
import type { Records } from './records.js';
import type { Run } from './run.js';

export interface ScanBounds {
  /** The first number that is wanted. */
  readonly from: number;
  readonly countMax: number;
  /** The size limit, which only a single record may exceed. */
  readonly bytesMax: number;
}

export function scan(records: Records, bounds: ScanBounds, withTails: boolean): Uint8Array {
  const parts: Uint8Array[] = [];
  let { countMax: count, bytesMax: bytes } = bounds;
  for (const run of records.from(bounds.from)) {
    const start = run.placeOf(bounds.from);
    const end = endOf(run, start, count, bytes, withTails, parts.length === 0);
    if (withTails) {
      for (let i = start; i < end; i++) parts.push(run.headsOf(i, i + 1), run.tailOf(i));
    } else if (end > start) parts.push(run.headsOf(start, end));
    count -= end - start;
    bytes -= run.bytesBefore(end, withTails) - run.bytesBefore(start, withTails);
    if (end < run.count || count <= 0 || bytes <= 0) break;
  }
  return Buffer.concat(parts);
}

/** Returns the index in the run at which the scan must stop to stay within its limits. */
function endOf(
  run: Run,
  start: number,
  count: number,
  bytes: number,
  withTails: boolean,
  isFirst: boolean,
): number {
  const last = Math.min(run.count, start + count);
  const before = run.bytesBefore(start, withTails);
  if (run.bytesBefore(last, withTails) - before <= bytes) return last;
  let end = start;
  while (end < last && run.bytesBefore(end + 1, withTails) - before <= bytes) end++;
  return isFirst && end === start ? start + 1 : end;
}
