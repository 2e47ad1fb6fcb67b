/** Metrics for the duration of a member's maintenance operations: hashes, snapshots and defragmentation. */
import {
  doublingBuckets,
  formatDuration,
  silentLogger,
  type Clock,
  type Gauge,
  type Histogram,
  type Logger,
  type Metrics,
} from '@kv/base';
import { sizeFields } from '../../tasks/compaction/size-fields.js';
import type { BackendSize } from '../../tasks/compaction/size-fields.js';

export class MaintenanceMetrics {
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #hash: Histogram;
  readonly #hashKv: Histogram;
  readonly #snapshot: Histogram;
  readonly #defragment: Histogram;
  readonly #defragmenting: Gauge;

  constructor(clock: Clock, metrics: Metrics, logger: Logger = silentLogger) {
    this.#clock = clock;
    this.#logger = logger;
    this.#hash = metrics.histogram(
      'etcd_mvcc_hash_duration_seconds',
      'Time to hash the whole database.',
      doublingBuckets(0.01, 15),
    );
    this.#hashKv = metrics.histogram(
      'etcd_mvcc_hash_rev_duration_seconds',
      'Time to hash the keys up to a revision.',
      doublingBuckets(0.01, 15),
    );
    this.#snapshot = metrics.histogram(
      'etcd_disk_backend_snapshot_duration_seconds',
      'Time from taking a snapshot of the database to sending its last byte.',
      doublingBuckets(0.01, 17),
    );
    this.#defragment = metrics.histogram(
      'etcd_disk_backend_defrag_duration_seconds',
      'Duration of a defragmentation.',
      doublingBuckets(0.1, 13),
    );
    this.#defragmenting = metrics.gauge(
      'etcd_disk_defrag_inflight',
      'Whether the database is being defragmented.',
    );
    this.#defragmenting.set(0);
  }

  /**
   * Starts timing a `Hash` request, and returns the function that ends the measurement. `hashKv` and `snapshot` work
   * the same way.
   */
  hash(): () => void {
    return this.#measure(this.#hash);
  }

  hashKv(): () => void {
    return this.#measure(this.#hashKv);
  }

  snapshot(): () => void {
    return this.#measure(this.#snapshot);
  }

  /**
   * Logs and times a defragmentation. Its duration is recorded only if the returned function is called with true, for
   * success.
   */
  defragment(size: () => BackendSize): (worked: boolean) => void {
    const end = this.#measure(this.#defragment);
    const startedMs = this.#clock.monotonicMs();
    const before = size();
    this.#logger.log('info', 'defragmenting', sizeFields(before));
    this.#defragmenting.set(1);
    return (worked) => {
      this.#defragmenting.set(0);
      if (!worked) return;
      end();
      const after = size();
      const tookMs = this.#clock.monotonicMs() - startedMs;
      this.#logger.log('info', 'finished defragmenting directory', {
        'current-db-size-bytes-diff': after.bytes - before.bytes,
        'current-db-size-in-use-bytes-diff': after.inUseBytes - before.inUseBytes,
        ...sizeFields(after),
        took: formatDuration(BigInt(Math.round(tookMs * 1e6))),
      });
    };
  }

  #measure(histogram: Histogram): () => void {
    const startedMs = this.#clock.monotonicMs();
    return () => {
      histogram.observe((this.#clock.monotonicMs() - startedMs) / 1000);
    };
  }
}
