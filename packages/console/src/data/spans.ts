/** Sets of keys, as sorted lists of spans that do not touch each other. */
import type { Bytes, Span } from '@kv/ctl/browser';

export const ALL_KEYS: Span = { start: '', end: undefined };

export const spanOfKey = (key: Bytes): Span => ({ start: key, end: `${key}\0` });

const isBefore = (key: Bytes, end: Bytes | undefined): boolean => end === undefined || key < end;

export const contains = (spans: readonly Span[], key: Bytes): boolean =>
  spans.some(({ start, end }) => start <= key && isBefore(key, end));

export function union(spans: readonly Span[]): Span[] {
  const merged: Span[] = [];
  const sorted = spans.toSorted((a, b) => Number(a.start > b.start) - Number(a.start < b.start));
  for (const span of sorted.filter(({ start, end }) => isBefore(start, end))) {
    const last = merged.at(-1);
    if (last === undefined || (last.end !== undefined && last.end < span.start)) merged.push(span);
    else if (last.end !== undefined && isBefore(last.end, span.end)) {
      merged[merged.length - 1] = { start: last.start, end: span.end };
    }
  }
  return merged;
}

/** Returns the parts of the spans that lie within `bounds`. */
export function within(spans: readonly Span[], bounds: Span): Span[] {
  return spans
    .map(({ start, end }) => ({
      start: start > bounds.start ? start : bounds.start,
      end: end !== undefined && isBefore(end, bounds.end) ? end : bounds.end,
    }))
    .filter(({ start, end }) => isBefore(start, end));
}

/** Whether every key of `span` is in the set. */
export const covers = (spans: readonly Span[], span: Span): boolean =>
  within(spans, span).some(({ start, end }) => start === span.start && end === span.end);
