/** Runs every check on the facts. This folder imports only pure modules of `@kv/base`, and does no I/O, so that it also runs in a browser. */
import { checkAlarms } from './alarms.js';
import { checkAutopilot } from './autopilot.js';
import { checkBackup } from './backup.js';
import { checkClocks } from './clocks.js';
import { clusterOf, stateOf, type Cluster } from './cluster.js';
import { checkCopyAccess } from './copy-access.js';
import { checkEndpoints } from './endpoints.js';
import type { Facts } from './facts.js';
import {
  Notes,
  SEVERITIES,
  type Finding,
  type FindingId,
  type Limits,
  type Restart,
  type Severity,
  type Step,
} from './finding.js';
import { throughFolder } from './folder-advice.js';
import { checkFollower } from './follower.js';
import { checkFounding } from './founding.js';
import { checkFreeSpace } from './free-space.js';
import { checkIntegrity } from './integrity.js';
import { checkMembers } from './members.js';
import { checkMemory } from './memory.js';
import { checkPrefixQuotas } from './prefix-quotas.js';
import { checkPriorities } from './priorities.js';
import { checkPromotion } from './promotion.js';
import { checkQuorum } from './quorum.js';
import { checkRecipe } from './recipe.js';
import { checkResources } from './resources.js';
import { checkCompaction, checkQuota } from './space.js';
import { checkBeforeTakeover, hasEtcd } from './takeover.js';
import { checkTasks, reportsTasks } from './tasks.js';
import { printable } from './text.js';
import { checkDisks, checkElections } from './timing.js';
import { checkCertificates, checkEncryption } from './tls.js';
import { checkVersions } from './versions.js';
import { checkWatchers } from './watchers.js';

/** `found` has the findings of the checks before this one. */
type Check = (
  cluster: Cluster,
  notes: Notes,
  limits: Limits,
  found: ReadonlySet<FindingId>,
) => void;

/** Scripts depend on these names. */
const CHECKS: Readonly<Record<string, Check>> = {
  endpoints: checkEndpoints,
  quorum: checkQuorum,
  members: checkMembers,
  elections: (cluster, notes) => {
    checkElections(cluster, notes);
    checkPriorities(cluster, notes);
  },
  disk: checkDisks,
  'free-space': checkFreeSpace,
  clocks: checkClocks,
  certificates: checkCertificates,
  encryption: (cluster, notes) => {
    checkEncryption(cluster, notes);
    checkCopyAccess(cluster, notes);
  },
  versions: checkVersions,
  alarms: checkAlarms,
  integrity: checkIntegrity,
  autopilot: (cluster, notes) => {
    checkFounding(cluster, notes);
    checkAutopilot(cluster, notes);
  },
  quota: (cluster, notes) => {
    checkQuota(cluster, notes);
    checkPrefixQuotas(cluster, notes);
  },
  compaction: checkCompaction,
  memory: checkMemory,
  resources: checkResources,
  watchers: checkWatchers,
  backup: checkBackup,
};

const recipe: Check = (cluster, notes, _, found) => {
  checkRecipe(cluster, notes, found);
};

/**
 * A follower is always one member, fails linearizable reads whenever its source is down, and compacts by itself. The advice of the checks
 * for those subjects would be wrong for it. The recipe applies only after a migration or a promotion.
 */
function checksOf(cluster: Cluster): readonly (readonly [string, Check])[] {
  const { responders } = cluster;
  const all = Object.entries(CHECKS);
  if (reportsTasks(cluster)) all.push(['tasks', checkTasks]);
  if (hasEtcd(cluster)) all.push(['takeover', checkBeforeTakeover]);
  if (!responders.some(({ endpoint }) => endpoint.now.metrics.value?.following)) {
    return hasEtcd(cluster) ? all : [...all, ['recipe', recipe]];
  }
  const others = all.filter(([name]) => !['quorum', 'members', 'compaction'].includes(name));
  return [...others, ['follower', checkFollower], ['promotion', checkPromotion]];
}

const MOST_SEVERE_FIRST: readonly Severity[] = ['critical', 'warning', 'info'];

export interface ReportedFinding extends Finding {
  readonly check: string;
  readonly severity: Severity;
  readonly steps: readonly Step[];
  readonly restarts: readonly Restart[];
}

export interface CheckResult {
  readonly name: string;
  /** `failed` has a warning or worse. `ignored` has only such findings as the user ignores. `incomplete` could not look at everything. */
  readonly status: 'passed' | 'failed' | 'ignored' | 'incomplete';
  /** What it could not look at, and why. */
  readonly notChecked: readonly string[];
}

