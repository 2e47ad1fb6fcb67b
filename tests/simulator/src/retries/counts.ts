/** Counts what happened in retry simulations, so that a test can check that the interesting cases occur. */

const NAMES = [
  'applied',
  'retries',
  'acknowledgedRetries',
  'lateAttempts',
  'lateReplayed',
  'lateRefused',
  'unproven',
  'tooLarge',
  'withoutKey',
  'kills',
  'powerCuts',
  'partitions',
  'snapshots',
  'switches',
  'restores',
] as const;

export type RetryCounts = Record<(typeof NAMES)[number], number>;

/** Returns the sum of these counts. Without any, all counts are 0. */
export function sumOfCounts(...all: readonly RetryCounts[]): RetryCounts {
  const sums = NAMES.map((name) => [name, all.reduce((sum, counts) => sum + counts[name], 0)]);
  return Object.fromEntries(sums) as RetryCounts;
}
