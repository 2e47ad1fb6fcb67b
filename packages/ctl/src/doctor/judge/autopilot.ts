/** Checks that all members or none have `--autopilot`, and reports the repairs that it makes or has given up. */
import {
  clusterStep,
  everyMetrics,
  hasAutopilot,
  isWaiting,
  labelOf,
  labelOfId,
  restartsOf,
  type Cluster,
} from './cluster.js';
import type { Notes } from './finding.js';
import { adviceInFolder, replacementOf } from './folder-advice.js';
import { isConnectedToLeader } from './quorum.js';
import { capitalized } from './text.js';

const REPLACE_BY_HAND =
  'Then replace the member: remove it, and add a new one with an empty data directory on a sound disk. A removed member cannot rejoin.';

export function checkAutopilot(cluster: Cluster, notes: Notes): void {
  findPartial(cluster, notes);
  findDisabled(cluster, notes);
  findRepair(cluster, notes);
  for (const id of refusedRepairs(cluster)) {
    if (isWaiting(cluster, id)) continue;
    const absent = cluster.absent.find((member) => member.id === id);
    const isDown = absent !== undefined && isConnectedToLeader(cluster, absent) === false;
    const inFolder = adviceInFolder(cluster.facts, replacementOf(cluster, id));
    notes.find({
      id: 'repair-refused',
      summary: `${capitalized(labelOfId(cluster, id))} is no longer repaired automatically.`,
      evidence: [
        'it needed too many repairs, or its repair had to begin again too often',
        'the leader reports it in kv_repair_refused, and has the reason in its log',
      ],
      advice: `Check its disk, which is probably failing. ${inFolder ?? REPLACE_BY_HAND}`,
      ...(isDown &&
        inFolder === undefined && { steps: [clusterStep(cluster, ['member', 'remove', id])] }),
    });
  }
}

/** Returns the IDs of the members that the leader has stopped repairing, and that have not been replaced yet. */
export function refusedRepairs({ responders, members }: Cluster): readonly string[] {
  const ids = responders.flatMap(
    ({ endpoint }) => endpoint.now.metrics.value?.repairsRefused ?? [],
  );
  return [...new Set(ids)].filter((id) => members?.some((member) => member.id === id) !== false);
}

/** Whether the cluster would repair this member, as far as the metrics show. The other voters must be a majority without it. */
export function canRepair(cluster: Cluster, id: string): boolean {
  const voters = cluster.members?.filter(({ isLearner }) => !isLearner) ?? [];
  return (
    voters.length >= 3 &&
    cluster.responders.every(hasAutopilot) &&
    !isRepairDisabled(cluster) &&
    !refusedRepairs(cluster).includes(id)
  );
}

const isRepairDisabled = ({ responders }: Cluster): boolean =>
  responders.some(({ endpoint }) => endpoint.disabledFeatures?.value?.includes('repair') === true);

function findDisabled(cluster: Cluster, notes: Notes): void {
  const asked = cluster.responders.flatMap(({ endpoint }) => endpoint.disabledFeatures ?? []);
  const failure = asked[0]?.failure;
  if (failure !== undefined && asked.every(({ value }) => value === undefined)) {
    notes.gap(`the state of the feature repair could not be read: ${failure.reason}`);
  }
  if (!isRepairDisabled(cluster)) return;
  notes.find({
    id: 'repair-disabled',
    summary: 'Members run with --autopilot, but the feature repair is disabled.',
    evidence: ['`kvctl feature list` shows it, so a member that loses its data is not repaired'],
    advice:
      'Enable the feature while all members are up, unless you are preparing to go back to etcd.',
    steps: [clusterStep(cluster, ['feature', 'enable', 'repair'])],
  });
}

/** One repair runs at a time. It has two IDs if the member gets a new one, and for a moment neither is in the member list. */
function findRepair(cluster: Cluster, notes: Notes): void {
  const ids = [...cluster.repairing];
  // A repair that had to begin again too often stays on record, but waiting for it would not help.
  if (ids.length === 0 || refusedRepairs(cluster).some((id) => ids.includes(id))) return;
  const member = cluster.members?.find(({ id }) => ids.includes(id));
  const isSilent = member === undefined || cluster.absent.includes(member);
  const isRunning =
    !isSilent ||
    cluster.waiters.some(
      ({ id, waiting }) => ids.includes(id ?? '') || waiting.phase === 'repairing',
    );
  notes.find({
    id: 'repair-in-progress',
    summary: `The cluster is repairing ${member === undefined ? 'a member' : labelOf(member)}.`,
    evidence: [
      `kv_repair_in_progress names ${ids.join(' and ')}, and the leader logs each step`,
      ...(ids.length > 1 ? ['the member has lost its log, so it gets a new ID'] : []),
      ...(isSilent ? ['the member does not serve clients yet'] : []),
    ],
    advice: `Wait until the repair has ended, and do not change the membership until then.${
      isRunning
        ? ''
        : " The repair needs the member's process: if that has exited, start it with its usual command line. To see what it waits for, add its client URL to --endpoints."
    }`,
  });
}

function findPartial(cluster: Cluster, notes: Notes): void {
  const members = everyMetrics(cluster, notes);
  const without = members.filter(({ metrics }) => metrics.hasAutopilot !== true);
  if (without.length === 0 || without.length === members.length) return;
  const capable = without.filter(({ metrics }) => metrics.hasAutopilot === false);
  notes.find({
    id: 'autopilot-partial',
    summary: 'Only some members run with --autopilot, so what it does depends on which one leads.',
    evidence: members.map(({ label, metrics: { hasAutopilot } }) =>
      hasAutopilot === undefined
        ? `${label} runs etcd, which has no --autopilot`
        : `${label} runs ${hasAutopilot ? 'with' : 'without'} it`,
    ),
    advice: `${capable.length < without.length ? 'Finish the upgrade or migration. ' : ''}Restart the members that lack --autopilot with it, one at a time, or take it off the others.`,
    restarts: restartsOf(cluster, capable, ['--autopilot']),
  });
}
