/** Reports the members that run but do not serve clients, with the reason and the hint that each gives itself. */
import { bytesText } from '@kv/base/sizes';
import {
  clusterStep,
  conflictReporters,
  memberStep,
  ownEndpoints,
  type Cluster,
  type Waiter,
} from './cluster.js';
import type { EndpointFacts, Waiting } from './facts.js';
import type { Finding, Notes } from './finding.js';
import { forkIn } from './forks.js';
import { capitalized, usageText } from './text.js';

/** Each continues a sentence whose subject is the member. A later release may have more phases. */
const PHASES: ReadonlyMap<string, string> = new Map([
  ['starting', 'is starting'],
  ['founding', 'is founding a cluster'],
  ['joining', 'is joining a cluster'],
  ['repairing', 'is waiting for its repair to finish'],
  ['restoring', 'is restoring its data'],
  ['taking-over', 'is taking over a data directory of etcd'],
]);

const NO_ACTION = 'Wait, and leave the member running. It continues by itself.';

export function findWaiting(cluster: Cluster, notes: Notes): void {
  const { endpoints } = cluster.facts;
  const own = ownEndpoints(endpoints);
  // The other checks leave out a member of another cluster, but its data must be saved before it is replaced.
  for (const endpoint of endpoints.filter((each) => !own.includes(each))) {
    if (endpoint.waiting?.phase !== 'withdrawn') continue;
    notes.find({
      id: 'wal-deleted',
      summary: `The member at ${endpoint.url} has lost its WAL while it ran, and has withdrawn from its cluster.`,
      evidence: [endpoint.waiting.reason],
      ...remedyOfOutsider(cluster, endpoint, 'different-clusters'),
    });
  }
  for (const waiter of cluster.waiters) {
    const { label, waiting, id } = waiter;
    // The finding about its lost writes has the only safe advice.
    if (id !== undefined && conflictReporters(cluster, id).length > 0) continue;
    if (waiting.phase === 'withdrawn') {
      notes.find({
        id: 'wal-deleted',
        summary: `${capitalized(label)} has lost its WAL while it ran, and has withdrawn from the cluster.`,
        evidence: [waiting.reason],
        ...remedyOfWithdrawn(cluster, waiter),
      });
      continue;
    }
    notes.find({
      id: 'member-waiting',
      summary: `${capitalized(label)} ${PHASES.get(waiting.phase) ?? 'is waiting'}, and does not serve clients yet.`,
      evidence: [waiting.reason, ...progressOf(waiting)],
      advice: waiting.hint === undefined ? NO_ACTION : `${capitalized(waiting.hint)}.`,
    });
  }
}

function progressOf({ doneBytes, totalBytes = 0 }: Waiting): readonly string[] {
  if (doneBytes === undefined) return [];
  const done = totalBytes > 0 ? usageText(doneBytes, totalBytes) : bytesText(doneBytes);
  return [`it has completed ${done}`];
}

/** A quorum may be that of the other cluster, which lacks this member's writes and would never repair it. */
function remedyOfOutsider(
  { facts }: Cluster,
  { url, address }: EndpointFacts,
  next: 'cluster-forked' | 'different-clusters',
): Pick<Finding, 'advice' | 'steps'> {
  // `snapshot save` overwrites its file, so the name differs for each member and each run.
  const time = new Date(facts.nowMs).toISOString().replace(/\.\d+|[-:]/g, '');
  const file = `rescued-${address.replace(/\W+/g, '-')}-${time}.db`;
  return {
    advice: `Do not stop it yet: its open store may be the only copy of its writes. Save a snapshot from it. Once you have that, follow the finding ${next}.`,
    steps: [{ endpoints: [url], args: ['snapshot', 'save', '--consistency=s', file] }],
  };
}

function remedyOfWithdrawn(
  cluster: Cluster,
  { id, waiting, endpoint }: Waiter,
): Pick<Finding, 'advice' | 'steps'> {
  if (forkIn(cluster) !== undefined) return remedyOfOutsider(cluster, endpoint, 'cluster-forked');
  if (cluster.hasQuorum && cluster.members?.some((member) => member.id === id) === false) {
    return {
      advice:
        'It has been removed, and the other members have every acknowledged write. Stop it, and add a new member with an empty data directory.',
    };
  }
  if (cluster.hasQuorum && waiting.awaitsRepair) return { advice: NO_ACTION };
  if (cluster.hasQuorum) {
    return {
      advice:
        'The other members have a quorum, and so every acknowledged write. Remove this member, stop it, and add a new one with an empty data directory. A removed member cannot rejoin.',
      steps: id === undefined ? [] : [clusterStep(cluster, ['member', 'remove', id], id)],
    };
  }
  // A member acknowledges a write only after it has applied it, so the one that has applied most has them all.
  // Only the stores of withdrawn members are at risk. Any other member also needs a quorum for a login, and so may allow no snapshot.
  const [newest] = cluster.responders
    .filter(({ endpoint }) => endpoint.waiting?.phase === 'withdrawn')
    .toSorted((a, b) => b.state.appliedIndex - a.state.appliedIndex);
  return {
    advice: `Do not stop any member: the open stores may be the last copies of the data. Save a snapshot${newest === undefined ? '' : ` from ${newest.label}, which has the newest of them`}. Once you have it, or if it cannot be saved, follow "A data directory was deleted" in the manual.`,
    steps:
      newest === undefined
        ? []
        : [memberStep(newest, ['snapshot', 'save', '--consistency=s', 'rescued.db'])],
  };
}
