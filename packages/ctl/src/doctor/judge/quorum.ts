/** Checks that the cluster has a quorum, and how many more voters may fail. */
import { hasWireText } from '@kv/proto/errors';
import {
  conflictReporters,
  endpointsOf,
  isWaiting,
  labelOf,
  listedMembers,
  takesPart,
  type Cluster,
  type Waiter,
} from './cluster.js';
import { CONNECTION_REFUSED, type Member } from './facts.js';
import type { Notes } from './finding.js';
import { adviceInFolder, lostQuorumIn, verdictOn } from './folder-advice.js';
import { ownJudgement } from './health.js';
import { counted } from './text.js';

const SEE_WAITERS = 'The findings about the members that wait say what to do.';
const IF_LOST =
  'Only if a majority is lost for good, follow "Recover from a lost quorum" in the manual.';
const AWAIT_REPAIR =
  'Wait until the repair has ended. Until then, do not restart any other member.';

/** Whether the leader has a Raft connection to this member. Undefined if the leader's metrics are unknown. */
export function isConnectedToLeader({ leader }: Cluster, { id }: Member): boolean | undefined {
  return leader?.endpoint.now.metrics.value?.connectedPeers.includes(id);
}

/** Whether the member takes part in Raft. Undefined if neither it nor the leader says so. */
function isWorking(cluster: Cluster, member: Member): boolean | undefined {
  if (conflictReporters(cluster, member.id).length > 0) return false;
  const responder = cluster.responders.find(({ state }) => state.id === member.id);
  if (responder !== undefined) return takesPart(responder);
  return member.name !== '' && isConnectedToLeader(cluster, member);
}

/** A member that stops closes its client port first, and stays connected to the leader for as long as it waits for its disk. */
export function mayBeStopping(cluster: Cluster, member: Member): boolean {
  if (!cluster.absent.includes(member) || isConnectedToLeader(cluster, member) !== true)
    return false;
  return endpointsOf(cluster, member).some(({ failure }) => failure?.reason === CONNECTION_REFUSED);
}

export function checkQuorum(cluster: Cluster, notes: Notes): void {
  const voters = listedMembers(cluster, notes).filter(({ isLearner }) => !isLearner);
  const majority = Math.floor(voters.length / 2) + 1;
  if (cluster.hasQuorum) {
    if (voters.length > 0) checkTolerance(cluster, voters, majority, notes);
    return;
  }
  if (cluster.facts.folder?.status?.hasQuorum === true) {
    notes.gap('`kvutl cluster status` has seen a quorum, but none of its members responded here');
    return;
  }
  const asked = cluster.responders.filter(({ state }) => !state.isLearner || !state.hasLeader);
  if (asked.length === 0) {
    if (findLeaderlessWaiters(cluster, notes) || findSilentOutage(cluster, notes)) return;
    notes.gap(cluster.responders.length === 0 ? 'no member responded' : 'only learners responded');
    return;
  }
  notes.find({
    id: 'no-quorum',
    summary: 'No member that responded can reach a quorum, so writes and linearizable reads fail.',
    evidence: [
      ...(voters.length > 0
        ? [`a quorum is ${majority} of ${counted(voters.length, 'voter')}`]
        : []),
      ...asked.map(({ label, endpoint }) => `${label}: ${endpoint.read.failure?.reason ?? ''}`),
      ...asked.flatMap(ownJudgement),
      ...cluster.absent.map(
        (member) =>
          `${labelOf(member)} ${isWaiting(cluster, member.id) ? 'runs, but waits' : 'does not respond'}`,
      ),
    ],
    advice: quorumAdvice(cluster),
  });
}

/** A member that starts without a quorum never begins to serve, so it can show the outage only by what it waits for. */
function findLeaderlessWaiters(cluster: Cluster, notes: Notes): boolean {
  const { responders, waiters } = cluster;
  const isLeaderless = ({ waiting: { phase, reason } }: Waiter): boolean =>
    ['starting', 'repairing'].includes(phase) &&
    hasWireText(reason, 'waitsForLeader', 'noLeaderResponded');
  if (responders.length > 0 || waiters.length === 0 || !waiters.every(isLeaderless)) return false;
  notes.find({
    id: 'no-quorum',
    summary: 'Every member that responded waits for a leader, so none of them serves clients.',
    evidence: waiters.map(({ label, waiting }) =>
      waiting.phase === 'repairing'
        ? `${label} has lost its data or cannot open it, and a repair needs a quorum of the others`
        : `${label}: ${waiting.reason}`,
    ),
    advice:
      quorumAdviceInFolder(cluster) ??
      `Start the members that are down, on their own data directories. If one exits, the last line of its log has the cause. ${IF_LOST}`,
  });
  return true;
}

