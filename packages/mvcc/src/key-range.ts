/** Treats key ranges as half-open intervals, for walks over the index and for filtering events. */
import type { Key, KeyRange } from './model.js';

/** Returns the inclusive lower bound of the range. */
export function rangeStart(range: KeyRange): Key {
  switch (range.type) {
    case 'single':
      return range.key;
    case 'range':
    case 'from':
      return range.start;
    case 'all':
      return '' as Key;
  }
}

/** Returns the exclusive upper bound of the range, or undefined if it has none. */
export function rangeEnd(range: KeyRange): Key | undefined {
  switch (range.type) {
    case 'single':
      // The successor of a key in byte order is the key followed by one zero byte.
      return `${range.key}\0` as Key;
    case 'range':
      return range.end;
    case 'from':
    case 'all':
      return undefined;
  }
}

/** True when `key` is in `range`. */
export function rangeContains(range: KeyRange, key: Key): boolean {
  switch (range.type) {
    case 'single':
      return key === range.key;
    case 'range':
      return key >= range.start && key < range.end;
    case 'from':
      return key >= range.start;
    case 'all':
      return true;
  }
}
