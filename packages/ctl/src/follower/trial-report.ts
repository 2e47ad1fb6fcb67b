/** The report of `kvctl trial`. It turns what the follower and the source's members have said into a verdict, as data and as text. No I/O. */
import type { CheckResult } from '@kv/base/preflight';
import { bytesText } from '@kv/base/sizes';
import type { FollowSourceMember, FollowStatusResponse } from '@kv/proto/follow';
import type { PromotionCheck } from '../doctor/judge/facts.js';
import { promotionLines } from '../doctor/judge/promotion.js';
import { counted, durationText, printable, timeText } from '../doctor/judge/text.js';
import { sentencesOf, takeoverChecksOf } from './takeover-checks.js';

/** What a process reports on `/metrics`. A value is undefined if it does not export that metric. */
export interface Usage {
  readonly residentBytes: number | undefined;
  readonly isEtcd: boolean;
}

export interface TrialFacts {
  readonly nowMs: number;
  readonly status: FollowStatusResponse;
  /** By member ID. A text says why the member's metrics could not be read. */
  readonly usages: ReadonlyMap<bigint, Usage | string>;
}

export interface TrialMember {
  readonly id: string;
  readonly name: string;
  readonly clientUrls: readonly string[];
  readonly isLearner: boolean;
  readonly isLeader: boolean;
  readonly version: string | null;
  readonly sizeBytes: number | null;
  readonly inUseBytes: number | null;
  readonly memoryBytes: number | null;
  /** Why `memoryBytes` is null. */
  readonly metricsError: string | null;
}

/** This is the JSON output, so scripts depend on its names. Revisions are strings, as in the output of `log`. */
export interface Trial {
  /** `incomplete` means that no difference was found, but that the follower does not follow now or has compared no hash yet. After a promotion, the verdict covers the time until then. */
  readonly verdict: 'equal' | 'different' | 'incomplete';
  readonly state: string;
  readonly problem: string;
  readonly hint: string;
  readonly source: { readonly clusterId: string; readonly endpoints: readonly string[] };
  readonly since: string | null;
  /** When the member was promoted. `revision` is then the last one that came from the source. */
  readonly promoted: string | null;
  readonly followedSeconds: number;
  readonly revision: string;
  readonly revisionsCompared: number;
  readonly hashesCompared: number;
  readonly lastEqualHash: { readonly revision: string; readonly time: string | null } | null;
  readonly differences: readonly Readonly<{
    time: string | null;
    revision: string;
    blame: string;
    text: string;
  }>[];
  readonly lag: Readonly<Record<'revisions' | 'nowMs' | 'p50Ms' | 'p99Ms' | 'maxMs', number>>;
  readonly history: {
    readonly oldestRevision: string;
    readonly oldestTime: string | null;
    readonly keptFiles: readonly string[];
    /** Present if the history is shorter than `--follow-history` for lack of room. */
    readonly short?: { readonly problem: string; readonly hint: string };
  };
  readonly follower: Readonly<Record<'sizeBytes' | 'inUseBytes' | 'memoryBytes', number>>;
  readonly members: readonly TrialMember[];
  readonly auth: {
    readonly isEnabled: boolean;
    readonly users: readonly string[];
    readonly roles: readonly string[];
    readonly asOf: string | null;
  };
  readonly leases: number;
  readonly takeover: readonly string[];
  /** The checks that a member makes before its takeover, as far as the follower knows their facts. */
  readonly takeoverChecks: readonly CheckResult[];
  /** What a promotion of the follower would lose. */
  readonly notCopied: readonly string[];
  readonly promotionChecks?: readonly PromotionCheck[];
  readonly notTested: readonly string[];
}

const NOT_TESTED: readonly string[] = [
  'The evaluation of transactions. The follower stores their results, and never decides a comparison.',
  'The speed of writes, and the load of your clients: their reads, watches and connections stay on the source.',
  'The expiry of leases, and the permissions of users other than root.',
  'Elections and replication, because the follower is one process.',
  "What a takeover reads from a member's disk: its log, its flags, and any keys of the v2 API.",
];

const BLAMES: Readonly<Record<string, string>> = {
  'source-member': 'one member of the source differs from the follower and from a second member',
  follower: 'the follower differs from two members of the source',
  history: "the source's revisions do not continue the follower's",
  undecided: 'it is unknown which side is right',
};

