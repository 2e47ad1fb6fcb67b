/** Plans the commands that stop, start, restart or remove members, against an observation of the whole cluster. */
import { asArgument } from '../model/env-file.js';
import type { InstalledReport } from '../model/machine-report.js';
import type { MemberObservation, Observation } from '../model/observation.js';
import { wrongClocksOf } from './clocks.js';
import { canRoll, describeLoss, describeVoters, lossOf, type Voter } from './majority.js';
import {
  confirmedRosterOf,
  entryOf,
  hasProcess,
  installedOf,
  isLeader,
  verdictOf,
  votersOf,
} from './standing.js';

export interface Refusal {
  readonly code:
    | 'quorum'
    | 'fork'
    | 'in-use'
    | 'maintenance'
    | 'absent'
    | 'shared-machine'
    | 'revocation'
    | 'clock';
  /** Names the member and the fact. */
  readonly text: string;
  readonly remedy: string;
}

export interface Decision {
  /** The members to act on, in this order. */
  readonly names: readonly string[];
  readonly refusal?: Refusal | undefined;
  /** What the step costs the quorum. The command prints it, and asks at a terminal. */
  readonly outage?: string | undefined;
  readonly notes: readonly string[];
}

export const onCluster = ({ dir }: Observation, verb: string, ...args: string[]): string =>
  `\`${['kvutl cluster', verb, ...[dir, ...args].map(asArgument)].join(' ')}\``;

const onMembers = (observation: Observation, verb: string, names: readonly string[]): string =>
  onCluster(observation, verb, ...names);

export const revokeCommand = (observation: Observation, serials: readonly string[]): string =>
  onCluster(observation, 'revoke', ...serials.flatMap((each) => ['--serial', each]));

export const membersNamed = (
  { members }: Observation,
  names: readonly string[],
): MemberObservation[] => names.flatMap((name) => members.filter((each) => each.name === name));

const refused = (refusal: Refusal): Decision => ({ names: [], refusal, notes: [] });

/** Names the members that somebody has seen running, each with the evidence. */
function runningAmong(observation: Observation, members: readonly MemberObservation[]): Voter[] {
  return members.flatMap((member) => {
    const verdict = verdictOf(observation, member);
    return hasProcess(verdict) ? [{ name: member.name, standing: 'runs', fact: verdict.fact }] : [];
  });
}

/** A member with a wrong clock looks as if it were down. */
function bringBack(observation: Observation): string {
  const clocks = wrongClocksOf(observation).map(({ text }) => ` Note that ${text}.`);
  return `bring the other members back first. ${onCluster(observation, 'status')} says what they lack.${clocks.join('')}`;
}

/** A command for the whole cluster passes over the machines that are known not to have their member, such as one that was just added. */
const placedOf = (observation: Observation): MemberObservation[] =>
  observation.members.filter(
    (each) =>
      each.machine.state !== 'seen' ||
      each.intent.takesOver ||
      installedOf(observation, each) !== undefined,
  );

const absenceNotes = (observation: Observation): string[] =>
  observation.members
    .filter((each) => !placedOf(observation).includes(each))
    .map(({ name }) => `${name} is not installed on its machine.`);

/** Also plans `wipe`. An operator may want the outage, as before a restore, so it is announced and never refused. */
export function planStop(observation: Observation, named?: readonly string[]): Decision {
  const names = named ?? placedOf(observation).map(({ name }) => name);
  const loss = lossOf(votersOf(observation), { stops: names });
  return {
    names,
    outage: loss && describeLoss(`stopping ${names.join(', ')}`, loss),
    notes: named ? [] : absenceNotes(observation),
  };
}

/** Members that a forced recovery has removed do not know it. Started together, they would form a second cluster. */
export function forkRefusal(
  observation: Observation,
  member: MemberObservation,
): Refusal | undefined {
  const { name, intent } = member;
  const roster = confirmedRosterOf(observation);
  const installed = installedOf(observation, member);
  if (roster === undefined || installed?.hasData !== true || installed.isRunning) return undefined;
  if (entryOf(roster, installed) !== undefined || installed.dataId !== intent.dataId)
    return undefined;
  return {
    code: 'fork',
    text: `the cluster no longer has ${name}, which could form a second cluster if it started on its old data`,
    remedy: `run ${onCluster(observation, 'replace', name)}.`,
  };
}

