/** Declares the flags for monitoring, logging, tracing and optional features, and the unsafe flags. */
import { formatDuration, toMs } from '@kv/base';
import { BUMP_STEP } from '@kv/base/revision-bump';
import type { Note } from '../report.js';
import { countOrDefault, toCount } from './counts.js';

const PROGRESS_INTERVAL_NS_MIN = 100_000_000n;
const PROGRESS_INTERVAL_NS_DEFAULT = 600_000_000_000n;

export const MONITORING_FLAGS = [
  {
    name: 'enable-pprof',
    type: 'bool',
    default: 'false',
    text: 'Serve profiles of the V8 runtime under /debug/pprof/ on the client URLs.',
    fields: { daemon: 'enablePprof' },
  },
  {
    name: 'metrics',
    type: 'string',
    default: 'basic',
    text: 'Level of detail of the metrics: basic, or extensive, which adds the durations of requests. Any other value means basic.',
    fields: { daemon: 'extensiveMetrics' },
    convert: (level: string): boolean => level === 'extensive',
  },
  {
    name: 'listen-metrics-urls',
    type: 'urls',
    default: '',
    text: 'Comma-separated additional URLs that serve only /metrics and the health checks. If empty, only the client URLs serve these. The host of an http or https URL must be an IP address or localhost.',
    fields: { daemon: 'listenMetricsUrls' },
  },
] as const;

export const LOGGING_FLAGS = [
  {
    name: 'logger',
    type: 'string',
    default: 'zap',
    text: 'Type of the logger. Only zap, the structured format of etcd, is accepted.',
  },
  {
    name: 'log-outputs',
    type: 'set',
    default: 'default',
    text: 'Comma-separated destinations of the log: stderr, stdout, systemd/journal or file paths. With default or an empty list, the log goes to stderr.',
  },
  {
    name: 'log-level',
    type: 'string',
    default: 'info',
    text: 'Lowest severity that is logged: debug, info, warn, error, dpanic, panic or fatal.',
  },
  {
    name: 'log-format',
    type: 'string',
    default: 'json',
    text: 'Format of the log lines: json or console.',
  },
  {
    name: 'enable-log-rotation',
    type: 'bool',
    default: 'false',
    text: 'Rotate the log file as --log-rotation-config-json specifies. --log-outputs must name one file.',
  },
  {
    name: 'log-rotation-config-json',
    type: 'string',
    default:
      '{"maxsize": 100, "maxage": 0, "maxbackups": 0, "localtime": false, "compress": false}',
    text: 'When to start a new log file and which old files to keep, as JSON. maxsize: the size in MiB at which a new file starts. maxage: the number of days to keep old files (0: no limit). maxbackups: the number of old files to keep (0: all). localtime: whether the names of old files use local time instead of UTC. compress: whether old files are compressed with gzip.',
  },
  {
    name: 'warning-unary-request-duration',
    type: 'duration',
    default: '300ms',
    text: 'Log a warning for a unary request that takes longer than this. After 20 warnings in quick succession, one a second is logged. With 0, the default is used.',
    fields: { member: 'warningUnaryRequestDurationMs' },
    convert: (ns: bigint): number => toMs(ns) || 300,
  },
] as const;

export const TRACING_FLAGS = [
  {
    name: 'enable-distributed-tracing',
    type: 'bool',
    default: 'false',
    text: 'Send a span for each sampled request to an OpenTelemetry collector.',
  },
  {
    name: 'distributed-tracing-address',
    type: 'string',
    default: 'localhost:4317',
    text: 'Host and port of the collector. The member sends OTLP over gRPC, with TLS if OTEL_EXPORTER_OTLP_CERTIFICATE names a CA.',
    fields: { tracing: 'address' },
  },
  {
    name: 'distributed-tracing-service-name',
    type: 'string',
    default: 'etcd',
    text: 'Service name that appears in traces.',
    fields: { tracing: 'serviceName' },
  },
  {
    name: 'distributed-tracing-instance-id',
    type: 'string',
    default: '',
    text: 'Instance ID that identifies this member in traces. If empty, traces have no instance ID.',
    fields: { tracing: 'instanceId' },
  },
  {
    name: 'distributed-tracing-sampling-rate',
    type: 'int',
    default: '0',
    text: 'Number of requests per million that are traced, from 0 to 1000000. With 0, a request is traced only if its client traces it.',
    fields: { tracing: 'samplesPerMillion' },
  },
] as const;