/** This store reports the version 3.7, so only etcd reports one of these. */
const OLDER_ETCD = /^3\.[56]\./;

const timeOf = (ms: bigint): string | null => (ms > 0n ? timeText(Number(ms)) : null);

export function trialOf({ nowMs, status, usages }: TrialFacts): Trial {
  const { state, hashesCompared, differences, sinceMs } = status;
  const isPromoted = state === 'promoted';
  const isComplete = (state === 'following' || isPromoted) && hashesCompared > 0n;
  // A follower that does not follow now has been following only until it was last current.
  const untilMs = state === 'following' ? nowMs : Number(status.currentMs);
  const members = status.sourceMembers.map((member) => memberOf(member, usages.get(member.id)));
  const takeoverChecks = isPromoted ? [] : takeoverChecksOf(status.sourceMembers);
  return {
    verdict: differences.length > 0 ? 'different' : isComplete ? 'equal' : 'incomplete',
    state,
    problem: status.problem,
    hint: status.hint,
    source: { clusterId: status.sourceClusterId.toString(16), endpoints: status.endpoints },
    since: timeOf(sinceMs),
    promoted: timeOf(status.promotedMs),
    followedSeconds: sinceMs > 0n ? Math.max(0, Math.round((untilMs - Number(sinceMs)) / 1000)) : 0,
    revision: String(isPromoted ? status.promotedRevision : (status.header?.revision ?? 0n)),
    revisionsCompared: Number(status.revisionsFollowed),
    hashesCompared: Number(hashesCompared),
    lastEqualHash:
      status.hashRevision > 0n
        ? { revision: String(status.hashRevision), time: timeOf(status.hashMs) }
        : null,
    differences: differences.map(({ timeMs, revision, blame, text }) => ({
      time: timeOf(timeMs),
      revision: String(revision),
      blame,
      text,
    })),
    lag: {
      revisions: Number(status.lagRevisions),
      nowMs: Number(status.lagMs),
      p50Ms: Number(status.lagP50Ms),
      p99Ms: Number(status.lagP99Ms),
      maxMs: Number(status.lagMaxMs),
    },
    history: {
      oldestRevision: String(status.oldestRevision),
      oldestTime: timeOf(status.oldestMs),
      keptFiles: status.keptFiles,
      ...(status.historyProblem !== undefined && {
        short: { problem: status.historyProblem, hint: status.historyHint ?? '' },
      }),
    },
    follower: {
      sizeBytes: Number(status.dbSize),
      inUseBytes: Number(status.dbSizeInUse),
      memoryBytes: Number(status.memoryBytes),
    },
    members,
    auth: {
      isEnabled: status.sourceAuthEnabled,
      users: status.users,
      roles: status.roles,
      asOf: timeOf(status.usersMs),
    },
    leases: Number(status.leases),
    takeover: isPromoted
      ? []
      : [
          ...sentencesOf(takeoverChecks, 'refused'),
          ...sentencesOf(takeoverChecks, 'warning'),
          ...takeoverNotes(members, status.sourceAuthEnabled, [...usages.values()]),
        ],
    takeoverChecks,
    notCopied: isPromoted ? [] : notCopiedFrom(status, usages),
    promotionChecks: status.promotion?.checks ?? [],
    notTested: NOT_TESTED,
  };
}

/** Only a cluster whose members all run this store can have its features. A member whose program is unknown may be one of those. */
export function notCopiedFrom(
  { sourceMembers, sourceIsEtcd }: FollowStatusResponse,
  usages: TrialFacts['usages'],
): readonly string[] {
  if (sourceMembers.some(({ version }) => OLDER_ETCD.test(version))) return [];
  const programs = [...usages.values()].filter((usage) => typeof usage === 'object');
  if (programs.some(({ isEtcd }) => isEtcd)) return [];
  // This machine often lacks the certificate for the source's metrics, which the follower has.
  if (programs.length === 0 && sourceIsEtcd === true) return [];
  const isOurs = programs.length > 0 || sourceIsEtcd === false;
  const start = isOurs ? "The source's" : 'If the source runs this store, its';
  return [
    `${start} quotas are not copied. Set them again with \`kvctl quota set\` after the promotion.`,
    `${start} results of idempotency keys are not copied, so the promoted member refuses the retry of a write that was sent to the source.`,
  ];
}

