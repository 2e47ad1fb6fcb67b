/** Turns an observation into what `kvutl cluster status` shows: a row for each member, and the problems with their remedies. */
import { OUTRANKED_MS_MAX } from '@kv/base/recipe';
import type { MachineProblem } from '../model/machine-report.js';
import type { MemberObservation, Observation } from '../model/observation.js';
import { describeOffset, isOff, offsetOf, wrongClocksOf } from './clocks.js';
import { driftOf, missedRevocations, type Drift } from './drift.js';
import { spareOf } from './majority.js';
import { onCluster, onMembers, revokeCommand } from './operations.js';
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
  const { name, place, direct } = member;
  const { programs, certificate, backupTarget } = installedOf(observation, member) ?? {};
  return {
    name,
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

function installRemedy(observation: Observation, { name, machine }: MemberObservation): string {
  const apply = onCluster(observation, 'apply');
  if (machine.state !== 'seen' || machine.report.programs !== '') return `Run ${apply}.`;
  // Without a member's name, an archive would upgrade and restart those that serve.
  return hasQuorum(votersOf(observation)) === true
    ? `Run ${apply}. If its machine lacks the programs, first run ${onCluster(observation, 'apply', name, '--archive', 'FILE')}.`
    : `Run ${apply}, with --archive FILE if its machine lacks the programs.`;
}

function stateRemedy(
  observation: Observation,
  member: MemberObservation,
  state: MemberState,
): string | undefined {
  const { name } = member;
  const logs = onCluster(observation, 'logs', name);
  switch (state) {
    case 'serving':
    case 'maintenance':
      return undefined;
    case 'stopped':
      if (awaitsNewData(observation, member))
        return `Do not start it, because the folder has a restore or a replacement for it. Run ${onCluster(observation, 'apply')}.`;
      return isUnlisted(observation, member)
        ? 'The members that run do not list it, so it was probably removed. Bring the others back first.'
        : `${logs} may say why. Start it with ${onMembers(observation, 'start', [name])}.`;
    case 'hung':
      return `Read ${logs}, and then run ${onCluster(observation, 'restart', name)}.`;
    case 'not-installed':
      return installRemedy(observation, member);
    case 'disconnected':
    case 'unknown':
      // Only a quorum can replace a member.
      return hasQuorum(votersOf(observation)) === true
        ? `Check its machine and the network. If the machine is lost, run ${onCluster(observation, 'replace', `${name}=HOST`)}.`
        : 'Check its machine and the network. If a majority is lost for good, see "Recover from a lost quorum" in docs/guides/members.md.';
    case 'learner':
    case 'no-quorum':
    case 'waiting':
    case 'running':
      return `If that lasts, read ${logs}.`;
  }
}

function machineRemedy(
  observation: Observation,
  name: string,
  code: MachineProblem['code'],
): string {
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
      return `Read ${onCluster(observation, 'logs', name)}.`;
  }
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
  if (intent.isEvicted || (isRemoved && installed.dataId === intent.dataId)) {
    const replace = onCluster(observation, 'replace', name);
    add('removed', `the cluster no longer has ${name}`, `Do not start it. Run ${replace}.`);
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
    add(code, `on the machine of ${name}, ${text}`, machineRemedy(observation, name, code));
  const expiresMs = installed?.certificate?.notAfterMs ?? Infinity;
  if (expiresMs - observation.nowMs < EXPIRY_WARNING_MS) {
    const verb = expiresMs < observation.nowMs ? 'expired' : 'expires';
    add(
      'certificate',
      `the certificate of ${name} ${verb} on ${dayOf(expiresMs)}`,
      `Run ${onCluster(observation, 'renew')}, and apply the folder.`,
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
    const remedy = `Use the current copy. If that is lost, run ${onCluster(observation, 'sync')}.`;
    return [{ code: 'folder-ahead', member: null, text, remedy }];
  }
  // `sync` makes an outdated copy the current one, but cannot learn the revocations that it has missed.
  const { names, serials } = missedRevocations(observation, observation.members);
  if (serials.length > 0) {
    const text = `${observation.dir} lacks revocations that are installed on ${names.join(', ')}`;
    const remedy = `Run ${revokeCommand(observation, serials)}, and apply the folder.`;
    return [{ code: 'folder-lacks-revocation', member: null, text, remedy }];
  }
  if (behind === '') return [];
  const remedy = `Run ${onCluster(observation, 'apply')}. With --dry-run, it lists them.`;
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
    remedy: `The cluster serves only while ${voters.length - spareOf(voters.length)} of its voters run and reach each other.`,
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