export const FEATURE_FLAGS = [
  {
    name: 'corrupt-check-time',
    type: 'duration',
    default: '0s',
    text: 'Time between two checks in which the leader compares a hash of all its data with those of the other members. With 0, there are no such checks.',
    fields: { member: 'corruptCheckIntervalMs' },
  },
  {
    name: 'compact-hash-check-time',
    type: 'duration',
    default: '1m',
    text: 'Time between two checks in which the leader compares the hashes that the members computed during compactions. Used only with the feature gate CompactHashCheck. Must be greater than 0.',
  },
  {
    name: 'compaction-batch-limit',
    type: 'int',
    default: '0',
    text: 'Number of revisions that a compaction examines in one batch. With 0, it is 1000.',
    fields: { member: 'compactionBatchLimit' },
    convert: (count: bigint): number => toCount(count) || 1000,
  },
  {
    name: 'compaction-sleep-interval',
    type: 'duration',
    default: '0s',
    text: 'Pause between two batches of a compaction. With 0, it is 10ms.',
    fields: { member: 'compactionSleepIntervalMs' },
    convert: (ns: bigint): number => toMs(ns) || 10,
  },
  {
    name: 'watch-progress-notify-interval',
    type: 'duration',
    default: '0s',
    text: 'Time between two progress notifications to an idle watcher that requested them. With 0, it is 10m. Other values below 100ms are raised to 100ms.',
    fields: { member: 'watchProgressNotifyIntervalMs' },
    convert: (ns: bigint, notes: Note[]): number => progressIntervalMs(ns, notes),
  },
  {
    name: 'scrub-interval',
    type: 'duration',
    default: '24h',
    text: 'Time between two passes in which the member reads and verifies its whole store in the background. The first begins within a minute of the start. With 0, there are no such passes.',
    isOwn: true,
    fields: { member: 'scrubIntervalMs' },
    min: '1s',
    allowsZero: true,
  },
  {
    name: 'commit-window',
    type: 'duration',
    default: '0s',
    text: 'While several clients write, the leader gathers their writes for up to this long, but at most one heartbeat interval, and commits them together. That saves CPU time and syncs, and adds half of it to the mean latency of writes. A lone client is not delayed. With 0, no write is held back.',
    isOwn: true,
    fields: { member: 'commitWindowMs' },
    min: '1ms',
    allowsZero: true,
  },
  {
    name: 'revision-times',
    type: 'duration',
    default: '0s',
    text: 'Minimum time between two records of the current revision, which GET /kv/revision?time=... looks up. Set it on all members. Once the feature is on, a release without it refuses the data directory. With 0, nothing is recorded.',
    isOwn: true,
    fields: { member: 'revisionTimesIntervalMs' },
    // Each record of the current revision is a Raft entry, so a shorter interval would fill the log.
    min: '100ms',
    allowsZero: true,
  },
  {
    name: 'idempotency-keys',
    type: 'duration',
    default: '0s',
    text: 'How long the cluster keeps the result of a write with an idempotency key, so that clients can retry it safely, such as 5m. Set it on all members. Once the feature is on, a release without it refuses the data directory. With 0, this member does not turn the feature on; `kvctl feature disable idempotency-keys` turns it off.',
    isOwn: true,
    fields: { member: 'idempotencyRetentionMs' },
    min: '1s',
    allowsZero: true,
  },
  {
    name: 'idempotency-keys-max-bytes',
    type: 'uint',
    default: '16777216',
    text: 'Limit on the total size of the results that --idempotency-keys keeps, in bytes. Beyond it, the oldest results are evicted early. The result of a put takes about 40 bytes.',
    isOwn: true,
    fields: { member: 'idempotencyBytesMax' },
    min: '65536',
    // Every start reads all results, and disabling the feature deletes them in one transaction.
    check: (bytes: bigint): string | undefined =>
      bytes > 268_435_456n
        ? '--idempotency-keys-max-bytes must be at most 268435456 (256 MiB)'
        : undefined,
  },
  {
    name: 'compression',
    type: 'bool',
    default: 'false',
    text: 'Compress values in the SQLite store. Set it on all members. Once the feature is on, a release without it refuses the data directory.',
    isOwn: true,
    fields: { member: 'compression' },
  },
  {
    name: 'step-aside',
    type: 'bool',
    default: 'false',
    text: 'Let a member with a slow disk or a broken link give up the leadership and send its clients to the other members, and replace a silent leader early. Set it on all members, and only if every client knows several endpoints.',
    isOwn: true,
    fields: { member: 'stepAside' },
  },
  {
    name: 'leader-priority',
    type: 'int',
    default: '0',
    text: 'A leader hands over to a voter with a higher priority that has been healthy for a minute, and elections prefer such a voter. Give a small or distant member a negative one. From -1000000 to 1000000.',
    isOwn: true,
    fields: { member: 'leaderPriority' },
    convert: (priority: bigint): number => Number(priority),
    check: (priority: bigint): string | undefined =>
      priority < -1_000_000n || priority > 1_000_000n
        ? '--leader-priority must be from -1000000 to 1000000'
        : undefined,
  },
  {
    name: 'autopilot',
    type: 'bool',
    default: 'false',
    text: 'Let the cluster repair a member whose data is damaged or lost. The member also makes room earlier, from 70 % of its quota. Set it on all members.',
    isOwn: true,
    fields: { member: 'autopilot' },
  },
  {
    name: 'autopilot-protected-history',
    type: 'duration',
    default: '5m0s',
    text: 'History older than this may be compacted, oldest first, when the store is near its quota, with or without --autopilot. Kubernetes needs at least 5m. Set the same value on all members.',
    isOwn: true,
    fields: { member: 'autopilotProtectedHistoryMs' },
    min: '1s',
  },
  {
    name: 'keep-history',
    type: 'bool',
    default: 'false',
    text: 'Never compact history to make room, so that writes fail at the quota, as in etcd. --auto-compaction-retention still applies. Set it on all members.',
    isOwn: true,
    fields: { member: 'keepHistory' },
  },
  {
    name: 'warning-apply-duration',
    type: 'duration',
    default: '100ms',
    text: 'Log a warning for a log entry that takes longer than this to apply. After 20 warnings in quick succession, one a second is logged.',
    fields: { member: 'warningApplyDurationMs' },
  },
  {
    name: 'bootstrap-defrag-threshold-megabytes',
    type: 'uint',
    default: '0',
    text: 'In etcd, defragments the store at the start if that frees at least this many MiB.',
    noEffect: 'the store releases free space while the member runs',
  },
  {
    name: 'max-learners',
    type: 'int',
    default: '1',
    text: 'Maximum number of learners (members that do not vote) in the cluster.',
    fields: { member: 'maxLearners' },
  },
  {
    name: 'downgrade-check-time',
    type: 'duration',
    default: '5s',
    text: 'In etcd, the time between two checks of whether a downgrade has finished.',
    noEffect: 'no etcd can open this store, so there is no downgrade to wait for',
  },
  {
    name: 'snapshot-catchup-entries',
    type: 'u64',
    default: '5000',
    text: 'Number of log entries that stay in memory after a snapshot, so that a slow follower can catch up without receiving the snapshot. Unless this is above the default, entries go after half a minute at most while all members are connected. With 0, the default is used.',
    fields: { member: 'snapshotCatchupEntries' },
    convert: (count: bigint, notes: Note[]): number =>
      countOrDefault('snapshot-catchup-entries', count, 5000, notes),
  },
] as const;

