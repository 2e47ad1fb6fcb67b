/** A member's settings: the variables of its `etcd.env`, and typed access to those by which the tool decides something. */
import { parseBool, parseDuration, toMs } from '@kv/base';

/** All variables of a member's `etcd.env`, including those that only the daemon understands. */
export type Settings = ReadonlyMap<string, string>;

/** The daemon writes this variable's value into an empty data directory, and refuses data that lack it. */
export const LABEL_VARIABLE = 'KV_DATA_LABEL';

/** The records of the restores and recoveries that have produced this cluster. Its members spread them. */
export const SUPERSEDES_VARIABLE = 'KV_SUPERSEDES';
/** The peer URLs of members that have moved, as `ID=URL`. A member dials those until the member list has them. */
export const MOVED_VARIABLE = 'KV_MOVED_PEERS';

/** The variables that turn a part of the daemon off. */
export const SWITCHES: readonly string[] = ['KV_BUNDLE', 'KV_V8_TUNING', 'KV_WARM_UP'];

/** The daemon's defaults. A test compares them with the daemon's own. */
const DEFAULTS = {
  quotaBytes: 2147483648,
  maxLearners: 1,
  electionTimeoutMs: 1000,
  heartbeatIntervalMs: 100,
  backupIntervalMs: 60_000,
} as const;

interface Setting<T> {
  readonly variable: string;
  /** An empty variable counts as unset, as it does for the daemon. */
  readonly parse: (value: string | undefined) => T;
}

const text = (variable: string): Setting<string> => ({ variable, parse: (value) => value ?? '' });

const optional = (variable: string): Setting<string | undefined> => ({
  variable,
  parse: (value) => value,
});

const count = (variable: string, usual: number): Setting<number> => ({
  variable,
  parse: (value) => (value === undefined ? usual : Number(value)),
});

const flag = (variable: string): Setting<boolean> => ({
  variable,
  parse: (value) => parseBool(value ?? '') === true,
});

/** The typed settings. To decide by another variable, add it here and to `TABLE`. */
export interface MemberConfig {
  readonly name: string;
  readonly token: string;
  readonly label: string | undefined;
  readonly initialCluster: string;
  /** The next four are lists of URLs, separated by commas. */
  readonly clientUrls: string | undefined;
  readonly peerUrls: string | undefined;
  readonly listenPeerUrls: string | undefined;
  readonly metricsUrls: string | undefined;
  readonly dataDir: string | undefined;
  readonly walDir: string | undefined;
  readonly backupTarget: string | undefined;
  readonly backupRecipient: string | undefined;
  readonly backupIntervalMs: number;
  readonly restoreSource: string | undefined;
  readonly configFile: string | undefined;
  readonly forcesNewCluster: boolean;
  /** Whether the name in a client's certificate logs it in. */
  readonly takesCertificates: boolean;
  /** A negative quota means no limit. */
  readonly quotaBytes: number;
  readonly maxLearners: number;
  readonly electionTimeoutMs: number;
  readonly heartbeatIntervalMs: number;
  readonly leaderPriority: number;
}

const TABLE: { readonly [Key in keyof MemberConfig]: Setting<MemberConfig[Key]> } = {
  name: text('ETCD_NAME'),
  token: text('ETCD_INITIAL_CLUSTER_TOKEN'),
  label: optional(LABEL_VARIABLE),
  initialCluster: text('ETCD_INITIAL_CLUSTER'),
  clientUrls: optional('ETCD_ADVERTISE_CLIENT_URLS'),
  peerUrls: optional('ETCD_INITIAL_ADVERTISE_PEER_URLS'),
  listenPeerUrls: optional('ETCD_LISTEN_PEER_URLS'),
  metricsUrls: optional('ETCD_LISTEN_METRICS_URLS'),
  dataDir: optional('ETCD_DATA_DIR'),
  walDir: optional('ETCD_WAL_DIR'),
  backupTarget: optional('ETCD_BACKUP_DIR'),
  backupRecipient: optional('ETCD_BACKUP_RECIPIENT'),
  backupIntervalMs: {
    variable: 'ETCD_BACKUP_INTERVAL',
    parse(value) {
      const duration = parseDuration(value ?? '');
      return duration.ok ? toMs(duration.value) : DEFAULTS.backupIntervalMs;
    },
  },
  restoreSource: optional('ETCD_INITIAL_RESTORE_FROM'),
  configFile: optional('ETCD_CONFIG_FILE'),
  forcesNewCluster: flag('ETCD_FORCE_NEW_CLUSTER'),
  takesCertificates: flag('ETCD_CLIENT_CERT_AUTH'),
  quotaBytes: {
    variable: 'ETCD_QUOTA_BACKEND_BYTES',
    parse: (value) => Number(value ?? 0) || DEFAULTS.quotaBytes,
  },
  maxLearners: count('ETCD_MAX_LEARNERS', DEFAULTS.maxLearners),
  electionTimeoutMs: count('ETCD_ELECTION_TIMEOUT', DEFAULTS.electionTimeoutMs),
  heartbeatIntervalMs: count('ETCD_HEARTBEAT_INTERVAL', DEFAULTS.heartbeatIntervalMs),
  leaderPriority: count('ETCD_LEADER_PRIORITY', 0),
};

export const variableFor = (key: keyof MemberConfig): string => TABLE[key].variable;

/** Only the leader writes the backup, so a member that should not lead may do without the target once it has data. */
export const mayLackBackupTarget = (settings: Settings): boolean =>
  configOf(settings).leaderPriority < 0;

export function configOf(settings: Settings): MemberConfig {
  const entries = Object.entries(TABLE).map(([key, { variable, parse }]) => [
    key,
    parse(settings.get(variable) || undefined),
  ]);
  return Object.fromEntries(entries) as MemberConfig;
}