/** Without `named`, it starts the whole cluster, and leaves alone a member on which somebody is working. */
export function planStart(observation: Observation, named?: readonly string[]): Decision {
  const all = placedOf(observation).filter(({ intent }) => !intent.isEvicted);
  if (named === undefined && all.length === 0) {
    return refused({
      code: 'absent',
      text: 'no member is installed',
      remedy: `run ${onCluster(observation, 'apply')}.`,
    });
  }
  const held = all.filter((each) => verdictOf(observation, each).state === 'maintenance');
  const skipped = named !== undefined || held.length === all.length ? [] : held;
  const members = named
    ? membersNamed(observation, named)
    : all.filter((each) => !skipped.includes(each));
  const [refusal] = members.flatMap((member) => forkRefusal(observation, member) ?? []);
  if (refusal !== undefined) return refused(refusal);
  return {
    // A removed member is no longer in the observation, and its machine refuses to start it.
    names: named ?? members.map(({ name }) => name),
    notes: [
      ...(named ? [] : absenceNotes(observation)),
      ...skipped.map(
        ({ name }) =>
          `${name} stays stopped for maintenance. To end that, run ${onMembers(observation, 'start', [name])}.`,
      ),
    ],
  };
}

/** The survivor's machine looks for other members too, but it may be the one that is cut off. */
export function planRecovery(
  observation: Observation,
  name: string,
  allowsFork: boolean,
): Decision {
  const others = observation.members.filter((each) => each.name !== name);
  const running = runningAmong(observation, others);
  if (running.length > 0 && !allowsFork) {
    const serves = others.some((each) => verdictOf(observation, each).state === 'serving');
    const stop = onMembers(
      observation,
      'stop',
      running.map((each) => each.name),
    );
    return refused({
      code: 'fork',
      text: `a forced recovery of ${name} would create a second cluster, so nothing was changed: ${describeVoters(running)}`,
      remedy: serves
        ? `the cluster has its quorum, and ${name} may only be cut off from it. ${onCluster(observation, 'status')} shows more. To give up the writes of the others all the same, first run ${stop}.`
        : `first run ${stop}. If they cannot be stopped, add --allow-fork.`,
    });
  }
  const unseen = others
    .filter(
      (each) =>
        !each.intent.isEvicted &&
        ['unknown', 'disconnected'].includes(verdictOf(observation, each).state),
    )
    .map((each) => each.name);
  return {
    names: [name],
    notes: [
      ...(running.length > 0
        ? [`Warning: this creates a second cluster: ${describeVoters(running)}.`]
        : []),
      ...(unseen.length > 0
        ? [
            `Warning: ${unseen.join(', ')} cannot be seen from here, and may still run. Keep clients away from there, because a second cluster may accept their writes.`,
          ]
        : []),
    ],
  };
}

/** Checks the restart of one member. `restart` asks this before each step, with a new observation. */
export function restartRefusal(
  observation: Observation,
  name: string,
  restarted: readonly string[] = [],
): Refusal | undefined {
  const voters = votersOf(observation).map((voter): Voter =>
    restarted.includes(voter.name) ? { ...voter, standing: 'serves' } : voter,
  );
  const isServing = voters.some((each) => each.name === name && each.standing === 'serves');
  const loss = isServing && canRoll(voters.length) ? lossOf(voters, { stops: [name] }) : undefined;
  if (loss === undefined) return undefined;
  return {
    code: 'quorum',
    text: describeLoss(`restarting ${name}`, loss),
    remedy: bringBack(observation),
  };
}

/** Begins with the members that do not serve, because they add to the quorum, and ends with the leader, so that there is one election. */
export function planRestart(observation: Observation, named?: readonly string[]): Decision {
  const candidates = named
    ? membersNamed(observation, named)
    : observation.members.filter(({ intent }) => !intent.isEvicted);
  const stateOf = (member: MemberObservation): string => verdictOf(observation, member).state;
  const held = candidates.filter((each) => stateOf(each) === 'maintenance').map(({ name }) => name);
  if (named && held.length > 0) {
    return refused({
      code: 'maintenance',
      text: `${held.join(', ')} is stopped for maintenance`,
      remedy: `to end that, run ${onMembers(observation, 'start', held)}.`,
    });
  }
  const rankOf = (member: MemberObservation): number =>
    stateOf(member) !== 'serving' ? 0 : isLeader(observation, member) ? 2 : 1;
  const members = candidates
    .filter(({ name }) => !held.includes(name))
    .sort((a, b) => rankOf(a) - rankOf(b));
  const names = members.map(({ name }) => name);
  const [refusal] = members.flatMap(
    (member, index) =>
      absenceRefusal(observation, member, names) ??
      forkRefusal(observation, member) ??
      restartRefusal(observation, member.name, names.slice(0, index)) ??
      [],
  );
  if (refusal !== undefined) return refused(refusal);
  const { length } = votersOf(observation);
  return {
    names,
    notes: [
      ...held.map((name) => `${name} stays stopped for maintenance.`),
      ...(canRoll(length)
        ? []
        : ['With fewer than three voters, the cluster has no quorum during a restart.']),
    ],
  };
}