/** Without a response from any voter, only the machines can show that the cluster is down. */
function findSilentOutage(cluster: Cluster, notes: Notes): boolean {
  const problem = lostQuorumIn(cluster);
  if (problem === undefined) return false;
  notes.find({
    id: 'no-quorum',
    summary: 'No member was seen in a quorum, neither from here nor from the machines.',
    evidence:
      cluster.facts.folder?.status?.members.map(({ name, state }) => `${name}: ${state}`) ?? [],
    advice: problem.remedy,
  });
  return true;
}

function quorumAdviceInFolder(cluster: Cluster): string | undefined {
  const [ask, recover] = (['ask-status', 'recover-if-lasting'] as const).map((code) =>
    adviceInFolder(cluster.facts, { code }),
  );
  return (
    lostQuorumIn(cluster)?.remedy ??
    (ask && `${ask} A majority of the voters must run and reach each other. ${recover ?? ''}`)
  );
}

function quorumAdvice(cluster: Cluster): string {
  const { waiters, absent } = cluster;
  if (waiters.some(({ waiting }) => waiting.phase === 'withdrawn')) {
    return 'First save the data, as the finding wal-deleted says.';
  }
  const inFolder = quorumAdviceInFolder(cluster);
  if (inFolder !== undefined) return inFolder;
  const down = absent.filter(({ id }) => !isWaiting(cluster, id));
  if (waiters.length > 0 && down.length === 0) return `${SEE_WAITERS} ${IF_LOST}`;
  const which =
    waiters.length > 0
      ? down.map((member) => `${labelOf(member)} on its own data directory`).join(' and ')
      : 'the members that are down, on their own data directories';
  return `Start ${which}, and check the network between the peer URLs. ${IF_LOST}`;
}

function checkTolerance(
  cluster: Cluster,
  voters: readonly Member[],
  majority: number,
  notes: Notes,
): void {
  const failed = voters.filter((voter) => isWorking(cluster, voter) === false);
  const unknown = voters.filter((voter) => isWorking(cluster, voter) === undefined);
  for (const voter of unknown) notes.gap(`${labelOf(voter)} could not be examined`);
  for (const voter of voters.filter((each) => mayBeStopping(cluster, each)))
    notes.gap(`${labelOf(voter)} refuses connections, so it may be stopping`);
  const size = `a quorum is ${majority} of ${counted(voters.length, 'voter')}`;
  // etcd has no --join.
  const growByHand =
    cluster.leader?.endpoint.now.metrics.value?.isEtcd === false
      ? 'start a new member with `--join` and the client URL of a running one'
      : 'add a learner with `kvctl member add --learner`, start it, and promote it';
  const grow = adviceInFolder(cluster.facts, { code: 'grow' }) ?? growByHand;
  // A repair takes a voter away for a while, and brings it back.
  const isRepairing = cluster.repairing.size > 0;
  if (voters.length === 1 && !isRepairing) {
    notes.find({
      id: 'single-voter',
      summary: 'The cluster has one voter, so it is unavailable whenever that member is.',
      evidence: [size],
      advice: `To tolerate a failure, grow it to three voters. For each, ${grow}.`,
    });
  } else if (voters.length - failed.length <= majority) {
    const complete = listedMembers(cluster, notes).some(({ isLearner }) => isLearner)
      ? 'the learner can become the third'
      : grow;
    const isPlanned = failed.every((each) => verdictOn(cluster, each)?.state === 'maintenance');
    const restore =
      failed.length > 0
        ? `${isPlanned ? 'Wait for the end of the maintenance' : 'Bring the failed voters back, or replace them'}. Until then, do not restart any other member.`
        : `Grow the cluster to three voters: ${complete}.`;
    const onlyWait = failed.length > 0 && failed.every(({ id }) => isWaiting(cluster, id));
    notes.find({
      id: 'no-fault-tolerance',
      summary: 'The cluster loses its quorum if one more voter fails.',
      evidence: [size, ...failed.map((voter) => `${labelOf(voter)} is not taking part`)],
      advice: isRepairing
        ? AWAIT_REPAIR
        : onlyWait
          ? `${SEE_WAITERS} Do not restart any other member.`
          : restore,
    });
  } else if (voters.length % 2 === 0 && !isRepairing) {
    notes.find({
      id: 'even-voters',
      summary: `${voters.length} voters tolerate no more failures than ${voters.length - 1} do.`,
      evidence: [size],
      advice: 'Add or remove one voter.',
    });
  }
}