function memberOf(member: FollowSourceMember, usage: Usage | string | undefined): TrialMember {
  const hasResponded = member.version !== '';
  const memoryBytes = typeof usage === 'object' ? (usage.residentBytes ?? null) : null;
  const error = typeof usage === 'string' ? usage : 'it does not report its memory';
  return {
    id: member.id.toString(16),
    name: member.name,
    clientUrls: member.clientUrls,
    isLearner: member.isLearner,
    isLeader: member.isLeader,
    version: hasResponded ? member.version : null,
    sizeBytes: hasResponded ? Number(member.dbSize) : null,
    inUseBytes: hasResponded ? Number(member.dbSizeInUse) : null,
    memoryBytes,
    metricsError: memoryBytes === null ? error : null,
  };
}

const nameOf = ({ name, id }: TrialMember): string => (name === '' ? id : name);
const namesOf = (members: readonly TrialMember[]): string => members.map(nameOf).join(', ');

function takeoverNotes(
  members: readonly TrialMember[],
  hasAuth: boolean,
  usages: readonly (Usage | string)[],
): readonly string[] {
  if (members.length === 0) {
    return ['The members are unknown, because this process has not reached the source yet.'];
  }
  const notes: string[] = [];
  const programs = usages.filter((usage) => typeof usage === 'object');
  if (programs.length === members.length && programs.every(({ isEtcd }) => !isEtcd)) {
    notes.push('All members run this store already, so there is nothing to take over.');
  }
  const learners = members.filter(({ isLearner }) => isLearner);
  if (learners.length > 0) notes.push(`Learners must be taken over too: ${namesOf(learners)}.`);
  const versions = [...new Set(members.flatMap(({ version }) => version ?? []))].sort();
  if (versions.length > 1) {
    notes.push(`The members run different versions: ${versions.join(', ')}.`);
  }
  if (hasAuth) {
    notes.push(
      "Authentication is on. A takeover keeps users and roles, and its commands need root's credentials.",
    );
  }
  return notes;
}

const VERDICTS: Readonly<Record<Trial['verdict'], string>> = {
  equal: 'The follower stores the same as its source.',
  different: 'The follower has found a difference.',
  incomplete: 'No difference was found, but the trial is incomplete.',
};

/** No line contains a control character. */
export function trialLines(trial: Trial): readonly string[] {
  const { source, lag, history, auth, lastEqualHash: hash } = trial;
  const at = (time: string | null): string => (time === null ? '' : ` (${time})`);
  const list = (names: readonly string[]): string => names.join(', ') || 'none';
  const differences = trial.differences.map(
    ({ revision, time, blame, text }) =>
      `  - at revision ${revision}${at(time)}, ${BLAMES[blame] ?? blame}: ${text}`,
  );
  const followed = [
    'Followed',
    `for ${durationText(1000 * trial.followedSeconds)}, up to revision ${trial.revision}`,
  ];
  const compared = [
    'Compared',
    `${counted(trial.revisionsCompared, 'revision')} and ${trial.hashesCompared} ${trial.hashesCompared === 1 ? 'hash' : 'hashes'}` +
      (hash === null ? '' : `, last equal at revision ${hash.revision}${at(hash.time)}`),
  ];
  const differenceCount = [
    'Differences',
    differences.length === 0 ? 'none' : String(differences.length),
  ];
  const { promotionChecks: checks = [] } = trial;
  const passed = checks.filter(({ outcome }) => outcome === 'passed').map(({ check }) => check);
  if (trial.state === 'promoted') {
    return [
      `The member was promoted${at(trial.promoted)}, and no longer follows.`,
      '',
      ...columns([['Source', `cluster ${source.clusterId}`], followed, compared, differenceCount]),
      ...differences,
      ...(checks.length === 0 ? [] : promotionLines(checks)),
    ].map(printable);
  }
  return [
    VERDICTS[trial.verdict],
    ...stateLines(trial),
    ...(history.short === undefined
      ? []
      : [`Warning: ${history.short.problem}`, `Hint: ${history.short.hint}`]),
    '',
    ...columns([
      ['Source', `cluster ${source.clusterId} at ${source.endpoints.join(',')}`],
      followed,
      compared,
      [
        'Lag',
        `${lag.nowMs} ms and ${counted(lag.revisions, 'revision')} now; median ${lag.p50Ms} ms, p99 ${lag.p99Ms} ms, maximum ${lag.maxMs} ms`,
      ],
      [
        'History',
        `back to revision ${history.oldestRevision}` +
          (history.oldestTime === null
            ? ''
            : `; times can be looked up from ${history.oldestTime} on`),
      ],
      ...history.keptFiles.map((file) => [
        'Gap',
        `an earlier store is in ${file}. If the source was restored, that file may hold writes that the source has lost`,
      ]),
      ...missingRows(history),
      differenceCount,
    ]),
    ...differences,
    '',
    ...costLines(trial),
    '',
    'What a takeover would meet:',
    `  - ${trial.members.length === 0 ? 'An unknown number of members' : counted(trial.members.length, 'member')} and ${counted(trial.leases, 'lease')}.`,
    `  - Users${at(auth.asOf)}: ${list(auth.users)}. Roles: ${list(auth.roles)}. Authentication is ${auth.isEnabled ? 'on' : 'off'}.`,
    ...trial.takeover.map((note) => `  - ${note}`),
    ...sentencesOf(trial.takeoverChecks, 'not-checked').map((note) => `  - ${note}`),
    '',
    ...(trial.notCopied.length === 0
      ? []
      : ['What a promotion would lose:', ...trial.notCopied.map((note) => `  - ${note}`), '']),
    'The checks before a promotion:',
    `  - Passed: ${list([...new Set(passed)])}.`,
    ...promotionLines(checks).map((line) => `  - ${line}`),
    '',
    'What a trial does not test:',
    ...trial.notTested.map((note) => `  - ${note}`),
  ].map(printable);
}

