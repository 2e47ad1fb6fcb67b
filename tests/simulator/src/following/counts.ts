/** Counts how often each event has occurred in the following simulation, so that a test can show that all of them do. */

const NAMES = [
  'revisions',
  'linearizableReads',
  'refusedWrites',
  'hashes',
  'sourceKills',
  'followerKills',
  'partitions',
  'sourceCompactions',
  'followerCompactions',
  'expiredLeases',
  'restores',
  'stops',
  'newStores',
  'damages',
  'blamedMembers',
] as const;

export type FollowingCounts = Record<(typeof NAMES)[number], number>;

export function sumOfFollowingCounts(...all: readonly FollowingCounts[]): FollowingCounts {
  const sums = NAMES.map((name) => [name, all.reduce((sum, counts) => sum + counts[name], 0)]);
  return Object.fromEntries(sums) as FollowingCounts;
}
