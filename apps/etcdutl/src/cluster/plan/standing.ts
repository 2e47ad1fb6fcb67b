/** Weighs what the workstation, the machines and the leader have seen of each member. */
import type { InstalledReport, Peer } from '../model/machine-report.js';
import type {
  MemberObservation,
  Observation,
  Response,
  RosterEntry,
} from '../model/observation.js';
import { spareOf, type Standing, type Voter } from './majority.js';

export type MemberState =
  | 'serving'
  | 'learner'
  | 'no-quorum'
  | 'waiting'
  | 'running'
  | 'hung'
  | 'stopped'
  | 'maintenance'
  | 'not-installed'
  | 'disconnected'
  | 'unknown';

export interface Verdict {
  readonly state: MemberState;
  /** The evidence, as a predicate such as "is stopped". */
  readonly fact: string;
}

const STANDINGS: Readonly<Record<MemberState, Standing>> = {
  serving: 'serves',
  learner: 'runs',
  'no-quorum': 'runs',
  waiting: 'runs',
  running: 'runs',
  hung: 'down',
  stopped: 'down',
  maintenance: 'down',
  'not-installed': 'down',
  disconnected: 'down',
  unknown: 'unknown',
};

/** Whether somebody has seen a process of the member. A hung one can wake up. */
export const hasProcess = ({ state }: Verdict): boolean =>
  state === 'hung' || STANDINGS[state] === 'serves' || STANDINGS[state] === 'runs';

/** The member on the machine, whichever cluster it belongs to. */
export const occupantOf = ({ machine }: MemberObservation): InstalledReport | undefined =>
  machine.state === 'seen' ? machine.report.member : undefined;

/** The machine's report, if it is about this member of this cluster. */
export function installedOf(
  { clusterId }: Observation,
  member: MemberObservation,
): InstalledReport | undefined {
  const occupant = occupantOf(member);
  return occupant?.clusterId === clusterId && occupant.name === member.name ? occupant : undefined;
}

const responsesOf = ({ members }: Observation): Response[] =>
  members.flatMap(({ direct }) => (direct.state === 'responds' ? [direct] : []));

/** The members as a quorum lists them, by preference with the leader's links. */
export function confirmedRosterOf(observation: Observation): readonly RosterEntry[] | undefined {
  const confirmed = responsesOf(observation).filter(({ hasQuorum }) => hasQuorum);
  return (confirmed.find(({ isLeader }) => isLeader) ?? confirmed[0])?.roster;
}

export const entryOf = (
  roster: readonly RosterEntry[] | undefined,
  { peerUrl }: Pick<MemberObservation, 'peerUrl'>,
): RosterEntry | undefined => roster?.find(({ peerUrls }) => peerUrls.includes(peerUrl));

/** Whether members respond, and none of them lists this one. Without a quorum, their lists may be outdated. */
export function isUnlisted(observation: Observation, member: MemberObservation): boolean {
  const rosters = responsesOf(observation)
    .map(({ roster }) => roster)
    .filter((roster) => roster.length > 0);
  return rosters.length > 0 && rosters.every((roster) => entryOf(roster, member) === undefined);
}

/** A name alone does not identify a member: an outdated folder has the old address of one that was replaced. */
const isSame = ({ name, address }: Peer, member: MemberObservation): boolean =>
  name === member.name && (address === undefined || address === new URL(member.peerUrl).host);

/** The first machine whose member has made a linearizable read through this one. */
function witnessOf(observation: Observation, member: MemberObservation): string | undefined {
  const roster = confirmedRosterOf(observation);
  if (roster !== undefined && entryOf(roster, member) === undefined) return undefined;
  return observation.members.find((each) =>
    installedOf(observation, each)?.voters.some(
      (voter) => isSame(voter, member) && voter.problem === undefined,
    ),
  )?.name;
}

function firstHandVerdict(
  observation: Observation,
  member: MemberObservation,
): Verdict | undefined {
  const { direct, machine, intent } = member;
  const installed = installedOf(observation, member);
  const { condition } = installed ?? {};
  if (direct.state === 'responds' && direct.isLearner)
    return { state: 'learner', fact: 'is a learner' };
  if ((direct.state === 'responds' && direct.hasQuorum) || condition?.state === 'ready')
    return { state: 'serving', fact: 'serves' };
  if (condition?.state === 'waiting')
    return { state: 'waiting', fact: `waits: ${condition.reason}` };
  if (direct.state === 'responds' || condition?.state === 'unhealthy')
    return { state: 'no-quorum', fact: 'runs, but is not part of a quorum' };
  if (condition !== undefined) {
    // The kernel accepts connections for a frozen process, so a closed port means that the member has not opened it yet.
    return direct.state === 'closed' || direct.state === 'waits'
      ? { state: 'running', fact: 'is starting or stopping' }
      : { state: 'hung', fact: 'hangs: its process runs, but does not respond' };
  }
  if (direct.state === 'waits' || installed?.isRunning === true) return undefined;
  if (installed?.isInMaintenance === true)
    return { state: 'maintenance', fact: 'is stopped for maintenance' };
  if (installed !== undefined) return { state: 'stopped', fact: 'is stopped' };
  // The machine does not report a member that the operator has started.
  return machine.state === 'seen' && !intent.takesOver && direct.state !== 'refused'
    ? { state: 'not-installed', fact: 'is not installed' }
    : undefined;
}

