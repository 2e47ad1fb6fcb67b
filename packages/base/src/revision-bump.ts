/**
 * How many revisions a cluster skips when it begins again: by a restore, a recovery, a forced start, or a promotion after a disaster.
 * Clients may have seen revisions that its data lack. If those were handed out again, fencing tokens would fall and watches would miss changes.
 */

/** A bump is a multiple of this, unless the operator chooses one. */
export const BUMP_STEP: number = 1_000_000_000;
/** Revisions must stay exact as JavaScript numbers, with room to grow. */
export const BUMP_MAX: bigint = 2n ** 52n;

/**
 * Returns the lowest multiple of `step` that raises `revision` to at least half a step above `highest`. That margin is for revisions that
 * never reached the backup. Rounding lets founders agree although another cluster writes to the same backup between their listings.
 */
export function bumpAbove(highest: number, revision: number, step: number = BUMP_STEP): number {
  return step * Math.max(1, Math.ceil((highest - revision) / step + 0.5));
}
