/** Compares what a machine has installed with the folder. */
import { ANCESTRY_MAX } from '../model/member-folder.js';
import type { MemberObservation, Observation } from '../model/observation.js';
import { installedOf, occupantOf } from './standing.js';

/** `behind`: the machine lacks changes of the folder. `ahead`: the folder lacks changes that the machine got from another copy. */
export type Drift = 'current' | 'behind' | 'ahead' | 'not-installed' | 'other-member';

/** Undefined if the machine could not be seen. */
export function driftOf(observation: Observation, member: MemberObservation): Drift | undefined {
  const { version, ancestry, supersedesBelow } = observation;
  if (member.machine.state !== 'seen') return undefined;
  const installed = installedOf(observation, member);
  if (installed === undefined) return occupantOf(member) ? 'other-member' : 'not-installed';
  const { lastChange, contents, isEdited, isRestartDue, isInMaintenance, isRunning } = installed;
  const isForgotten =
    ancestry.length === ANCESTRY_MAX && version - installed.version >= ANCESTRY_MAX;
  const descends =
    lastChange === undefined ||
    ancestry.includes(lastChange) ||
    isForgotten ||
    installed.version < supersedesBelow;
  if (installed.version > version || !descends) return 'ahead';
  // The version alone says little, because `issue` raises it without changing anything for a member.
  const isSame =
    contents !== undefined &&
    contents === member.intent.contents &&
    installed.dataId === member.intent.dataId;
  // `apply` does not start a member in maintenance, and the start that ends it takes the place of the restart.
  const awaitsApply = isRestartDue && (isRunning || !isInMaintenance);
  return isSame && !isEdited && !awaitsApply ? 'current' : 'behind';
}

/** Finds the revocations that the machines of `members` have and the folder lacks, and the members that have them. */
export function missedRevocations(
  observation: Observation,
  members: readonly MemberObservation[],
): { names: string[]; serials: string[] } {
  const missedOn = (member: MemberObservation): string[] =>
    (installedOf(observation, member)?.revoked ?? []).filter(
      (serial) => !observation.revoked.includes(serial),
    );
  return {
    names: members.filter((each) => missedOn(each).length > 0).map(({ name }) => name),
    serials: [...new Set(members.flatMap(missedOn))],
  };
}
