/** Reports the active alarms, which make the cluster refuse writes. */
import { clusterStep, hasAutopilot, labelOf, memberStep, type Cluster } from './cluster.js';
import type { Alarm } from './facts.js';
import type { Notes, Step } from './finding.js';
import { roomAdvice, COMPACTION_WARNING, DEFRAG_WARNING, reclaimSteps, sizeText } from './space.js';

const DISARM = ['alarm', 'disarm'];
/** Below this fraction of its quota and of its memory, a member is far from raising NOSPACE again. */
const ROOMY_FRACTION = 0.5;

export function checkAlarms(cluster: Cluster, notes: Notes): void {
  // Alarms are replicated, so the member that has applied most speaks for all.
  const [status] = cluster.responders
    .flatMap(({ endpoint }) => endpoint.now.status.value ?? [])
    .toSorted((a, b) => b.appliedIndex - a.appliedIndex);
  if (status === undefined) {
    const hasResponders = cluster.responders.length > 0;
    notes.gap(hasResponders ? 'no member reported its status' : 'no member responded');
    return;
  }
  const corrupt = status.alarms.filter(({ type }) => type === 'CORRUPT');
  const noSpace = status.alarms.filter(({ type }) => type === 'NOSPACE');
  const line = ({ type, memberId: id }: Alarm): string => {
    if (id === '0') return `${type} names no member, because it is unknown which one is wrong`;
    const member = cluster.members?.find((each) => each.id === id);
    return `${type} names ${member === undefined ? `the ID ${id}, which is not in the member list` : labelOf(member)}`;
  };
  if (corrupt.length > 0 && isLeftOver(cluster, corrupt)) {
    notes.find({
      id: 'alarm-corrupt',
      summary:
        'The CORRUPT alarm is active, so writes fail, but it is not about a difference between the current members.',
      evidence: corrupt.map(line),
      advice:
        'The alarm came with a restored backup, or is left from removed members. The data may be those of the damaged member, so check them before you disarm the alarm.',
      ...(cluster.hasQuorum && { steps: [clusterStep(cluster, DISARM)] }),
    });
  } else if (corrupt.length > 0) {
    const isRepairing = corrupt.some(({ memberId }) => cluster.repairing.has(memberId));
    notes.find({
      id: 'alarm-corrupt',
      summary: 'The CORRUPT alarm is active: the data of the members differ, and writes fail.',
      evidence: corrupt.map(line),
      advice: corruptionAdvice(cluster, corrupt, isRepairing),
      steps: isRepairing ? [] : corruptionSteps(cluster, corrupt),
    });
  }
  if (noSpace.length === 0) return;
  // `alarm disarm` clears every alarm, so it would also let a corrupt member serve again.
  const canDisarm = cluster.hasQuorum && corrupt.length === 0;
  const isFull = !hasRoomEverywhere(cluster);
  const reclaim = isFull ? reclaimSteps(cluster) : [];
  notes.find({
    id: 'alarm-nospace',
    summary: 'The NOSPACE alarm is active, so writes that add data fail.',
    evidence: [...noSpace.map(line), ...cluster.responders.map(sizeText)],
    advice: isFull
      ? `Make room, and disarm the alarm. If the current keys alone fill the quota or the memory, delete some first, or the alarm returns. ${COMPACTION_WARNING} ${DEFRAG_WARNING}${roomAdvice(cluster)}`
      : 'The alarm came with a restored backup, or is left from before room was made. Every member has room, so disarm the alarm.',
    ...(canDisarm && { steps: [...reclaim, clusterStep(cluster, DISARM)] }),
  });
}

/** Whether the cluster has no second member to differ from, or the alarms name none of its members. */
function isLeftOver({ members }: Cluster, alarms: readonly Alarm[]): boolean {
  if (members === undefined) return false;
  const isForeign = ({ memberId }: Alarm): boolean =>
    memberId !== '0' && !members.some(({ id }) => id === memberId);
  return members.length === 1 || alarms.every(isForeign);
}

/** A compaction would then discard history for nothing. */
function hasRoomEverywhere({ members, responders }: Cluster): boolean {
  return (
    responders.length === members?.length &&
    responders.every(({ state: { sizeBytes, quotaBytes }, endpoint }) => {
      const memory = endpoint.now.metrics.value?.memory;
      if (memory !== undefined && memory.usedBytes >= ROOMY_FRACTION * memory.limitBytes)
        return false;
      return (
        quotaBytes !== undefined && (quotaBytes <= 0 || sizeBytes < ROOMY_FRACTION * quotaBytes)
      );
    })
  );
}

function corruptionAdvice(
  cluster: Cluster,
  alarms: readonly Alarm[],
  isRepairing: boolean,
): string {
  if (isRepairing)
    return 'The cluster is repairing the member. Wait until the repair has ended, and run doctor again.';
  // Hashing a damaged store stops its member, which the quorum needs in this case.
  if (alarms.length > 1 && cluster.responders.every(hasAutopilot)) {
    return 'Too many stores are damaged for an automatic repair. Remove no member, and keep every data directory. Follow "When half of the stores are damaged" in the manual, with a member that the alarm does not name.';
  }
  return 'Confirm with `kvctl endpoint hashkv --cluster` which member differs from the majority, and keep a copy of its data directory. Remove that member before you disarm the alarm, and then add a new one. A removed member cannot rejoin.';
}

/** Proposes steps only if the alarm names one member, and all others, at least two, work. Anything else needs a person's judgement. */
function corruptionSteps(cluster: Cluster, alarms: readonly Alarm[]): readonly Step[] {
  const { members, leader, responders } = cluster;
  const id = alarms[0]?.memberId;
  // etcd names the ID 0 if it cannot tell which member is wrong.
  if (members === undefined || leader === undefined || alarms.length > 1) return [];
  if (id === undefined || id === '0') return [];
  const voters = members.filter((member) => member.id !== id && !member.isLearner);
  const working = responders.filter(
    ({ state, endpoint }) => state.id !== id && endpoint.read.value === true,
  );
  const [successor] = working;
  if (successor === undefined || working.length < Math.max(2, voters.length)) return [];
  return [
    ...(leader.state.id === id ? [memberStep(leader, ['move-leader', successor.state.id])] : []),
    clusterStep(cluster, ['member', 'remove', id], id),
    clusterStep(cluster, DISARM, id),
  ];
}
