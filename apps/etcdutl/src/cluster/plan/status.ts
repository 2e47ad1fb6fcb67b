/** Turns an observation into what `kvutl cluster status` shows: a row for each member, and the problems with their remedies. */
import { OUTRANKED_MS_MAX } from '@kv/base/recipe';
import { wordAdvice, type Advice } from '@kv/ctl/internal';
import { asArgument } from '../model/env-file.js';
import type { MachineProblem } from '../model/machine-report.js';
import type { MemberObservation, Observation } from '../model/observation.js';
import { describeOffset, isOff, offsetOf, wrongClocksOf } from './clocks.js';
import { driftOf, missedRevocations, type Drift } from './drift.js';
import { spareOf } from './majority.js';
import {
  confirmedRosterOf,
  entryOf,
  hasQuorum,
  installedOf,
  isLeader,
  isUnlisted,
  occupantOf,
  verdictOf,
  votersOf,
  type MemberState,
} from './standing.js';

/** Null stands for what could not be seen, or does not exist. */
export interface MemberStatus {
  readonly name: string;
  readonly clientUrl: string;
  readonly peerUrl: string;
  readonly machine: string | null;
  readonly state: MemberState;
  readonly isLeader: boolean;
  readonly leaderPriority: number | null;
  readonly revision: number | null;
  readonly release: string | null;
  readonly clockOffsetMs: number | null;
  readonly certificateExpires: string | null;
  readonly backupTarget: string | null;
  /** The `id` of the folder that owns the machine. */
  readonly clusterId: string | null;
  readonly folder: Drift | null;
}

export interface Finding {
  readonly code:
    | 'no-quorum'
    | 'split'
    | 'lost-writes'
    | 'member'
    | 'removed'
    | 'leader-outranked'
    | 'machine'
    | 'clock'
    | 'certificate'
    | `folder-${Exclude<Drift, 'current' | 'not-installed'>}`
    | 'folder-lacks-revocation'
    | MachineProblem['code'];
  readonly member: string | null;
  readonly text: string;
  readonly remedy: string;
}

export interface Status {
  readonly format: 1;
  readonly hasQuorum: boolean | null;
  readonly voters: number;
  readonly serving: number;
  readonly members: readonly MemberStatus[];
  readonly problems: readonly Finding[];
}

const EXPIRY_WARNING_MS = 30 * 86_400_000;

const minutesOf = (ms: number): number => Math.round(ms / 60_000);

const dayOf = (ms: number): string => new Date(ms).toISOString().slice(0, 10);

function rowOf(observation: Observation, member: MemberObservation): MemberStatus {
  const { name, clientUrl, peerUrl, place, direct } = member;
  const { programs, certificate, backupTarget } = installedOf(observation, member) ?? {};
  return {
    name,
    clientUrl,
    peerUrl,
    machine: place ?? null,
    state: verdictOf(observation, member).state,
    isLeader: isLeader(observation, member),
    leaderPriority: direct.state === 'responds' ? (direct.leadership?.priority ?? null) : null,
    revision: direct.state === 'responds' ? direct.revision : null,
    release: programs ?? null,
    clockOffsetMs: offsetOf(member) ?? null,
    certificateExpires: certificate ? new Date(certificate.notAfterMs).toISOString() : null,
    backupTarget: backupTarget ?? null,
    clusterId: occupantOf(member)?.clusterId ?? null,
    folder: driftOf(observation, member) ?? null,
  };
}

/** Whether the next `apply` gives the member other data than it has. */
const awaitsNewData = (observation: Observation, member: MemberObservation): boolean =>
  driftOf(observation, member) === 'behind' &&
  !member.intent.adoptsData &&
  installedOf(observation, member)?.dataId !== member.intent.dataId;

/** Until then, the only remedy is to finish the recovery. */
const awaitsRecovery = (observation: Observation): boolean =>
  observation.isRecovering === true && hasQuorum(votersOf(observation)) !== true;

/** Joins plain sentences and the remedies that name commands. */
const advise = ({ dir }: Observation, ...parts: readonly (string | Advice)[]): string =>
  parts
    .map((part) => (typeof part === 'string' ? part : wordAdvice(part, asArgument(dir))))
    .join(' ');

