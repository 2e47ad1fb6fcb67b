/**
 * The metrics for Raft leadership, WAL writes and applying entries. They have etcd's names where etcd has the same
 * metric.
 */
import {
  doublingBuckets,
  silentLogger,
  type Counter,
  type Gauge,
  type Histogram,
  type Logger,
  type Metrics,
} from '@kv/base';
import type { LogIndex } from '@kv/raft';
import type { AppliedBatch } from '../state/applier.js';

/** A WAL sync that takes longer than this is logged as a warning. etcd uses the same threshold. */
const SLOW_SYNC_MS = 1000;

export class ReplicaMetrics {
  readonly #logger: Logger;
  readonly #hasLeader: Gauge;
  readonly #isLeader: Gauge;
  readonly #leaderChanges: Counter;
  readonly #committed: Gauge;
  readonly #applied: Gauge;
  readonly #write: Histogram;
  readonly #fsync: Histogram;
  readonly #applyBatch: Histogram;
  readonly #droppedMessages: Counter;
  readonly #lateHeartbeats: Counter;

  constructor(metrics: Metrics, logger: Logger = silentLogger) {
    this.#logger = logger;
    this.#hasLeader = metrics.gauge(
      'etcd_server_has_leader',
      'Whether this member knows a leader.',
    );
    this.#isLeader = metrics.gauge('etcd_server_is_leader', 'Whether this member is the leader.');
    this.#leaderChanges = metrics.counter(
      'etcd_server_leader_changes_seen_total',
      'Leader changes that this member has seen.',
    );
    this.#committed = metrics.gauge(
      'etcd_server_proposals_committed_total',
      'Index of the newest committed entry.',
    );
    this.#applied = metrics.gauge(
      'etcd_server_proposals_applied_total',
      'Index of the newest applied entry.',
    );
    this.#write = metrics.histogram(
      'etcd_disk_wal_write_duration_seconds',
      'Time to pass one batch of records to the WAL, without the fsync.',
      doublingBuckets(0.001, 14),
    );
    this.#fsync = metrics.histogram(
      'etcd_disk_wal_fsync_duration_seconds',
      'Duration of one write and fsync of the WAL.',
      doublingBuckets(0.001, 14),
    );
    this.#applyBatch = metrics.histogram(
      'kv_server_apply_batch_duration_seconds',
      'Time to apply one batch of entries, including its transaction.',
      doublingBuckets(0.0001, 16),
    );
    this.#droppedMessages = metrics.counter(
      'kv_server_peer_messages_dropped_total',
      'Messages from other members that were dropped because the inbox was full.',
    );
    this.#lateHeartbeats = metrics.counter(
      'etcd_server_heartbeat_send_failures_total',
      'Heartbeats that this leader sent later than twice their interval.',
    );
    // Dashboards discover a cluster through `etcd_server_has_leader`, so it must have a value from the start.
    this.#hasLeader.set(0);
    this.#isLeader.set(0);
  }

  leadership(hasLeader: boolean, isLeader: boolean, changed: boolean): void {
    this.#hasLeader.set(hasLeader ? 1 : 0);
    this.#isLeader.set(isLeader ? 1 : 0);
    if (changed) this.#leaderChanges.inc();
  }

  committed(index: LogIndex): void {
    this.#committed.set(index);
  }

  applied(batch: AppliedBatch, durationMs: number): void {
    this.#applied.set(batch.last.index);
    this.#applyBatch.observe(durationMs / 1000);
  }

  written(durationMs: number): void {
    this.#write.observe(durationMs / 1000);
  }

  synced(durationMs: number): void {
    this.#fsync.observe(durationMs / 1000);
    if (durationMs <= SLOW_SYNC_MS) return;
    const took = `${(durationMs / 1000).toFixed(3)}s`;
    this.#logger.log('warn', 'slow fdatasync', { took, 'expected-duration': '1s' });
  }

  heartbeatLate(): void {
    this.#lateHeartbeats.inc();
  }

  messageDropped(): void {
    this.#droppedMessages.inc();
  }
}