/** Names the revisions between the newest kept file, whose name has its last revision, and the present history. */
function missingRows({ keptFiles, oldestRevision }: Trial['history']): readonly string[][] {
  const ends = keptFiles.flatMap((file) => /revision-(\d+)-\w+\.db$/.exec(file)?.[1] ?? []);
  const first = Math.max(...ends.map(Number)) + 1;
  const last = Number(oldestRevision) - 1;
  if (ends.length === 0 || first > last) return [];
  const span = first === last ? `revision ${first} is` : `revisions ${first} to ${last} are`;
  return [['Missing', `${span} neither in a kept file nor in the history`]];
}

function stateLines({ state, problem, hint, hashesCompared }: Trial): readonly string[] {
  if (state !== 'following') {
    const why = problem === '' ? '' : `: ${problem}`;
    return [`It is not following now (${state})${why}`, ...(hint === '' ? [] : [`Hint: ${hint}`])];
  }
  if (hashesCompared > 0) return [];
  return [
    "No hash has been compared yet. That happens at the source's next compaction, or at once with --compare.",
  ];
}

function costLines({ follower, members }: Trial): readonly string[] {
  const sizes = (of: Pick<TrialMember, keyof Trial['follower']>): readonly string[] =>
    [of.sizeBytes, of.inUseBytes, of.memoryBytes].map((bytes) =>
      bytes === null ? 'unknown' : bytesText(bytes),
    );
  const roleOf = ({ isLeader, isLearner }: TrialMember): string =>
    isLeader ? ' (leader)' : isLearner ? ' (learner)' : '';
  return [
    ...columns([
      ['PROCESS', 'VERSION', 'STORE', 'IN USE', 'MEMORY'],
      ['the follower', '', ...sizes(follower)],
      ...members.map((each) => [
        nameOf(each) + roleOf(each),
        each.version ?? 'unknown',
        ...sizes(each),
      ]),
    ]),
    "The follower's figures include its longer history, and the source's include serving its clients. Memory is resident memory.",
    ...members.flatMap((each) =>
      each.metricsError === null
        ? []
        : [`The memory of ${nameOf(each)} is unknown: ${each.metricsError}.`],
    ),
  ];
}

function columns(rows: readonly (readonly string[])[]): readonly string[] {
  const widthOf = (at: number): number => Math.max(...rows.map((row) => row[at]?.length ?? 0));
  return rows.map((row) =>
    row
      .map((cell, at) => cell.padEnd(widthOf(at)))
      .join('  ')
      .trimEnd(),
  );
}