/** What the other members say of the one with this peer URL. The leader's word settles it. A follower can only show that it runs. */
function linkVerdict(observation: Observation, peerUrl: string): Verdict | undefined {
  const entries = responsesOf(observation).flatMap((witness) => {
    const entry = entryOf(witness.roster, { peerUrl });
    return entry === undefined ? [] : [{ witness, entry }];
  });
  const confirmed = entries.filter(({ witness }) => witness.hasQuorum);
  if (confirmed.some(({ entry }) => entry.isLeader))
    return { state: 'serving', fact: 'is the leader' };
  const { isLinked, isLearner } = confirmed.find(({ witness }) => witness.isLeader)?.entry ?? {};
  if (isLinked === true)
    return { state: isLearner ? 'learner' : 'serving', fact: 'is connected to the leader' };
  if (isLinked === false) return { state: 'disconnected', fact: 'has no connection to the leader' };
  return entries.some(({ entry }) => entry.isLinked)
    ? { state: 'running', fact: 'is connected to another member' }
    : undefined;
}

export function verdictOf(observation: Observation, member: MemberObservation): Verdict {
  const { direct } = member;
  const firstHand = firstHandVerdict(observation, member);
  if (firstHand?.state === 'serving' || firstHand?.state === 'learner') return firstHand;
  // A completed read outweighs a probe that was too impatient, or a machine at a wrong address.
  const witness = witnessOf(observation, member);
  if (witness !== undefined)
    return { state: 'serving', fact: `serves, as the machine of ${witness} sees it` };
  if (firstHand !== undefined) return firstHand;
  if (direct.state === 'waits')
    return {
      state: 'running',
      fact: `runs, but does not serve this workstation (${direct.reason})`,
    };
  const linked = linkVerdict(observation, member.peerUrl);
  if (linked !== undefined && linked.state !== 'disconnected') return linked;
  if (installedOf(observation, member)?.isRunning === true)
    return { state: 'running', fact: 'runs, but is not known to serve' };
  const reason = direct.state === 'responds' ? '' : direct.reason;
  if (linked === undefined && direct.state === 'refused')
    return { state: 'running', fact: `runs, but TLS with it fails (${reason})` };
  return linked ?? { state: 'unknown', fact: `cannot be seen from here (${reason})` };
}

/** `member` is undefined if the folder lacks this voter. */
function asVoter(
  observation: Observation,
  name: string,
  peerUrl: string,
  member?: MemberObservation,
): Voter {
  const linked = linkVerdict(observation, peerUrl);
  const { state, fact } = member
    ? verdictOf(observation, member)
    : (linked ?? { state: 'unknown', fact: 'is not in this folder' });
  // A member that runs adds nothing to a quorum whose leader does not reach it.
  const isCutOff = STANDINGS[state] === 'runs' && linked?.state === 'disconnected';
  return { name, fact, standing: isCutOff ? 'down' : STANDINGS[state] };
}

/** The cluster's own list comes first, because the folder may have members that were removed, or lack ones that were added. */
export function votersOf(observation: Observation): Voter[] {
  const { members } = observation;
  const roster =
    confirmedRosterOf(observation) ??
    responsesOf(observation).find((each) => each.roster.length > 0)?.roster;
  if (roster !== undefined) {
    return roster
      .filter(({ isLearner }) => !isLearner)
      .map(({ name, peerUrls }) => {
        const member = members.find(({ peerUrl }) => peerUrls.includes(peerUrl));
        const [peerUrl = ''] = peerUrls;
        return asVoter(observation, member?.name ?? (name || peerUrl), peerUrl, member);
      });
  }
  const listed = members
    .map((each) => installedOf(observation, each))
    .find((each) => each?.condition?.state === 'ready' && each.voters.length > 0)?.voters;
  return (listed ?? members.filter(({ intent }) => !intent.isEvicted)).map(({ name }) => {
    const member = members.find((each) => each.name === name);
    return asVoter(observation, name, member?.peerUrl ?? '', member);
  });
}

/** Undefined if nobody was seen serving, but enough voters may run. */
export function hasQuorum(voters: readonly Voter[]): boolean | undefined {
  if (voters.some(({ standing }) => standing === 'serves')) return true;
  return voters.filter(({ standing }) => standing === 'unknown').length > spareOf(voters.length)
    ? undefined
    : false;
}

export const isLeader = (observation: Observation, member: MemberObservation): boolean =>
  member.direct.state === 'responds'
    ? member.direct.isLeader
    : (installedOf(observation, member)?.isLeader ??
      entryOf(confirmedRosterOf(observation), member)?.isLeader === true);
