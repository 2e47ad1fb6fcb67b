/** Checks what makes a cluster stall: elections and slow disks. */
import {
  everyMetrics,
  memberStep,
  memberTimeMs,
  restartsOf,
  type Cluster,
  type Responder,
} from './cluster.js';
import type { Notes, Restart } from './finding.js';
import { slownessOf, type Measured } from './syncs.js';
import { counted, durationText, HOUR_MS } from './text.js';

const ELECTIONS_PER_HOUR_MAX = 4;
const HEARTBEAT_MS_DEFAULT = 100;
/** With a longer heartbeat interval, a failover would take so long that only a faster disk is a remedy. */
const PROPOSED_HEARTBEAT_MS_MAX = 1100;
const STALL_ADVICE =
  'Check the device and the kernel log. Longer timeouts do not help while a disk is stalled.';

/** The leader counts as a witness of a member's whole life if it was started at most this much later. */
const SAME_START_MS = 10_000;

/**
 * Returns the most leader changes that can have happened since `startedAtMs`. As in etcd, a member also counts a change when it finds its leader
 * again after a fault of its own link. The leader has not counted those.
 */
function changesSeenByLeader({ leader }: Cluster, startedAtMs: number): number {
  const { leaderChanges = Infinity, startedAtMs: leaderStartedAtMs = Infinity } =
    leader?.endpoint.now.metrics.value ?? {};
  return leaderStartedAtMs <= startedAtMs + SAME_START_MS ? leaderChanges : Infinity;
}

export function checkElections(cluster: Cluster, notes: Notes): void {
  const evidence: string[] = [];
  for (const member of everyMetrics(cluster, notes)) {
    const { leaderChanges, startedAtMs } = member.metrics;
    if (leaderChanges === undefined || startedAtMs === undefined) {
      notes.gap(`${member.label} does not report its leader changes and its start time`);
      continue;
    }
    const changes = Math.min(leaderChanges, changesSeenByLeader(cluster, startedAtMs)) - 1;
    const uptimeMs = Math.max(0, memberTimeMs(cluster, member) - startedAtMs);
    if (changes <= ELECTIONS_PER_HOUR_MAX * Math.max(1, uptimeMs / HOUR_MS)) continue;
    evidence.push(
      `${member.label} has seen ${counted(changes, 'leader change')} in ${durationText(uptimeMs)}`,
    );
  }
  if (evidence.length === 0) return;
  notes.find({
    id: 'frequent-elections',
    summary: 'The leader changes often, and each change interrupts writes.',
    evidence,
    advice:
      'Unless restarts or move-leader explain it, look for a slow disk, a slow network or a lack of CPU time, or raise --heartbeat-interval and --election-timeout on all members.',
  });
}

export function checkDisks(cluster: Cluster, notes: Notes): void {
  const fast: Responder[] = [];
  let leaderEvidence: string | undefined;
  const members = everyMetrics(cluster, notes);
  for (const member of members) {
    const { label, metrics, state } = member;
    const configuredMs = heartbeatOf(member);
    if (metrics.syncBuckets.length === 0 || (metrics.syncCount ?? 0) === 0) {
      notes.gap(`${label} has not measured its WAL syncs`);
      continue;
    }
    const measured = slownessOf(member, configuredMs ?? HEARTBEAT_MS_DEFAULT)?.evidence;
    if (measured === undefined) {
      if (metrics.health?.cause === undefined) fast.push(member);
      continue;
    }
    if (state.id === cluster.leader?.state.id) leaderEvidence = measured;
    // A follower has no elections.
    const remedy = metrics.following
      ? { advice: 'Move other work off that disk.' }
      : {
          advice:
            'Move other work off that disk, or put the data directory on a faster one. Failing that, raise --heartbeat-interval and --election-timeout on all members, which makes a failover slower.',
          restarts: slowerHeartbeats(cluster, members),
        };
    notes.find({
      id: 'slow-disk',
      summary: `The disk of ${label} is too slow for the heartbeat interval.`,
      evidence: [
        measured,
        configuredMs === undefined
          ? `it does not report its heartbeat interval, so the default of ${HEARTBEAT_MS_DEFAULT} ms is assumed`
          : `its heartbeat interval is ${configuredMs} ms`,
      ],
      ...(metrics.health?.cause === 'disk-stalled' ? { advice: STALL_ADVICE } : remedy),
    });
  }
  const { leader } = cluster;
  const successor = fast.find(({ endpoint }) => endpoint.read.value === true);
  if (leader === undefined || leaderEvidence === undefined || successor === undefined) return;
  notes.find({
    id: 'slow-leader',
    summary: `The leader, ${leader.label}, has a slow disk, but ${successor.label} does not.`,
    evidence: [leaderEvidence],
    advice: 'Move the leadership until the disk is fixed. Writes pause briefly.',
    steps: [memberStep(leader, ['move-leader', successor.state.id])],
  });
}

const heartbeatOf = ({ metrics, endpoint }: Measured): number | undefined =>
  metrics.heartbeatMs ?? endpoint.heartbeatFlagMs;

/** Proposes one heartbeat interval for all members that is long enough for the slowest disk, and etcd's usual election timeout of ten intervals. */
function slowerHeartbeats(cluster: Cluster, members: readonly Measured[]): readonly Restart[] {
  const neededMs = members.map((member) => {
    const configuredMs = heartbeatOf(member) ?? HEARTBEAT_MS_DEFAULT;
    const slowness = slownessOf(member, configuredMs);
    return slowness === undefined ? configuredMs : 100 * Math.ceil(slowness.neededMs / 100);
  });
  const heartbeatMs = Math.max(...neededMs);
  if (heartbeatMs > PROPOSED_HEARTBEAT_MS_MAX) return [];
  return restartsOf(
    cluster,
    members.filter((member) => heartbeatOf(member) !== heartbeatMs),
    [`--heartbeat-interval=${heartbeatMs}`, `--election-timeout=${10 * heartbeatMs}`],
  );
}