export const UNSAFE_FLAGS = [
  {
    name: 'force-new-cluster',
    type: 'bool',
    default: 'false',
    text: 'Start a cluster of this member alone from its existing data, and remove all other members. Writes that only the other members had are lost. If it removes a voter, it skips revisions and compacts the history. It acts only if the previous start lacked it. The member exits if it has no data, or if the others have a leader and --strict-reconfig-check is on.',
    fields: { member: 'forceNewCluster' },
  },
  {
    name: 'force-new-cluster-again',
    type: 'bool',
    default: 'false',
    text: 'Let --force-new-cluster act even if the previous start had it too, as in etcd. It is meant for an agent that passes that flag only to recover a lost quorum. A flag that is left in place then removes the other members whenever they have no leader.',
    overrules: true,
    isOwn: true,
    fields: { member: 'forceNewClusterAgain' },
  },
  {
    name: 'force-new-cluster-bump-revision',
    type: 'uint',
    // oxlint-disable-next-line typescript/no-unnecessary-type-assertion -- isolatedDeclarations needs the type
    default: String(BUMP_STEP) as string,
    text: 'Number of revisions that --force-new-cluster skips and marks as compacted if it removes another voter, so that fencing tokens keep rising and watchers start over. If the flag is not set, the default is added as often as it takes to pass the revisions of all histories in --backup-dir. With 0, the history is kept and revisions repeat, as in etcd.',
    overrules: true,
    isOwn: true,
  },
  {
    name: 'assume-etcd-stopped',
    type: 'bool',
    default: 'false',
    text: 'Take over an etcd data directory even on a system where the file lock of etcd cannot be taken, or if it seems to belong to k3s, RKE2 or Gardener. First make sure that etcd and those programs are stopped for good.',
    overrules: true,
    isOwn: true,
    fields: { daemon: 'assumeEtcdStopped' },
  },
  {
    name: 'accept-data-difference',
    type: 'bool',
    default: 'false',
    text: 'Take over an etcd data directory even if its data differ from those of other members, or may come to. First save a snapshot from each member.',
    isOwn: true,
    fields: { daemon: 'acceptsDataDifference' },
  },
  {
    name: 'unsafe-no-fsync',
    type: 'bool',
    default: 'false',
    text: 'Do not sync writes to disk. A crash can then lose acknowledged writes.',
    fields: { member: 'unsafeNoFsync' },
  },
] as const;