/** Whether a majority of the voters was seen with data, so that starting and connecting them is enough. */
function hasIntactMajority(observation: Observation): boolean {
  const voters = votersOf(observation);
  const intact = observation.members.filter(
    (each) => voters.some(({ name }) => name === each.name) && hasData(observation, each),
  );
  return voters.length - intact.length <= spareOf(voters.length);
}

const hasData = (observation: Observation, member: MemberObservation): boolean =>
  member.direct.state === 'responds' || installedOf(observation, member)?.hasData === true;

function installRemedy(observation: Observation, { name, machine }: MemberObservation): Advice {
  if (machine.state !== 'seen' || machine.report.programs !== '') return { code: 'apply' };
  // Without a member's name, an archive would upgrade and restart those that serve.
  return hasQuorum(votersOf(observation)) === true
    ? { code: 'apply-after-archive', member: name }
    : { code: 'apply-with-archive' };
}

function stoppedRemedy(observation: Observation, member: MemberObservation): string | Advice {
  if (observation.isPracticeDown === true) return { code: 'run-practice' };
  if (awaitsNewData(observation, member)) return { code: 'apply-instead-of-start' };
  if (isUnlisted(observation, member))
    return 'The members that run do not list it, so it was probably removed. Bring the others back first.';
  if (hasData(observation, member)) return { code: 'start', member: member.name };
  return hasQuorum(votersOf(observation)) === true || hasIntactMajority(observation)
    ? { code: 'start-to-repair', member: member.name }
    : 'It has no data, and only a quorum can repair it.';
}

function stateRemedy(
  observation: Observation,
  member: MemberObservation,
  state: MemberState,
): string | undefined {
  const { name } = member;
  const check = 'Check its machine and the network.';
  if (awaitsRecovery(observation) && (state === 'stopped' || state === 'not-installed'))
    return 'It starts when the recovery is finished.';
  switch (state) {
    case 'serving':
    case 'maintenance':
      return undefined;
    case 'stopped':
      return advise(observation, stoppedRemedy(observation, member));
    case 'hung':
      return advise(observation, { code: 'restart', member: name });
    case 'not-installed':
      return advise(observation, installRemedy(observation, member));
    case 'disconnected':
    case 'unknown':
      // Only a quorum can replace a member.
      return hasQuorum(votersOf(observation)) === true
        ? advise(observation, check, { code: 'replace-if-lost', member: name })
        : check;
    case 'learner':
    case 'no-quorum':
    case 'waiting':
    case 'running':
      return advise(observation, { code: 'read-logs-if-lasting', member: name });
  }
}

function machineRemedy(name: string, code: MachineProblem['code']): string | Advice {
  switch (code) {
    case 'data-mount-missing':
      return 'Mount it, and then start the member.';
    case 'backup-mount-missing':
      return 'Mount it, and the backup continues by itself.';
    case 'backup-failing':
      return '`kvctl backup status` shows more.';
    case 'foreign-data':
      return 'Check that the right disk is mounted.';
    case 'exited':
      return { code: 'read-logs', member: name };
  }
}

function quorumRemedy(observation: Observation): string {
  const { members, isPracticeDown } = observation;
  if (isPracticeDown === true) return advise(observation, { code: 'run-practice' });
  if (observation.isRecovering === true) return advise(observation, { code: 'finish-recovery' });
  const { length } = votersOf(observation);
  const rule = `The cluster serves only while ${length - spareOf(length)} of its voters run and reach each other.`;
  if (members.every((each) => awaitsNewData(observation, each)))
    return 'The folder has a restore that is not applied yet.';
  if (hasIntactMajority(observation)) {
    const held = members
      .filter((each) => verdictOf(observation, each).state === 'maintenance')
      .map(({ name }): Advice => ({ code: 'end-maintenance', member: name }));
    return advise(observation, rule, ...held, { code: 'recover-if-lasting' });
  }
  const isEmpty =
    members.some(({ machine }) => machine.state === 'seen') &&
    !members.some((each) => hasData(observation, each));
  return advise(observation, rule, { code: isEmpty ? 'recover-unless-new' : 'recover' });
}

