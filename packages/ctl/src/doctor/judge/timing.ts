/** Checks what makes a cluster stall: elections and slow disks. */
import { everyMetrics, memberStep, memberTimeMs, type Cluster, type Responder } from './cluster.js';
import type { Metrics } from './facts.js';
import type { Notes } from './finding.js';
import { counted, durationText, HOUR_MS } from './text.js';

const ELECTIONS_PER_HOUR_MAX = 4;
const HEARTBEAT_MS_DEFAULT = 100;
/** A disk is slow if more than this fraction of its syncs outlast a heartbeat interval. */
const SLOW_SYNC_FRACTION = 0.01;
/** A few slow syncs are normal while a member starts, and would be a large fraction on an idle cluster. */
const SLOW_SYNCS_MIN = 10;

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
  for (const member of everyMetrics(cluster, notes)) {
    const { label, metrics, endpoint, state } = member;
    const configuredMs = metrics.heartbeatMs ?? endpoint.heartbeatFlagMs;
    const syncs = syncsBeyond(metrics, configuredMs ?? HEARTBEAT_MS_DEFAULT);
    if (syncs === undefined) {
      notes.gap(`${label} has not measured its WAL syncs`);
      continue;
    }
    if (syncs.slow < SLOW_SYNCS_MIN || syncs.slow <= SLOW_SYNC_FRACTION * syncs.total) {
      fast.push(member);
      continue;
    }
    const measured = `${syncs.slow} of its ${syncs.total} WAL syncs since it started took longer than ${syncs.boundMs} ms`;
    if (state.id === cluster.leader?.state.id) leaderEvidence = measured;
    notes.find({
      id: 'slow-disk',
      summary: `The disk of ${label} is too slow for the heartbeat interval.`,
      evidence: [
        measured,
        configuredMs === undefined
          ? `it does not report its heartbeat interval, so the default of ${HEARTBEAT_MS_DEFAULT} ms is assumed`
          : `its heartbeat interval is ${configuredMs} ms`,
      ],
      advice:
        'Move other work off that disk, or put the WAL on a faster disk with --wal-dir. Failing that, raise --heartbeat-interval and --election-timeout on all members.',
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

/** Counts the syncs that certainly took longer than `limitMs`: those above the first bucket bound that is at least as large. */
function syncsBeyond(
  { syncBuckets, syncCount }: Metrics,
  limitMs: number,
): { readonly slow: number; readonly total: number; readonly boundMs: number } | undefined {
  const bucket = syncBuckets.find(({ upToMs }) => upToMs >= limitMs) ?? syncBuckets.at(-1);
  if (bucket === undefined || syncCount === undefined || syncCount === 0) return undefined;
  return { slow: syncCount - bucket.count, total: syncCount, boundMs: bucket.upToMs };
}
