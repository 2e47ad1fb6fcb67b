/** Tells steady growth from noise, from spikes, and from a cache that fills once. */

export interface Trend {
  /** The rise along the median slope, from the first sample to the last. */
  readonly rise: number;
  readonly isGrowing: boolean;
}

/** The median of the slopes between all pairs of samples (Theil and Sen), which outliers do not move. */
function slopeOf(values: readonly number[]): number {
  const slopes = values.flatMap((first, at) =>
    values.slice(at + 1).map((later, gap) => (later - first) / (gap + 1)),
  );
  return slopes.sort((a, b) => a - b)[Math.floor((slopes.length - 1) / 2)] ?? 0;
}

/** Values grow if they rise by more than `allowance`, and both of their halves take part in that. A single step rises in only one. */
export function trendOf(values: readonly number[], allowance: number): Trend {
  const span = values.length - 1;
  const middle = Math.floor(span / 2);
  const isSteady = [values.slice(0, middle + 1), values.slice(middle)].every(
    (half) => slopeOf(half) * span > allowance / 2,
  );
  const rise = slopeOf(values) * span;
  return { rise, isGrowing: isSteady && rise > allowance };
}
