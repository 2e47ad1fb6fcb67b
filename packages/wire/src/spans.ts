/** Sets of keys, as sorted lists of spans that do not touch each other. Keys are strings with one character per byte. */

/** The keys from `start` up to, but not including, `end`. Without an end, all keys from `start` on. */
export interface Span {
  readonly start: string;
  readonly end: string | undefined;
}

export function spanOfPrefix(prefix: string): Span {
  for (let at = prefix.length - 1; at >= 0; at--) {
    const byte = prefix.charCodeAt(at);
    if (byte < 0xff) {
      return { start: prefix, end: prefix.slice(0, at) + String.fromCharCode(byte + 1) };
    }
  }
  return { start: prefix, end: undefined };
}

/** The smallest key that is greater than `key`. */
export const keyAfter = (key: string): string => `${key}\0`;

export const ALL_KEYS: Span = { start: '', end: undefined };

export const spanOfKey = (key: string): Span => ({ start: key, end: keyAfter(key) });

const isBefore = (key: string, end: string | undefined): boolean => end === undefined || key < end;

export const contains = (spans: readonly Span[], key: string): boolean =>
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
