/** Decides from the most recent figures that a member offers whether its WAL syncs outlast a heartbeat interval. */
import type { Responder } from './cluster.js';
import type { Metrics } from './facts.js';

/** A disk is slow if more than this fraction of its syncs outlast a heartbeat interval. */
const SLOW_SYNC_FRACTION = 0.01;
/** A few slow syncs are normal while a member starts, and would be a large fraction on an idle cluster. */
const SLOW_SYNCS_MIN = 10;
/** Only a few slow syncs fit between two samples, but a single one says little. */
const RECENT_SLOW_SYNCS_MIN = 2;

export type Measured = Responder & { readonly metrics: Metrics };
type Histogram = Pick<Metrics, 'syncBuckets' | 'syncCount'>;

export interface Slowness {
  readonly evidence: string;
  /** A heartbeat interval that would be long enough, or Infinity. */
  readonly neededMs: number;
}

/** Returns undefined if the disk is fast enough. */
export function slownessOf({ metrics, endpoint }: Measured, limitMs: number): Slowness | undefined {
  const { health, recentSyncMs, pendingSyncMs = 0, syncBuckets } = metrics;
  if (health?.cause === 'disk-stalled' && pendingSyncMs > limitMs) {
    return {
      evidence: `it has been waiting for its disk for ${pendingSyncMs} ms`,
      neededMs: Infinity,
    };
  }
  if (recentSyncMs !== undefined && recentSyncMs > limitMs) {
    const neededMs = syncBuckets.find(({ upToMs }) => upToMs >= recentSyncMs)?.upToMs ?? Infinity;
    return { evidence: `its recent WAL syncs took ${recentSyncMs} ms`, neededMs };
  }
  const recent = since(endpoint.before.metrics.value ?? metrics, metrics);
  if (recentSyncMs !== undefined || (recent.syncCount ?? 0) >= RECENT_SLOW_SYNCS_MIN) {
    return slownessIn(recent, limitMs, RECENT_SLOW_SYNCS_MIN, 'during this examination');
  }
  // An idle etcd has no recent figures.
  return slownessIn(metrics, limitMs, SLOW_SYNCS_MIN, 'since it started');
}

function since(before: Histogram, now: Histogram): Histogram {
  const syncCount = (now.syncCount ?? 0) - (before.syncCount ?? 0);
  // The member has restarted.
  if (syncCount < 0) return now;
  const syncBuckets = now.syncBuckets.map(({ upToMs, count }, at) => ({
    upToMs,
    count: count - (before.syncBuckets[at]?.count ?? 0),
  }));
  return { syncCount, syncBuckets };
}

/** Counts the syncs that certainly took longer than `limitMs`: those above the first bucket bound that is at least as large. */
function slownessIn(
  { syncBuckets, syncCount: total = 0 }: Histogram,
  limitMs: number,
  slowMin: number,
  period: string,
): Slowness | undefined {
  const isEnough = ({ count }: { readonly count: number }): boolean =>
    total - count <= SLOW_SYNC_FRACTION * total;
  const bucket = syncBuckets.find(({ upToMs }) => upToMs >= limitMs) ?? syncBuckets.at(-1);
  if (bucket === undefined || isEnough(bucket) || total - bucket.count < slowMin) return undefined;
  return {
    evidence: `${total - bucket.count} of its ${total} WAL syncs ${period} took longer than ${bucket.upToMs} ms`,
    neededMs: syncBuckets.find(isEnough)?.upToMs ?? Infinity,
  };
}
