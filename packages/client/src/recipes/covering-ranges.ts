/** Covers many keys of a wait queue with a few ranges, so that a few watches can follow them. */
import { latin1 } from '../calls/bytes.js';
import { concat, type KeySelector } from '../data/data.js';

/**
 * Returns at most `countMax` selectors that together contain the keys. The key of a waiter ends with its lease ID, and each member issues these in
 * ascending order. So the keys of callers that have arrived one after another form one run for each member, and the ranges are cut where
 * neighbours differ earliest. With other IDs, the ranges contain more keys than were asked for.
 */
export function coveringRanges(keys: readonly Uint8Array[], countMax: number): KeySelector[] {
  const sorted = keys.map((key) => ({ key, text: latin1(key) }));
  sorted.sort((a, b) => (a.text < b.text ? -1 : 1));
  const starts = sorted
    .map(({ text }, at) => ({ at, shared: sharedLength(text, sorted[at - 1]?.text) }))
    .sort((a, b) => a.shared - b.shared)
    .slice(0, countMax)
    .map(({ at }) => at)
    .sort((a, b) => a - b);
  return starts.flatMap((at, n): KeySelector[] => {
    const from = sorted[at]?.key;
    const last = sorted[(starts[n + 1] ?? sorted.length) - 1]?.key;
    if (from === undefined || last === undefined) return [];
    return [from === last ? from : { from, end: concat(last, Uint8Array.of(0)) }];
  });
}

/** The length of the common prefix, or -1 for the first key, with which a range always begins. */
function sharedLength(text: string, before: string | undefined): number {
  if (before === undefined) return -1;
  let length = 0;
  while (length < text.length && text[length] === before[length]) length++;
  return length;
}
