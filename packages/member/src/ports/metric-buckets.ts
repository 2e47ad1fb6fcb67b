/** Builds exponential bucket bounds for histograms. */

/**
 * Returns `count` bucket bounds that start at `first` and double each time. For example, (0.001, 14) covers 1 ms to
 * about 8 s.
 */
export function doublingBuckets(first: number, count: number): readonly number[] {
  // Multiplying by a power of two adds no rounding error, so 0.001 * 8 prints as 0.008.
  return Array.from({ length: count }, (_, n) => first * 2 ** n);
}