function memberFindings(observation: Observation, member: MemberObservation): Finding[] {
  const { name, machine, intent, direct } = member;
  const findings: Finding[] = [];
  const add = (code: Finding['code'], text: string, remedy: string): void =>
    void findings.push({ code, member: name, text, remedy });
  const { state, fact } = verdictOf(observation, member);
  const installed = installedOf(observation, member);
  const occupant = occupantOf(member);
  const roster = confirmedRosterOf(observation);
  const remedy = stateRemedy(observation, member, state);
  const isRemoved = roster !== undefined && installed !== undefined && !entryOf(roster, installed);
  const [movedTo] =
    (roster && !entryOf(roster, member) && roster.find((each) => each.name === name)?.peerUrls) ||
    [];
  if (movedTo !== undefined && !awaitsNewData(observation, member)) {
    const text = `the cluster has ${name} at ${movedTo}, so ${observation.dir} is an outdated copy`;
    add(
      'folder-ahead',
      text,
      advise(observation, 'Do not start the member at its old address.', { code: 'sync' }),
    );
  } else if (intent.isEvicted || (isRemoved && installed.dataId === intent.dataId)) {
    const replace = advise(observation, { code: 'replace-removed', member: name });
    add('removed', `the cluster no longer has ${name}`, replace);
  } else if (occupant !== undefined && installed === undefined) {
    const owner = occupant.clusterId === observation.clusterId ? 'this' : 'another';
    const text = `the machine of ${name} has the member ${occupant.name} of ${owner} cluster`;
    add('folder-other-member', text, `Check the address of ${name}.`);
  } else if (remedy !== undefined) add('member', `${name} ${fact}`, remedy);
  else if (state === 'serving' && direct.state !== 'responds') {
    const text = `${name} serves, but not this workstation (${direct.reason})`;
    add('member', text, "Check the firewall, the clocks and root's certificate.");
  }
  const { outrankedMs = 0, heldMs = 0 } = (direct.state === 'responds' && direct.leadership) || {};
  if (outrankedMs >= OUTRANKED_MS_MAX) {
    add(
      'leader-outranked',
      `${name} has led for ${minutesOf(outrankedMs)} minutes, although another voter has a higher priority`,
      heldMs > 0
        ? `An operator has moved the leadership there, which holds for another ${minutesOf(heldMs)} minutes.`
        : 'Check that the other members are healthy. `kvctl move-leader` then ends their wait.',
    );
  }
  if (machine.state === 'failed')
    add('machine', `the machine of ${name} could not be asked: ${machine.reason}`, '');
  for (const { code, text } of installed?.problems ?? [])
    add(code, `on the machine of ${name}, ${text}`, advise(observation, machineRemedy(name, code)));
  const expiresMs = installed?.certificate?.notAfterMs ?? Infinity;
  if (expiresMs - observation.nowMs < EXPIRY_WARNING_MS) {
    const verb = expiresMs < observation.nowMs ? 'expired' : 'expires';
    add(
      'certificate',
      `the certificate of ${name} ${verb} on ${dayOf(expiresMs)}`,
      advise(observation, { code: 'renew' }),
    );
  }
  return findings;
}

function folderFindings(observation: Observation): Finding[] {
  const namesWith = (drift: Drift): string =>
    observation.members
      .filter((each) => !each.intent.isEvicted && driftOf(observation, each) === drift)
      .map(({ name }) => name)
      .join(', ');
  const [ahead, behind] = [namesWith('ahead'), namesWith('behind')];
  if (ahead !== '') {
    const text = `${observation.dir} is an outdated copy: it lacks changes that are installed on ${ahead}`;
    const remedy = advise(observation, { code: 'sync' });
    return [{ code: 'folder-ahead', member: null, text, remedy }];
  }
  // `sync` makes an outdated copy the current one, but cannot learn the revocations that it has missed.
  const { names, serials } = missedRevocations(observation, observation.members);
  if (serials.length > 0) {
    const text = `${observation.dir} lacks revocations that are installed on ${names.join(', ')}`;
    const remedy = advise(observation, { code: 'revoke', serials });
    return [{ code: 'folder-lacks-revocation', member: null, text, remedy }];
  }
  if (behind === '' || awaitsRecovery(observation)) return [];
  const remedy = advise(observation, { code: 'apply' }, 'With --dry-run, it lists them.');
  const text = `the folder has changes that have not reached ${behind}`;
  return [{ code: 'folder-behind', member: null, text, remedy }];
}

