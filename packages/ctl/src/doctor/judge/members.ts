/** Checks that each member runs, follows the leader and keeps up with it. */
import { canRepair } from './autopilot.js';
import {
  clusterStep,
  conflictReporters,
  endpointsOf,
  isWaiting,
  labelOf,
  listedMembers,
  stateOf,
  type Cluster,
  type Responder,
} from './cluster.js';
import type { Member } from './facts.js';
import type { Notes } from './finding.js';
import { remedyInFolder, verdictOn } from './folder-advice.js';
import { hasRivalAt } from './forks.js';
import { checkHealth, ownJudgement } from './health.js';
import { mustBeReplaced } from './integrity.js';
import { checkLinks } from './links.js';
import { isConnectedToLeader, mayBeStopping } from './quorum.js';
import { capitalized } from './text.js';
import { findWaiting } from './waiting.js';

/** A member lags if, at the second sample, it still lacks more than this many of the entries that were committed at the first. */
const LAG_ENTRIES_MAX = 1000;

/** The states of `kvutl cluster status` in which a member is known not to take part. */
const DOWN_STATES = ['stopped', 'hung', 'not-installed', 'disconnected'];

const IF_STOPPING =
  'If it was told to stop, it may be waiting for a stalled disk, as its log would say. It then no longer counts towards the quorum, so do not restart any other member.';

export function checkMembers(cluster: Cluster, notes: Notes): void {
  listedMembers(cluster, notes);
  findWaiting(cluster, notes);
  for (const member of cluster.absent) {
    if (isWaiting(cluster, member.id)) continue;
    if (mustBeReplaced(cluster, member.id) || cluster.repairing.has(member.id)) continue;
    if (conflictReporters(cluster, member.id).length > 0) continue;
    // It may be the restored member, and the others the outdated ones. The finding about the fork takes no side.
    if (hasRivalAt(cluster, member)) continue;
    checkAbsent(cluster, member, notes);
  }
  const committed = Math.max(
    ...cluster.responders.map(({ endpoint }) => stateOf(endpoint.before)?.committedIndex ?? 0),
  );
  for (const responder of cluster.responders) {
    const { id } = responder.state;
    if (cluster.repairing.has(id) || isWaiting(cluster, id)) continue;
    if (conflictReporters(cluster, id).length > 0) continue;
    checkHealth(cluster, responder, notes);
    checkResponder(cluster, responder, committed, notes);
  }
  checkLinks(cluster, notes);
}

function checkAbsent(cluster: Cluster, member: Member, notes: Notes): void {
  const label = labelOf(member);
  const isConnected = isConnectedToLeader(cluster, member);
  // A member that only this machine cannot reach is healthy, so a removal is proposed only if the leader misses the member too.
  const removal =
    isConnected === false ? { steps: [clusterStep(cluster, ['member', 'remove', member.id])] } : {};
  const verdict = verdictOn(cluster, member);
  const inFolder = verdict
    ? { advice: verdict.advice, steps: [] }
    : remedyInFolder(cluster, { code: 'ask-status' });
  if (member.name === '') {
    notes.find({
      id: 'member-not-started',
      summary: `${capitalized(label)} was added, but has never served.`,
      evidence: [`its peer URLs are ${member.peerUrls.join(', ')}`],
      advice:
        isConnected === true
          ? 'It runs, and the leader is connected to it, so wait until it has caught up. To see what it waits for, add its client URL to --endpoints.'
          : 'Start it with --initial-cluster-state=existing, and wait until it has caught up. If it was added by mistake, remove it.',
      ...removal,
      ...(isConnected !== true && inFolder),
    });
    return;
  }
  const evidence = endpointsOf(cluster, member).map(
    ({ url, failure, now }) =>
      `${url}: ${(failure ?? now.status.failure)?.reason ?? 'another member responds there'}`,
  );
  if (verdict?.state === 'maintenance') {
    notes.find({
      id: 'member-in-maintenance',
      summary: `${capitalized(label)} is stopped for maintenance.`,
      evidence,
      advice: verdict.advice,
    });
    return;
  }
  evidence.push(...(verdict?.evidence ?? []));
  if (verdict ? DOWN_STATES.includes(verdict.state) : isConnected === false) {
    const isRepaired = canRepair(cluster, member.id);
    notes.find({
      id: 'member-down',
      summary: `${capitalized(label)} is down.`,
      evidence:
        isConnected === false ? [...evidence, 'the leader has no connection to it'] : evidence,
      advice: isRepaired
        ? 'Start it with its usual command line if its process has exited, even if its data are lost: autopilot then repairs it. A member that cannot be repaired exits again, and its log says what to do instead. If its machine is lost, start it on a new one with the same name and URLs.'
        : 'Start it on its own data directory. Only if its data are lost, remove it and add a new member. A removed member cannot rejoin.',
      // The member may be waiting for its repair where this machine cannot reach it, and a removal would end that.
      ...(isRepaired ? {} : removal),
      ...inFolder,
    });
    return;
  }
  notes.find({
    id: 'member-unreachable',
    summary: `${capitalized(label)} cannot be reached from this machine.`,
    evidence: isConnected === true ? [...evidence, 'the leader is connected to it'] : evidence,
    advice: `${mayBeStopping(cluster, member) ? `${IF_STOPPING} ` : ''}Check that it runs, and check its --advertise-client-urls, its certificate and the firewall. If this machine reaches it by another address, add that to --endpoints.`,
    ...(!mayBeStopping(cluster, member) && inFolder),
  });
}

function checkResponder(
  cluster: Cluster,
  responder: Responder,
  committed: number,
  notes: Notes,
): void {
  const { label, state } = responder;
  const progress = `it has applied entry ${state.appliedIndex}, and the cluster had committed entry ${committed}`;
  if (!cluster.hasQuorum) {
    notes.gap('no member confirmed a quorum, so there is no leader to compare the members with');
  } else if (!state.hasLeader) {
    notes.find({
      id: 'member-cut-off',
      summary: `${capitalized(label)} runs, but knows no leader although the cluster has one.`,
      evidence: [progress, ...ownJudgement(responder)],
      advice:
        'Look in its log for "prober detected unhealthy status", which names the problem with the network or the peer certificates.',
    });
  } else if (committed - state.appliedIndex > LAG_ENTRIES_MAX) {
    notes.find({
      id: 'member-lagging',
      summary: `${capitalized(label)} is ${committed - state.appliedIndex} entries behind.`,
      evidence: [progress],
      advice:
        'If it has just started, wait for it to catch up. Otherwise check its disk, its CPU and its network connection to the leader.',
    });
  } else if (state.isLearner) {
    notes.find({
      id: 'learner-not-promoted',
      summary: `${capitalized(label)} is a learner, so it does not add to the fault tolerance.`,
      evidence: [progress],
      advice: 'Promote it, unless it is meant to stay a learner.',
      ...(state.appliedIndex >= committed && {
        steps: [clusterStep(cluster, ['member', 'promote', state.id])],
      }),
    });
  }
}