export interface EndpointIdentity {
  readonly endpoint: string;
  readonly memberId: string;
  /** Undefined if the member knows none, or if its metrics are unavailable. */
  readonly identity: string | undefined;
}

/** No text in it contains a control character. */
export interface Diagnosis {
  /** `unknown` if no member could be examined. Otherwise the worst severity above `info`, or `ok`. */
  readonly status: 'ok' | 'warning' | 'critical' | 'unknown';
  /** The members that were examined. */
  readonly examined: readonly string[];
  /** The identity of the cluster at each endpoint that responded. */
  readonly identities?: readonly EndpointIdentity[];
  /** The most severe come first. */
  readonly findings: readonly ReportedFinding[];
  readonly checks: readonly CheckResult[];
}

export function diagnose(
  facts: Facts,
  limits: Limits,
  ignored: readonly FindingId[] = [],
): Diagnosis {
  const cluster = clusterOf(facts);
  const findings: ReportedFinding[] = [];
  const found = new Set<FindingId>();
  const checks = checksOf(cluster).map(([name, check]): CheckResult => {
    const notes = new Notes();
    check(cluster, notes, limits, found);
    for (const { id } of notes.findings) found.add(id);
    const kept = notes.findings.filter(({ id }) => !ignored.includes(id));
    findings.push(...kept.map((finding) => reported(name, finding)));
    return { name, status: statusOf(notes, kept), notChecked: [...notes.gaps].map(printable) };
  });
  const rank = ({ severity }: ReportedFinding): number => MOST_SEVERE_FIRST.indexOf(severity);
  findings.sort((a, b) => rank(a) - rank(b));
  const worst = findings[0]?.severity ?? 'info';
  const examined = cluster.responders.map(({ label }) => printable(label));
  const status = worst === 'info' ? 'ok' : worst;
  // The other checks take the members for one cluster. In a fork, their commands could remove a member from the wrong one.
  // After a divergence, they could remove the only copy of a write.
  const isSplit =
    found.has('members-diverged') ||
    findings.some(({ id }) => id === 'cluster-forked') ||
    found.has('different-clusters');
  return {
    status: examined.length === 0 ? 'unknown' : status,
    examined,
    identities: identitiesIn(facts),
    findings: findings.map((each) =>
      isSplit ? withoutChanges(each) : throughFolder(cluster, each),
    ),
    checks,
  };
}

/** Keeps only the commands that save a snapshot, which are safe at any member. */
function withoutChanges(finding: ReportedFinding): ReportedFinding {
  const steps = finding.steps.filter(({ args }) => args[0] === 'snapshot' && args[1] === 'save');
  return { ...finding, steps, restarts: [] };
}

function identitiesIn({ endpoints }: Facts): readonly EndpointIdentity[] {
  return endpoints.flatMap(({ url, now }) => {
    const [memberId, identity] = [stateOf(now)?.id, now.metrics.value?.identity];
    if (memberId === undefined) return [];
    return [{ endpoint: printable(url), memberId, identity: identity && printable(identity) }];
  });
}

function statusOf({ findings, gaps }: Notes, kept: readonly Finding[]): CheckResult['status'] {
  const isProblem = ({ id }: Finding): boolean => SEVERITIES[id] !== 'info';
  if (kept.some(isProblem)) return 'failed';
  if (gaps.size > 0) return 'incomplete';
  return findings.some(isProblem) ? 'ignored' : 'passed';
}

function reported(check: string, finding: Finding): ReportedFinding {
  const { id, summary, evidence, advice, task, steps = [], restarts = [] } = finding;
  // A quorum may be known only through a load balancer, which leaves a step without an endpoint.
  const isRunnable = steps.every(({ endpoints }) => endpoints.length > 0);
  return {
    id,
    check,
    severity: SEVERITIES[id],
    summary: printable(summary),
    evidence: evidence.map(printable),
    advice: printable(advice),
    ...(task && { task: { ...task, name: printable(task.name), cause: printable(task.cause) } }),
    steps: (isRunnable ? steps : []).map(({ endpoints, args }) => ({
      endpoints: endpoints.map(printable),
      args: args.map(printable),
    })),
    restarts: restarts.map(({ memberId, label, settings }) => ({
      memberId,
      label: printable(label),
      settings: settings.map(printable),
    })),
  };
}
