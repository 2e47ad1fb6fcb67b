/** What only the whole cluster shows about an `apply`. Each machine's own plan knows that machine alone. */
import type { MemberObservation, Observation } from '../model/observation.js';
import { refusersOf, wrongClocksOf } from './clocks.js';
import { missedRevocations } from './drift.js';
import { spareOf } from './majority.js';
import type { MemberPlan } from './member-plan.js';
import { forkRefusal, membersNamed, onCluster, revokeCommand, type Refusal } from './operations.js';
import { installedOf, verdictOf } from './standing.js';

export interface Rollout {
  readonly refusals: readonly Refusal[];
  readonly warnings: readonly string[];
  /** The members whose processes run but do not respond. */
  readonly hung: readonly string[];
}

function sharedMachineRefusals(members: readonly MemberObservation[]): Refusal[] {
  const machineOf = ({ place }: MemberObservation): string | undefined => place?.replace(/.*@/, '');
  return [...new Set(members.flatMap((each) => machineOf(each) ?? []))].flatMap((machine) => {
    const names = members.filter((each) => machineOf(each) === machine).map(({ name }) => name);
    if (names.length < 2) return [];
    return {
      code: 'shared-machine',
      text: `${names.join(', ')} are all on ${machine}, but a machine runs one member`,
      remedy: 'give each its own machine. To practise on one, use `kvutl cluster run`.',
    };
  });
}

/** A new machine has no list to compare with, so it would accept a certificate that the others refuse. */
function revocationRefusal(observation: Observation, plans: readonly MemberPlan[]): Refusal[] {
  const { members, supersedesBelow } = observation;
  // The certificates of a CA that is no longer trusted need no revocation.
  if (plans.some(({ dropsAllCas }) => dropsAllCas)) return [];
  const unplanned = members.filter(
    (member) =>
      !plans.some(({ name }) => name === member.name) &&
      (installedOf(observation, member)?.version ?? 0) >= supersedesBelow,
  );
  const { names, serials } = missedRevocations(observation, unplanned);
  if (serials.length === 0) return [];
  return [
    {
      code: 'revocation',
      text: `this folder lacks revocations that are installed on ${names.join(', ')}`,
      remedy: `use the current copy. If that is lost, run ${revokeCommand(observation, serials)}.`,
    },
  ];
}

/** One machine with a wrong clock must not keep a new certificate from the others. */
function clockRefusal(observation: Observation, members: readonly MemberObservation[]): Refusal[] {
  const { length } = observation.members;
  for (const member of members) {
    const { certificate } = member.intent;
    const installed = installedOf(observation, member)?.certificate;
    if (certificate === undefined || certificate.notBeforeMs === installed?.notBeforeMs) continue;
    const refusers = refusersOf(observation, certificate);
    if (refusers.length <= spareOf(length)) continue;
    const since = new Date(certificate.notBeforeMs).toISOString().slice(0, 16).replace('T', ' ');
    return [
      {
        code: 'clock',
        text: `by the clocks of ${refusers.join(', ')}, the new certificate of ${member.name} is not valid now. Its validity begins at ${since} UTC`,
        remedy: `correct the clock that is wrong. If that is the one with which the certificate was issued, then run ${onCluster(observation, 'renew')}.`,
      },
    ];
  }
  return [];
}

/** `plans` are those of the members that get the folder. */
export function planRollout(observation: Observation, plans: readonly MemberPlan[]): Rollout {
  const members = membersNamed(
    observation,
    plans.map(({ name }) => name),
  );
  const starting = members.filter(({ name }) =>
    plans.some(
      (plan) => plan.name === name && plan.action === 'start' && plan.isInMaintenance !== true,
    ),
  );
  return {
    refusals: [
      ...sharedMachineRefusals(members),
      ...starting.flatMap((member) => forkRefusal(observation, member) ?? []),
      ...revocationRefusal(observation, plans),
      ...clockRefusal(observation, members),
    ],
    warnings: wrongClocksOf(observation).map(({ text }) => text),
    hung: members
      .filter((each) => verdictOf(observation, each).state === 'hung')
      .map(({ name }) => name),
  };
}