/** Two members that each have a quorum belong to one cluster only if each lists the other. */
function splitFindings({ members }: Observation): Finding[] {
  const serving = members.flatMap(({ direct, ...member }) =>
    direct.state === 'responds' && direct.hasQuorum ? [{ ...member, ...direct }] : [],
  );
  const [pair] = serving.flatMap((a) =>
    serving
      .filter((b) => a.etcdId !== b.etcdId || entryOf(a.roster, b) === undefined)
      .map((b) => `${a.name} and ${b.name}`),
  );
  if (pair === undefined) return [];
  const text = `${pair} serve as two separate clusters, and both accept writes`;
  const remedy = 'Stop the members of one of them at once.';
  return [{ code: 'split', member: null, text, remedy }];
}

export function statusOf(observation: Observation): Status {
  const voters = votersOf(observation);
  const quorum = hasQuorum(voters);
  const noQuorum: Finding = {
    code: 'no-quorum',
    member: null,
    text: 'no member was seen in a quorum',
    remedy: quorumRemedy(observation),
  };
  const clocks = wrongClocksOf(observation).map(({ name, text }): Finding => ({
    code: 'clock',
    member: name ?? null,
    text,
    remedy: 'Certificates depend on it. Correct it, for example with `timedatectl set-ntp true`.',
  }));
  return {
    format: 1,
    hasQuorum: quorum ?? null,
    voters: voters.length,
    serving: voters.filter(({ standing }) => standing === 'serves').length,
    members: observation.members.map((member) => rowOf(observation, member)),
    problems: [
      ...splitFindings(observation),
      ...(quorum === true ? [] : [noQuorum]),
      ...clocks,
      ...observation.members.flatMap((member) => memberFindings(observation, member)),
      ...folderFindings(observation),
    ],
  };
}

/** To show something else, add a field to `MemberStatus` and a column here. A column without any value is left out. */
const COLUMNS: Readonly<
  Record<string, (row: MemberStatus, rows: readonly MemberStatus[]) => string | null | undefined>
> = {
  MEMBER: ({ name }) => name,
  MACHINE: ({ machine }) => machine,
  STATE: ({ state, isLeader: leads }) => (leads && state === 'serving' ? 'leader' : state),
  PRIORITY: ({ leaderPriority }, rows) =>
    rows.some((row) => row.leaderPriority) ? leaderPriority?.toString() : null,
  REVISION: ({ revision }) => revision?.toString(),
  RELEASE: ({ release }) => release,
  CLOCK: ({ clockOffsetMs: ms }) => (ms === null ? ms : isOff(ms) ? describeOffset(ms) : 'ok'),
  CERTIFICATE: ({ certificateExpires }) => certificateExpires?.slice(0, 10),
  BACKUP: ({ backupTarget }) => backupTarget,
  FOLDER: ({ folder }) => folder,
};

function tableOf(rows: readonly MemberStatus[]): string[] {
  const columns = Object.entries(COLUMNS)
    .filter(([, cellOf]) => rows.some((row) => cellOf(row, rows)))
    .map(([title, cellOf]) => [title, ...rows.map((row) => cellOf(row, rows) ?? '-')])
    .map((cells) =>
      cells.map((cell) => cell.padEnd(Math.max(...cells.map(({ length }) => length)))),
    );
  return Array.from({ length: rows.length + 1 }, (_, line) =>
    columns
      .map((cells) => cells[line])
      .join('  ')
      .trimEnd(),
  );
}

export function describeStatus({ members, problems, voters, serving }: Status): string[] {
  const spare = spareOf(voters) - (voters - serving);
  const margin =
    spare < 0 ? '' : spare === 0 ? ', and none can be spared' : `, and ${spare} can be spared`;
  return [
    ...tableOf(members),
    '',
    `Voters that serve: ${serving} of ${voters}${margin}.${problems.length === 0 ? ' No problem was found.' : ''}`,
    ...problems.map(({ text, remedy }) => `Problem: ${text}. ${remedy}`.trimEnd()),
  ];
}
