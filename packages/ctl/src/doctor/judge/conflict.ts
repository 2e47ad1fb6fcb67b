/** Reports the members that hold committed writes which others have lost. */
import { clusterStep, conflictReporters, labelOfId, memberStep, type Cluster } from './cluster.js';
import type { Finding, Notes } from './finding.js';
import { isConnectedToLeader } from './quorum.js';
import { capitalized } from './text.js';

const MANUAL = '"Save writes that the cluster has lost" in the manual';
const SALVAGE = '`kvctl salvage COPY` brings the writes in that copy back.';

export function findConflicts(cluster: Cluster, notes: Notes): void {
  const named = cluster.responders.flatMap(
    ({ endpoint }) => endpoint.now.metrics.value?.damage ?? [],
  );
  for (const id of new Set(named.map(({ memberId }) => memberId))) {
    const reporters = conflictReporters(cluster, id);
    // A peer keeps a finding for a moment after the member was removed.
    if (reporters.length === 0 || cluster.members?.some((member) => member.id === id) === false)
      continue;
    notes.find({
      id: 'log-conflict',
      summary: `${capitalized(labelOfId(cluster, id))} holds committed writes that other members have lost.`,
      evidence: [
        ...reporters.map(({ label }) => `${label} reports it, and has the details in its log`),
        'this happens when a majority of the members go back to older copies of their disks, and then accept writes',
      ],
      ...remedyFor(cluster, id),
    });
  }
}

function remedyFor(cluster: Cluster, id: string): Pick<Finding, 'advice' | 'steps'> {
  const withdrawn = cluster.responders.find(
    ({ state, endpoint }) => state.id === id && endpoint.waiting?.phase === 'withdrawn',
  );
  if (withdrawn !== undefined) {
    return {
      advice:
        'Do not stop it yet: its WAL was deleted, so its open store may be the only copy of those writes. Save a snapshot from it. Once you have that, stop it and run kvctl doctor again.',
      steps: [memberStep(withdrawn, ['snapshot', 'save', '--consistency=s', 'lost-writes.db'])],
    };
  }
  if (!cluster.hasQuorum) {
    return {
      advice: `Do not delete any data directory. Start the voters that are down, on their own data directories, so that one side gets a majority. ${MANUAL} explains the rest.`,
    };
  }
  const absent = cluster.absent.find((member) => member.id === id);
  if (absent === undefined || isConnectedToLeader(cluster, absent) !== false) {
    return {
      advice: `Stop it, and copy its data directory to a safe place, because that may be the only copy of those writes. Then run kvctl doctor again. ${SALVAGE}`,
    };
  }
  return {
    advice: `Once you have a copy of its data directory, remove it and add a new member with an empty data directory. A removed member cannot rejoin. ${SALVAGE}`,
    steps: [clusterStep(cluster, ['member', 'remove', id])],
  };
}
