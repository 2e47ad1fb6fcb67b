/** Planted defects in how members detect damage. */
import {
  NOTHING_SEEN,
  Comparison,
  FindingFile,
  IntegrityMonitor,
  PeerStates,
  RollbackGuard,
  Scrubber,
} from '@kv/member/internals';
import { all, replaced } from './sabotage.js';

/** A defect: a member ignores what its peers have seen of it. */
export function ignoredWitnesses(): () => void {
  return all(
    replaced(PeerStates.prototype, 'of', () => () => NOTHING_SEEN),
    replaced(RollbackGuard.prototype, 'receiving', () => () => true),
  );
}

/** A defect: a member compares what a peer has seen with its state at the start alone, although it has acknowledged entries since. */
export function forgottenAcknowledgements(): () => void {
  return replaced(
    RollbackGuard.prototype,
    'boundFor',
    (boundFor) =>
      function (this: RollbackGuard) {
        return boundFor.call(this, 0n as Parameters<typeof boundFor>[0]);
      },
  );
}

/** A defect: a member that has stopped because of a finding starts again. */
export function forgottenFindings(): () => void {
  return replaced(FindingFile.prototype, 'refuseStart', () => () => undefined);
}

/** A defect: the scrub never begins. */
export function noScrub(): () => void {
  return replaced(Scrubber.prototype, 'start', () => () => undefined);
}

/** A defect: a damaged member takes its peers for healthy without asking them. */
export function unconfirmedSpare(): () => void {
  return replaced(Comparison.prototype, 'confirmHealthy', () => (ids) => Promise.resolve(ids));
}

/** A defect: members never compare their stores. */
export function noComparison(): () => void {
  return replaced(IntegrityMonitor.prototype, 'start', () => () => undefined);
}

/** A defect: one voter with other data is enough to make a member stop. */
export function outvotedByOne(): () => void {
  return replaced(
    Comparison.prototype,
    'round',
    (round) =>
      async function (this: Comparison) {
        const verdict = await round.call(this);
        return verdict.type === 'disputed'
          ? { ...verdict, type: 'differs', majority: [] }
          : verdict;
      },
  );
}

/**
 * Switches all detection off. Many defects, such as a skipped sync, make members report damage before any client notices. They are planted
 * without detection, so that they test the checkers of what clients see.
 */
export function noDetection(): () => void {
  return all(ignoredWitnesses(), noScrub(), noComparison());
}
