/** Half-open intervals of keys, to which this package converts every key range. */
import type { Key, KeyRange } from '@kv/mvcc/model';

/** Keys from `start` (inclusive) to `end` (exclusive); without `end`, all from `start` on. */
export interface Interval {
  readonly start: string;
  readonly end: string | undefined;
}

/** The smallest key greater than `key` ends the interval of a single key. */
export function intervalOf(range: KeyRange): Interval {
  switch (range.type) {
    case 'single':
      return { start: range.key, end: `${range.key}\0` };
    case 'range':
      return { start: range.start, end: range.end };
    case 'from':
      return { start: range.start, end: undefined };
    case 'all':
      return { start: '', end: undefined };
  }
}

export function isEmpty(interval: Interval): boolean {
  return interval.end !== undefined && interval.end <= interval.start;
}

export function overlap(a: Interval, b: Interval): boolean {
  return (a.end === undefined || b.start < a.end) && (b.end === undefined || a.start < b.end);
}

/** Returns the later of two ends. Undefined means unbounded, so it is the latest. */
export function laterEnd(a: string | undefined, b: string | undefined): string | undefined {
  if (a === undefined || b === undefined) return undefined;
  return a > b ? a : b;
}

/** The smallest interval that holds both. */
export function hull(a: Interval, b: Interval): Interval {
  return { start: a.start < b.start ? a.start : b.start, end: laterEnd(a.end, b.end) };
}

/** Converts an interval back to a key range, for the history reader. */
export function rangeOf(interval: Interval): KeyRange {
  const { start, end } = interval;
  if (end === `${start}\0`) return { type: 'single', key: asKey(start) };
  if (end !== undefined) return { type: 'range', start: asKey(start), end: asKey(end) };
  return start === '' ? { type: 'all' } : { type: 'from', start: asKey(start) };
}

/** Returns the same range, as `single` if it can contain only one key. */
export function normalized(range: KeyRange): KeyRange {
  return range.type === 'range' ? rangeOf(range) : { ...range };
}

/** The cast is safe, because the bounds of an interval come from keys. */
function asKey(bound: string): Key {
  return bound as Key;
}
