/** Checks what makes a cluster stall: elections and slow disks. */
import {
  everyMetrics,
  memberStep,
  memberTimeMs,
  restartsOf,
  type Cluster,
  type Responder,
} from './cluster.js';
import type { Metrics } from './facts.js';
import type { Notes, Restart } from './finding.js';
import { counted, durationText, HOUR_MS } from './text.js';

const ELECTIONS_PER_HOUR_MAX = 4;
const HEARTBEAT_MS_DEFAULT = 100;
/** A disk is slow if more than this fraction of its syncs outlast a heartbeat interval. */
const SLOW_SYNC_FRACTION = 0.01;
/** A few slow syncs are normal while a member starts, and would be a large fraction on an idle cluster. */
const SLOW_SYNCS_MIN = 10;
/** With a longer heartbeat interval, a failover would take so long that only a faster disk is a remedy. */
const PROPOSED_HEARTBEAT_MS_MAX = 1100;

export function checkElections(cluster: Cluster, notes: Notes): void {
  const evidence: string[] = [];
  for (const member of everyMetrics(cluster, notes)) {
    const { leaderChanges, startedAtMs } = member.metrics;
    if (leaderChanges === undefined || startedAtMs === undefined) {
      notes.gap(`${member.label} does not report its leader changes and its start time`);
      continue;
    }
    const changes = leaderChanges - 1;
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
    const syncs = syncsBeyond(metrics, configuredMs ?? HEARTBEAT_MS_DEFAULT);
    if (syncs === undefined) {
      notes.gap(`${label} has not measured its WAL syncs`);
      continue;
    }
    if (!isSlow(syncs)) {
      fast.push(member);
      continue;
    }
    const measured = `${syncs.slow} of its ${syncs.total} WAL syncs since it started took longer than ${syncs.boundMs} ms`;
    if (state.id === cluster.leader?.state.id) leaderEvidence = measured;
    // A follower refuses --wal-dir, and has no elections.
    const remedy = metrics.following
      ? { advice: 'Move other work off that disk.' }
      : {
          advice:
            'Move other work off that disk, or put the WAL on a faster disk with --wal-dir. Failing that, raise --heartbeat-interval and --election-timeout on all members, which makes a failover slower.',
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
      ...remedy,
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

type Measured = Responder & { readonly metrics: Metrics };

interface Syncs {
  readonly slow: number;
  readonly total: number;
  readonly boundMs: number;
}

const heartbeatOf = ({ metrics, endpoint }: Measured): number | undefined =>
  metrics.heartbeatMs ?? endpoint.heartbeatFlagMs;

const isSlow = ({ slow, total }: Syncs): boolean =>
  slow >= SLOW_SYNCS_MIN && slow > SLOW_SYNC_FRACTION * total;

/** Proposes one heartbeat interval for all members that is long enough for the slowest disk, and etcd's usual election timeout of ten intervals. */
function slowerHeartbeats(cluster: Cluster, members: readonly Measured[]): readonly Restart[] {
  const neededMs = members.map((member) => {
    const configuredMs = heartbeatOf(member) ?? HEARTBEAT_MS_DEFAULT;
    const { syncBuckets, syncCount: total = 0 } = member.metrics;
    const syncs = syncsBeyond(member.metrics, configuredMs);
    if (syncs === undefined || !isSlow(syncs)) return configuredMs;
    const enough = syncBuckets.find(({ count }) => total - count <= SLOW_SYNC_FRACTION * total);
    return 100 * Math.ceil((enough?.upToMs ?? Infinity) / 100);
  });
  const heartbeatMs = Math.max(...neededMs);
  if (heartbeatMs > PROPOSED_HEARTBEAT_MS_MAX) return [];
  return restartsOf(
    cluster,
    members.filter((member) => heartbeatOf(member) !== heartbeatMs),
    [`--heartbeat-interval=${heartbeatMs}`, `--election-timeout=${10 * heartbeatMs}`],
  );
}

/** Counts the syncs that certainly took longer than `limitMs`: those above the first bucket bound that is at least as large. */
function syncsBeyond({ syncBuckets, syncCount }: Metrics, limitMs: number): Syncs | undefined {
  const bucket = syncBuckets.find(({ upToMs }) => upToMs >= limitMs) ?? syncBuckets.at(-1);
  if (bucket === undefined || syncCount === undefined || syncCount === 0) return undefined;
  return { slow: syncCount - bucket.count, total: syncCount, boundMs: bucket.upToMs };
}
