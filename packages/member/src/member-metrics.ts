/** The member's general metrics: gauges that are computed at each scrape, and the delay of the event loop. */
import { doublingBuckets, hexOf, type Gauge, type Histogram, type Metrics } from '@kv/base';
import type { MvccStore } from '@kv/mvcc';
import type { Wal } from '@kv/wal';
import type { Alarm } from './requests/command.js';
import type { Membership } from './state/membership.js';
import type { Quota } from './state/quota.js';
import type { MemberId } from './ports/ids.js';
import type { Pending } from './requests/pending.js';
import { SERVER_VERSION } from './ports/version.js';
import type { WatchStats } from '@kv/watch';
import type { MemberContext } from './context/context.js';
import type { WatchEngine } from './tasks/watches/watch-engine.js';

export interface MeasuredParts {
  readonly memberId: MemberId;
  readonly heartbeatIntervalMs: number;
  readonly store: MvccStore;
  readonly membership: Membership;
  readonly quota: Quota;
  readonly pending: Pending;
  readonly watch: WatchEngine;
  readonly wal: Pick<Wal, 'bytesWritten'>;
  readonly auth: { readonly revision: number; readonly isEnabled: boolean };
}

export function assembleMetrics(context: MemberContext, watch: WatchEngine): MemberMetrics {
  const { ports, storage, state } = context;
  return new MemberMetrics(ports.metrics, {
    memberId: storage.identity.memberId,
    heartbeatIntervalMs: context.config.heartbeatIntervalMs,
    store: storage.store,
    membership: state.membership,
    quota: context.quota,
    pending: context.replica.pending,
    watch,
    wal: storage.wal,
    auth: state.auth,
  });
}

export class MemberMetrics {
  readonly #clusterVersion: Gauge;
  readonly #loopDelay: Histogram;
  readonly #alarms: Gauge;
  #shownAlarms: readonly Alarm[] = [];
  readonly #membership: Membership;
  #version = '';
  #maxDelayMs = 0;

