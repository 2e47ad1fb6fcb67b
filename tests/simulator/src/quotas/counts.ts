/** Counts what happened in quota simulations, so that a test can check that the interesting cases occur. */

const NAMES = [
  'writes',
  'refusedForBytes',
  'refusedForKeys',
  'grownIntoMargin',
  'fittedByDeleting',
  'leasedKeysDeleted',
  'refusedForRate',
  'quotasSet',
  'quotasDeleted',
  'countedAfterWrites',
  'recounts',
  'crashes',
  'partitions',
  'snapshots',
  'switches',
  'restores',
  'replays',
] as const;

export type QuotaCounts = Record<(typeof NAMES)[number], number>;

/** Returns the sum of these counts. Without any, all counts are 0. */
export function sumOfQuotaCounts(...all: readonly QuotaCounts[]): QuotaCounts {
  const sums = NAMES.map((name) => [name, all.reduce((sum, counts) => sum + counts[name], 0)]);
  return Object.fromEntries(sums) as QuotaCounts;
}
