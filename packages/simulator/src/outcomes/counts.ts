/** Counts what happened in an outcome simulation, so that a test can check that the interesting cases occur. docs/testing.md explains them. */

const NAMES = [
  'acknowledged',
  'definite',
  'unknown',
  'unknownApplied',
  'appliedAfterError',
  'appliedSecondsLater',
  'noSpace',
  'noSpaceApplied',
  'locksHeld',
  'lockRepeats',
  'repeatsAfterCutOff',
  'repeatsAfterPause',
  'partitions',
  'pauses',
  'crashes',
] as const;

export type OutcomeCounts = Record<(typeof NAMES)[number], number>;

export function noCounts(): OutcomeCounts {
  return Object.fromEntries(NAMES.map((name) => [name, 0])) as OutcomeCounts;
}
