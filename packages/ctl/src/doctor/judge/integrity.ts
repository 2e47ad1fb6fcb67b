/** Reports the damage that members have found in themselves. A member that has exited for it is reported through its peers' metrics. */
import { canRepair, refusedRepairs } from './autopilot.js';
import {
  canAddAutopilot,
  clusterStep,
  everyMetrics,
  isWaiting,
  labelOfId,
  type Cluster,
} from './cluster.js';
import { findConflicts } from './conflict.js';
import { findDivergence } from './divergence.js';
import type { FindingId, Notes, Step } from './finding.js';
import { findLostWrites } from './lost-writes.js';
import { capitalized } from './text.js';

const REPLACE =
  'Remove it and add a new member with an empty data directory. A removed member cannot rejoin.';
const AWAIT =
  'With --autopilot, the member asks for a repair while its process runs, so start it if it has exited. If the cluster refuses the repair, the member exits again, and its last log line says what to do.';
const RUNS =
  'Leave the member running. Its own report, in another finding, says what it waits for.';
const PREVENT = 'With --autopilot on all members, a cluster repairs such damage by itself.';

interface Kind {
  readonly id: FindingId;
  /** Continues a sentence whose subject is the member. */
  readonly problem: string;
  readonly advice: string;
}

/** By the label `kind` of the metric `kv_integrity_finding`. */
const KINDS: ReadonlyMap<string, Kind> = new Map<string, Kind>([
  [
    'damaged',
    {
      id: 'store-damaged',
      problem: 'has a damaged store',
      advice: `Check its disk. ${REPLACE} If the cluster needs it for a quorum, first start or add other voters. If it is the only member, restore a backup.`,
    },
  ],
  [
    'differs',
    {
      id: 'store-differs',
      problem: 'has other data than the majority of the voters',
      advice: `Keep a copy of its data directory. ${REPLACE}`,
    },
  ],
  [
    'rolled-back',
    {
      id: 'disk-rolled-back',
      problem: 'has a data directory that was rolled back or emptied',
      advice: `It has forgotten votes or writes that it had acknowledged. ${REPLACE}`,
    },
  ],
  [
    'disputed',
    {
      id: 'stores-disagree',
      problem: 'has other data than another voter, and no majority decides between them',
      advice:
        'Start the voters that are down, so that a majority can decide. Otherwise compare the members with `kvctl endpoint hashkv --cluster`, keep copies of their data directories, and replace the one that is wrong.',
    },
  ],
]);

export function checkIntegrity(cluster: Cluster, notes: Notes): void {
  for (const { label, metrics } of everyMetrics(cluster, notes)) {
    if (metrics.damage !== undefined) continue;
    notes.gap(`${metrics.isEtcd ? 'etcd' : label} does not check its data continuously`);
  }
  findConflicts(cluster, notes);
  findLostWrites(cluster, notes);
  findDivergence(cluster, notes);
  for (const { memberId, kind, reporters } of reportedDamage(cluster)) {
    // The check of autopilot reports the repair.
    if (cluster.repairing.has(memberId)) continue;
    const isDecided = kind.id !== 'stores-disagree';
    notes.find({
      id: kind.id,
      summary: `${capitalized(labelOfId(cluster, memberId))} ${kind.problem}.`,
      evidence: reporters.map((label) => `${label} reports it, and has the details in its log`),
      advice: isDecided ? withAutopilotAdvice(cluster, memberId, kind.advice) : kind.advice,
      steps: isDecided ? removalSteps(cluster, memberId) : [],
    });
  }
}

function withAutopilotAdvice(cluster: Cluster, id: string, advice: string): string {
  if (isWaiting(cluster, id)) return RUNS;
  if (canAddAutopilot(cluster)) return `${advice} ${PREVENT}`;
  return canRepair(cluster, id) ? AWAIT : advice;
}

/** Whether a finding says that the member must be replaced, so that it is wrong to advise starting it again. */
export function mustBeReplaced(cluster: Cluster, id: string): boolean {
  if (refusedRepairs(cluster).includes(id)) return true;
  return reportedDamage(cluster).some(
    ({ memberId, kind }) => memberId === id && kind.id !== 'stores-disagree',
  );
}

interface Damage {
  readonly memberId: string;
  readonly kind: Kind;
  readonly reporters: string[];
}

function reportedDamage({ responders, members }: Cluster): readonly Damage[] {
  const found = new Map<string, Damage>();
  for (const { label, endpoint } of responders) {
    for (const { memberId, kind: name } of endpoint.now.metrics.value?.damage ?? []) {
      const kind = KINDS.get(name);
      // A peer keeps a finding for a moment after the member was removed.
      if (kind === undefined || members?.some(({ id }) => id === memberId) === false) continue;
      const damage = found.get(`${memberId} ${name}`) ?? { memberId, kind, reporters: [] };
      damage.reporters.push(label);
      found.set(`${memberId} ${name}`, damage);
    }
  }
  return [...found.values()];
}

/** Proposes the removal only of a member that has exited and gets no repair. One that still runs is needed for the quorum, or is about to exit. */
function removalSteps(cluster: Cluster, id: string): readonly Step[] {
  if (isWaiting(cluster, id) || canRepair(cluster, id)) return [];
  const hasExited = cluster.absent.some((member) => member.id === id);
  return hasExited && cluster.hasQuorum ? [clusterStep(cluster, ['member', 'remove', id])] : [];
}