/** The flags that `--help` shows in its synopsis and not in a group of flags. */
export const GENERAL_FLAGS = [
  {
    name: 'config-file',
    type: 'string',
    default: '',
    file: '',
    text: 'Path of a configuration file in YAML or JSON. If set, all other flags and environment variables are ignored.',
  },
  {
    name: 'check-config',
    type: 'bool',
    default: 'false',
    file: '',
    text: 'Check the configuration and the certificates and keys that it names, print what is wrong, and exit. No port or data directory is opened. It works beside --config-file, and has no variable.',
    isOwn: true,
  },
  {
    name: 'version',
    type: 'bool',
    default: 'false',
    file: '',
    text: 'Print the version and exit.',
  },
] as const;

function progressIntervalMs(givenNs: bigint, notes: Note[]): number {
  if (givenNs <= 0n) return toMs(PROGRESS_INTERVAL_NS_DEFAULT);
  if (givenNs >= PROGRESS_INTERVAL_NS_MIN) return toMs(givenNs);
  notes.push({
    level: 'warn',
    message: 'watch progress notify interval is too small; using the minimum',
    fields: {
      'given-value': formatDuration(givenNs),
      'updated-value': formatDuration(PROGRESS_INTERVAL_NS_MIN),
    },
  });
  return toMs(PROGRESS_INTERVAL_NS_MIN);
}
