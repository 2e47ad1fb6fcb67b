/** Counts what happened in an outcome simulation, so that a test can check that the interesting cases occur. */

const NAMES = [
  // The writes, by what the client reported.
  'acknowledged',
  'definite',
  'unknown',
  // Writes with an unknown outcome that were applied: at all, after the error, and at least a second after it.
  'unknownApplied',
  'appliedAfterError',
  'appliedSecondsLater',
  // Writes that failed at the quota, and those of them that were applied.
  'noSpace',
  'noSpaceApplied',
  // Acquisitions of the lock, and requests that were given up to be repeated on another member.
  'locksHeld',
  'lockRepeats',
  // Repeated requests whose first member was cut off or paused when the client gave up.
  'repeatsAfterCutOff',
  'repeatsAfterPause',
  // The faults.
  'partitions',
  'pauses',
  'crashes',
] as const;

export type OutcomeCounts = Record<(typeof NAMES)[number], number>;

export function noCounts(): OutcomeCounts {
  return Object.fromEntries(NAMES.map((name) => [name, 0])) as OutcomeCounts;
}