function absenceRefusal(
  observation: Observation,
  member: MemberObservation,
  names: readonly string[],
): Refusal | undefined {
  const { name, machine } = member;
  if (installedOf(observation, member) !== undefined) return undefined;
  const others = names.filter((each) => each !== name);
  return {
    code: 'absent',
    text: `${name} cannot be restarted: ${machine.state === 'failed' ? machine.reason : 'it is not installed on its machine'}`,
    remedy:
      others.length > 0
        ? `to go on without it, run ${onCluster(observation, 'restart', ...others)}.`
        : `${onCluster(observation, 'status')} shows more.`,
  };
}

/** Without `named`, it ends the whole cluster, which the operator must have stopped. */
export function planUninstall(observation: Observation, named?: readonly string[]): Decision {
  const members = named ? membersNamed(observation, named) : placedOf(observation);
  const names = named ?? members.map(({ name }) => name);
  const running = runningAmong(observation, observation.members);
  if (named === undefined && running.length > 0) {
    return refused({
      code: 'in-use',
      text: `the cluster still runs, so nothing was changed: ${describeVoters(running)}`,
      remedy: `to end it, first run ${onCluster(observation, 'stop')}.`,
    });
  }
  const listed = members.find((each) => entryOf(confirmedRosterOf(observation), each));
  if (listed === undefined) return { names, notes: named ? [] : absenceNotes(observation) };
  return refused({
    code: 'in-use',
    text: `${listed.name} is still a member of a running cluster, so nothing was changed`,
    remedy: `first run ${onCluster(observation, 'remove', listed.name)}. To clear the machine that ${listed.name} had before it was replaced, add --host with that machine's address.`,
  });
}

/** A mistyped address must not take out a member that the cluster needs. */
export function formerMachineRefusal(
  observation: Observation,
  occupant: InstalledReport,
  host: string,
): Refusal | undefined {
  const isCurrent =
    observation.members.some(({ peerUrl }) => peerUrl === occupant.peerUrl) ||
    entryOf(confirmedRosterOf(observation), occupant) !== undefined;
  if (!isCurrent) return undefined;
  return {
    code: 'in-use',
    text: `${host} is the present machine of ${occupant.name}, so nothing was changed`,
    remedy: '--host takes the address that the member had before it was replaced.',
  };
}

/** The cluster would refuse too, but only after half a minute, and without saying which member is missing. */
export function removalRefusal(observation: Observation, name: string): Refusal | undefined {
  // Without a confirmed list, the request itself finds out whether there is a quorum.
  if (confirmedRosterOf(observation) === undefined) return undefined;
  const loss = lossOf(votersOf(observation), { removes: [name] });
  if (loss?.isCertain !== true) return undefined;
  return {
    code: 'quorum',
    text: describeLoss(`removing ${name}`, loss),
    remedy: `bring back or remove ${loss.missing.map((each) => each.name).join(', ')} first.`,
  };
}

/** Besides keeping a healthy voter, this keeps a repeated command from removing the replacement. */
export function replacementRefusal(observation: Observation, name: string): Refusal | undefined {
  const [member] = membersNamed(observation, [name]);
  if (member === undefined) return undefined;
  const verdict = verdictOf(observation, member);
  const { state } = member.direct;
  // A member that waits is stuck, and a process that refuses our TLS may be a stranger at its address. Both may be replaced.
  const isStuck = (state === 'waits' || state === 'refused') && verdict.state === 'running';
  if (!hasProcess(verdict) || isStuck) return removalRefusal(observation, name);
  const evidence =
    state === 'responds' ? '' : ` (this workstation cannot reach it, but it ${verdict.fact})`;
  return {
    code: 'in-use',
    text: `${name} is running at ${member.clientUrl}${evidence}; to replace it all the same, stop it first`,
    remedy: `${onMembers(observation, 'stop', [name])} does that.`,
  };
}
