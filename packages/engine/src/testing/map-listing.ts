/** Listings for engines in memory, over the pairs that a map has at the time of the call. */
import { textOf } from '../keys.js';
import type { Listing, Pair } from '../port.js';

export interface MapListingOptions {
  readonly partLength: number;
  /** Waited for before each part. */
  readonly turn?: () => Promise<void>;
  readonly onClose: () => void;
}

/** `pairs` is keyed by `textOf` of each key. Lists those with `from <= key < to`, in byte order. */
export function listPairs(
  pairs: ReadonlyMap<string, Pair>,
  from: Uint8Array,
  to: Uint8Array,
  { partLength, turn, onClose }: MapListingOptions,
): Listing<Pair> {
  const [first, end] = [textOf(from), textOf(to)];
  const found = [...pairs]
    .filter(([key]) => key >= first && key < end)
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([, pair]) => pair);
  return {
    next: async () => {
      await turn?.();
      return found.splice(0, partLength);
    },
    close: () => {
      onClose();
      return Promise.resolve();
    },
  };
}

export function keysOf(pairs: Listing<Pair>): Listing<Uint8Array> {
  return {
    next: async () => (await pairs.next()).map(({ key }) => key),
    close: () => pairs.close(),
  };
}
