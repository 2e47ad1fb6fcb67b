/** The metrics for snapshots that are sent to and received from other members, under etcd's names. */
import { doublingBuckets, hexOf, type Metrics } from '@kv/base';
import type { MemberId } from '../ports/ids.js';

/** Tracks one snapshot transfer that has just started. Call `ended` when it finishes. */
export interface TransferWatch {
  readonly ended: (outcome: 'success' | 'failure') => void;
}

export interface SnapshotMetrics {
  sending(to: MemberId): TransferWatch;
  receiving(from: MemberId): TransferWatch;
  /** Records the time that it took to sync a received database file. */
  synced(durationMs: number): void;
  saved(durationMs: number): void;
  installing(isUnderWay: boolean): void;
}

const SYNC_BUCKETS = doublingBuckets(0.001, 14);
const TRANSFER_BUCKETS = doublingBuckets(0.1, 10);

export function snapshotMetrics(metrics: Metrics, nowMs: () => number): SnapshotMetrics {
  const send = transfers(metrics, 'send', 'To', nowMs);
  const receive = transfers(metrics, 'receive', 'From', nowMs);
  const synced = metrics.histogram(
    'etcd_snap_db_fsync_duration_seconds',
    'Time to sync a received database file.',
    SYNC_BUCKETS,
  );
  const saved = metrics.histogram(
    'etcd_snap_db_save_total_duration_seconds',
    'Time to receive and store a database file.',
    TRANSFER_BUCKETS,
  );
  const installing = metrics.gauge(
    'etcd_server_snapshot_apply_in_progress_total',
    'Whether a snapshot from another member is being installed.',
  );
  installing.set(0);
  return {
    sending: send,
    receiving: receive,
    synced: (durationMs) => {
      synced.observe(durationMs / 1000);
    },
    saved: (durationMs) => {
      saved.observe(durationMs / 1000);
    },
    installing: (isUnderWay) => {
      installing.set(isUnderWay ? 1 : 0);
    },
  };
}

/**
 * Creates the four metrics for one direction of snapshot transfer: successes, failures, transfers in flight, and
 * duration.
 */
function transfers(
  metrics: Metrics,
  verb: 'send' | 'receive',
  label: 'To' | 'From',
  nowMs: () => number,
): (peer: MemberId) => TransferWatch {
  const name = `etcd_network_snapshot_${verb}`;
  const success = metrics.counter(
    `${name}_success`,
    `Snapshot transfers (${verb}) that succeeded.`,
    [label],
  );
  const failures = metrics.counter(
    `${name}_failures`,
    `Snapshot transfers (${verb}) that failed.`,
    [label],
  );
  const inFlight = metrics.gauge(
    `${name}_inflights_total`,
    `Snapshot transfers (${verb}) in progress.`,
    [label],
  );
  const duration = metrics.histogram(
    `${name}_total_duration_seconds`,
    `Duration of successful snapshot transfers (${verb}).`,
    TRANSFER_BUCKETS,
    [label],
  );
  return (peer) => {
    const id = hexOf(peer);
    const startedMs = nowMs();
    inFlight.set(1, id);
    return {
      ended: (outcome) => {
        inFlight.set(0, id);
        if (outcome === 'failure') failures.inc(1, id);
        else {
          success.inc(1, id);
          duration.observe((nowMs() - startedMs) / 1000, id);
        }
      },
    };
  };
}