  constructor(metrics: Metrics, parts: MeasuredParts) {
    this.#membership = parts.membership;
    describeMember(metrics, parts);
    describeFormerMembers(metrics, parts.membership);
    describeStore(metrics, parts.store);
    describeWatch(metrics, parts.watch);
    this.#alarms = metrics.gauge(
      'etcd_debugging_server_alarms',
      'Active alarms. The value is 1 for each.',
      ['server_id', 'alarm_type'],
    );
    this.#clusterVersion = metrics.gauge(
      'etcd_cluster_version',
      'The cluster version, as a label. The value is 1 for the current version.',
      ['cluster_version'],
    );
    this.#loopDelay = metrics.histogram(
      'kv_server_loop_delay_seconds',
      'Delay of Raft ticks, which shows how long the event loop was blocked.',
      doublingBuckets(0.001, 14),
    );
    metrics.gaugeOf(
      'kv_server_loop_delay_max_seconds',
      'Longest delay of a Raft tick since the last scrape.',
      () => {
        const max = this.#maxDelayMs;
        this.#maxDelayMs = 0;
        return max / 1000;
      },
    );
  }

  /** Sets the cluster version metric. Its label has only the major and minor version: `3.7` for `3.7.0`. */
  clusterVersion(version: string | undefined): void {
    if (version === undefined) return;
    const short = version.split('.').slice(0, 2).join('.');
    if (short === this.#version) return;
    if (this.#version !== '') this.#clusterVersion.set(0, this.#version);
    this.#version = short;
    this.#clusterVersion.set(1, short);
  }

  /**
   * Sets the alarm metric to the given active alarms. Alarms for unknown member IDs are left out, because a client
   * could otherwise create any number of label values by raising alarms.
   */
  alarms(inForce: readonly Alarm[]): void {
    const label = ({ memberId, type }: Alarm): readonly [string, string] => [
      hexOf(memberId),
      type.toUpperCase(),
    ];
    const shown = inForce.filter(({ memberId }) => this.#membership.find(memberId) !== undefined);
    for (const alarm of this.#shownAlarms) this.#alarms.set(0, ...label(alarm));
    for (const alarm of shown) this.#alarms.set(1, ...label(alarm));
    this.#shownAlarms = shown;
  }

  /** Records that the Raft ticker fired `delayMs` later than it was due. */
  late(delayMs: number): void {
    this.#loopDelay.observe(delayMs / 1000);
    if (delayMs > this.#maxDelayMs) this.#maxDelayMs = delayMs;
  }
}

const PEER_LABELS: readonly string[] = ['To', 'From', 'Remote'];

/**
 * Each peer has up to sixty series, and each repair or replacement brings a new ID. Only the latest former member keeps them, so that its
 * removal is visible. A report about a former member, such as its repair, stays for as long as it applies.
 */
function describeFormerMembers(metrics: Metrics, membership: MeasuredParts['membership']): void {
  metrics.gaugeOf(
    'kv_server_removed_members',
    'Number of former members whose IDs the cluster keeps, so that they cannot return.',
    () => membership.removals.count,
  );
  metrics.pruneSeries?.((name, label, isZero) => {
    const isMemberId = PEER_LABELS.includes(name) || (name === 'server_id' && isZero);
    if (!isMemberId || !/^[\da-f]+$/.test(label)) return false;
    const id = BigInt(`0x${label}`) as MemberId;
    return membership.isRemoved(id) && id !== membership.removals.latest;
  });
}

function describeMember(metrics: Metrics, parts: MeasuredParts): void {
  const { memberId, quota, pending, membership, auth } = parts;
  metrics
    .gauge(
      'etcd_server_version',
      'Always 1. The label gives the etcd version that this member reports.',
      ['server_version'],
    )
    .set(1, SERVER_VERSION);
  metrics
    .gauge('etcd_server_id', 'Always 1. The label gives the ID of this member.', ['server_id'])
    .set(1, hexOf(memberId));
  metrics.gaugeOf(
    'etcd_server_quota_backend_bytes',
    'The storage quota: the database size at which writes that add data are refused.',
    () => quota.configuredBytes,
  );
  metrics
    .gauge('kv_server_heartbeat_interval_seconds', 'The value of --heartbeat-interval.')
    .set(parts.heartbeatIntervalMs / 1000);
  metrics.gaugeOf(
    'kv_server_memory_used_bytes',
    'Memory in use, without garbage: of the heap or of the process, whichever is nearer to its limit.',
    () => quota.memory?.usedBytes ?? 0,
  );
  metrics.gaugeOf(
    'kv_server_memory_limit_bytes',
    'The limit that applies to kv_server_memory_used_bytes, or 0 if it is unknown. Data are refused above 80 % of it.',
    () => quota.memory?.limitBytes ?? 0,
  );
  metrics.gaugeOf(
    'kv_server_memory_limit_is_heap',
    'Whether kv_server_memory_limit_bytes is the limit of the heap (1) or that of the process (0).',
    () => Number(quota.memory?.of === 'heap'),
  );
  metrics.gaugeOf(
    'kv_server_memory_full',
    'Whether data are refused because the memory of the process is nearly full.',
    () => (quota.fullMemory === undefined ? 0 : 1),
  );
  metrics.gaugeOf(
    'etcd_server_proposals_pending',
    'Proposals whose outcome is not known yet.',
    () => pending.size,
  );
  metrics.gaugeOf(
    'etcd_disk_wal_write_bytes_total',
    'Bytes written to the WAL.',
    () => parts.wal.bytesWritten,
  );
  metrics.gaugeOf(
    'etcd_debugging_auth_revision',
    'The auth revision. It starts at 1 and rises with each change of users, roles or permissions.',
    () => auth.revision,
  );
  metrics.gaugeOf('kv_auth_enabled', 'Whether authentication is enabled (1) or not (0).', () =>
    auth.isEnabled ? 1 : 0,
  );
  metrics.gaugeOf('etcd_server_is_learner', 'Whether this member is a learner.', () =>
    membership.find(memberId)?.isLearner === true ? 1 : 0,
  );
}

function describeStore(metrics: Metrics, store: MvccStore): void {
  metrics.gaugeOf(
    'etcd_mvcc_db_total_size_in_bytes',
    'Allocated size of the database.',
    () => store.size().bytes,
  );
  metrics.gaugeOf(
    'etcd_mvcc_db_total_size_in_use_in_bytes',
    'Size of the database without its free pages.',
    () => store.size().inUseBytes,
  );
  metrics.gaugeOf(
    'etcd_debugging_mvcc_keys_total',
    'Number of keys in the store.',
    () => store.counts.liveKeys,
  );
  metrics.gaugeOf(
    'etcd_debugging_mvcc_current_revision',
    'The newest revision.',
    () => store.revision,
  );
  metrics.gaugeOf(
    'etcd_debugging_mvcc_total_put_size_in_bytes',
    'Bytes of keys and values of all puts.',
    () => store.work.putBytes,
  );
  metrics.counterOf(
    'etcd_debugging_mvcc_db_compaction_keys_total',
    'Records that compactions have removed.',
    () => store.work.removedRecords,
  );
  metrics.gaugeOf(
    'etcd_mvcc_db_open_read_transactions',
    'Reads in progress that keep a revision from being compacted.',
    () => store.counts.pins,
  );
  metrics.gaugeOf(
    'etcd_debugging_mvcc_compact_revision',
    'The revision of the last compaction; -1 if there was none.',
    () => store.compactRevision,
  );
}

function describeWatch(metrics: Metrics, watch: WatchEngine): void {
  const gauges: readonly (readonly [string, string, (stats: WatchStats) => number])[] = [
    ['etcd_debugging_mvcc_watch_stream_total', 'Open watch streams.', (stats) => stats.streams],
    ['etcd_debugging_mvcc_watcher_total', 'Number of watchers.', (stats) => stats.watchers],
    [
      'etcd_debugging_mvcc_slow_watcher_total',
      'Watchers that have not caught up with the current revision.',
      (stats) => stats.queuedWatchers + stats.parkedWatchers,
    ],
    [
      'etcd_debugging_mvcc_pending_events_total',
      'Watch events that are waiting to be sent to clients.',
      (stats) => stats.pendingEvents,
    ],
  ];
  for (const [name, help, of] of gauges) {
    metrics.gaugeOf(name, help, () => of(watch.hub.stats()));
  }
  metrics.counterOf(
    'etcd_debugging_mvcc_events_total',
    'Watch events sent to clients.',
    () => watch.hub.stats().takenEvents,
  );
}
