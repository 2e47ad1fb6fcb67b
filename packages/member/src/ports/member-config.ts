/**
 * The configuration of a member. The fields correspond to etcd's flags, in camelCase and with the unit at the end of
 * the name.
 *
 * The server's `config/` folder builds it from the command line, the environment and the configuration file, applies
 * the defaults, and reports invalid values. The member does not validate them again. Settings that must be equal on all
 * members are marked *cluster-wide*.
 */

/** One member in `--initial-cluster`. */
export interface InitialMember {
  readonly name: string;
  /** The member's peer URLs, each in the form scheme://host:port. */
  readonly peerUrls: readonly string[];
}

/** The policy by which the leader automatically compacts old revisions: never, by age, or by number of revisions. */
export type AutoCompaction =
  | { readonly mode: 'off' }
  | { readonly mode: 'periodic'; readonly retentionMs: number }
  | {
      readonly mode: 'revision';
      readonly retentionRevisions: number;
      /** Compacts at the start and checks every second, instead of every five minutes. This suits a process that may not run for long. */
      readonly isEager?: boolean;
    };

export interface MemberConfig {
  readonly name: string;
  /**
   * The data directory. It holds `member/snap/db`, `member/snap/*.snap` and, unless {@link walDir} is set,
   * `member/wal`.
   */
  readonly dataDir: string;
  /** A separate directory for the WAL. `''` means `member/wal` in the data directory. */
  readonly walDir: string;

  /** The peer URLs that this member advertises while it bootstraps. A founding member's id is derived from them. */
  readonly initialAdvertisePeerUrls: readonly string[];
  /** The client URLs that this member publishes to the cluster, through the Raft log, at each start. */
  readonly advertiseClientUrls: readonly string[];
  /**
   * *Cluster-wide.* All members of the initial cluster, including this one. It is read only when the member has no log
   * yet.
   */
  readonly initialCluster: readonly InitialMember[];
  /** *Cluster-wide.* A token from which the ids of the founding members and of the cluster are derived. */
  readonly initialClusterToken: string;
  readonly initialClusterState: 'new' | 'existing';
  /**
   * *Cluster-wide.* Whether a founding waits until every member of the initial cluster has responded that it is empty. The default is
   * true. It needs a `SelfRepair`, through which the member responds to the others: without one, a majority founds the cluster.
   */
  readonly strictFounding?: boolean;
  /**
   * A text that stays the same when the process is restarted, and changes when the member is deployed anew, such as the UID of a pod. A
   * removed member sets its data aside and joins again only under another one. It needs a `SelfRepair` with a join procedure.
   */
  readonly instanceId?: string;
  /** If set, a founder that also has a join procedure adds itself to a running cluster only if this list has its name. */
  readonly joinAllowedNames?: readonly string[];
  /**
   * Removes all other members, if the previous start lacked this setting. The start is refused if the member has no data, or if the others
   * have a leader and `strictReconfigCheck` is on.
   */
  readonly forceNewCluster: boolean;
  /** Lets `forceNewCluster` act even if the previous start had it too. */
  readonly forceNewClusterAgain?: boolean;
  /**
   * The number of revisions that `forceNewCluster` skips if it removes another voter. With 0, revisions repeat, as in etcd. The default is
   * a multiple of a billion that passes `MemberPorts.highestRevision`.
   */
  readonly forceNewClusterBumpRevision?: number | undefined;

  /** The interval between the leader's heartbeats, which is also the length of a Raft tick. */
  readonly heartbeatIntervalMs: number;
  readonly electionTimeoutMs: number;
  readonly initialElectionTickAdvance: boolean;
  readonly preVote: boolean;
  readonly strictReconfigCheck: boolean;
  readonly maxLearners: number;

  /** The number of applied entries between two snapshots on disk. */
  readonly snapshotCount: number;
  /**
   * The number of applied entries that are kept, so that a follower that is slightly behind can catch up without a
   * snapshot.
   */
  readonly snapshotCatchupEntries: number;
  /** The number of WAL segments to keep even when they are no longer needed. 0 keeps all of them. */
  readonly maxWals: number;
  /** The number of snapshot files to keep. 0 keeps all of them. */
  readonly maxSnapshots: number;
  /** Disables fsync. Use it only for tests, because a crash can then lose acknowledged writes. */
  readonly unsafeNoFsync: boolean;

  /**
   * The size of the store at which puts are refused. 0 means the default of 2 GiB, and a negative number means no
   * quota.
   */
  readonly quotaBackendBytes: number;
  readonly maxRequestBytes: number;
  readonly maxTxnOps: number;
  /** The timeout for every proposal and every linearizable read. In etcd it is 5 s plus two election timeouts. */
  readonly requestTimeoutMs: number;

  /** A watcher that set `progress_notify` gets a progress notification after this long without events. */
  readonly watchProgressNotifyIntervalMs: number;
  /**
   * The longest delay before watchers are notified again after a notification that went to very many of them. The delay
   * grows with the number of watchers, and lets several changes share one write to the socket. 0 disables the delay.
   */
  readonly watchRestMsMax: number;
  /** A lease that is not renewed has its remaining TTL written to the Raft log this often, so that a new leader does not restart it. */
  readonly leaseCheckpointIntervalMs: number;

  readonly autoCompaction: AutoCompaction;
  /** The number of records that a compaction examines in one batch. */
  readonly compactionBatchLimit: number;
  /** The pause between two batches of a compaction. */
  readonly compactionSleepIntervalMs: number;

  /**
   * Whether a member that has existing data compares its store's hash with those of its peers at startup, before it
   * serves requests.
   */
  readonly initialCorruptCheck: boolean;
  /** The interval at which the leader compares hashes of the whole store across members. 0 disables the check. */
  readonly corruptCheckIntervalMs: number;
  /**
   * The interval at which the leader compares the hashes that members computed during compactions. 0 disables the
   * check.
   */
  readonly compactHashCheckIntervalMs: number;
  /** The interval at which the member reads and verifies its whole store in the background. The default is a day, and 0 disables it. */
  readonly scrubIntervalMs?: number;
  /** While several clients write, the leader begins a batch of writes at most this often. The default is 0, which holds no write back. */
  readonly commitWindowMs?: number;

  /**
   * *Cluster-wide.* The minimum interval between two records of the time at which a revision was written. If absent or
   * 0, no times are recorded. Recording starts once all members support it, and from then on older releases refuse the
   * data directory.
   */
  readonly revisionTimesIntervalMs?: number;

  /**
   * *Cluster-wide.* How long the cluster keeps the result of a write with an idempotency key. If absent or 0, this member does not turn
   * the feature on. It is turned on once all members support it, and from then on older releases refuse the data directory.
   */
  readonly idempotencyRetentionMs?: number;
  /** *Cluster-wide.* The limit on the total size of those results. Beyond it, the oldest are evicted early. The default is 16 MiB. */
  readonly idempotencyBytesMax?: number;

  /** Whether a leader turns on the compression of stored values. The default is false. */
  readonly compression?: boolean;

  /** Whether a sick member gives up the leadership and sends its clients away, and a silent leader is replaced early. The default is false. */
  readonly stepAside?: boolean;

  /** A leader hands over to a healthy voter with a higher priority, and such a voter is preferred in an election. The default is 0. */
  readonly leaderPriority?: number;
  /** For how long such a voter must first have been healthy. An operator's choice of a leader holds 30 times as long. The default is a minute. */
  readonly leaderProbationMs?: number;

  /** Whether the cluster repairs this member without an operator. It then also makes room earlier. The default is false. */
  readonly autopilot?: boolean;
  /** Whether the member lets writes fail at the quota instead of compacting old history. The default is false. */
  readonly keepHistory?: boolean;
  /** The age up to which history is never compacted to make room. The default is 5 minutes. */
  readonly autopilotProtectedHistoryMs?: number;

  /** The time after which an unused auth token expires. The default is 300 s. */
  readonly authTokenTtlMs?: number;
  /** Whether clients must present a TLS certificate. The certificate's common name is then taken as the user name. */
  readonly clientCertAuth?: boolean;

  /** A warning is logged for a request that takes longer than this to apply. */
  readonly warningApplyDurationMs: number;
  /** A warning is logged for a unary request that takes longer than this from arrival to response. */
  readonly warningUnaryRequestDurationMs: number;
}

/** The priority of a member that has none configured, and of etcd and our older releases. */
export const DEFAULT_LEADER_PRIORITY = 0;

const MS_PER_MINUTE = 60_000;

/**
 * etcd's default settings, which describe a single-member cluster on localhost (etcd v3.7.1 server/embed/config.go).
 */
export const defaultMemberConfig: MemberConfig = Object.freeze({
  name: 'default',
  dataDir: 'default.etcd',
  walDir: '',
  initialAdvertisePeerUrls: Object.freeze(['http://localhost:2380']),
  advertiseClientUrls: Object.freeze(['http://localhost:2379']),
  initialCluster: Object.freeze([
    Object.freeze({ name: 'default', peerUrls: Object.freeze(['http://localhost:2380']) }),
  ]),
  initialClusterToken: 'etcd-cluster',
  initialClusterState: 'new',
  strictFounding: true,
  forceNewCluster: false,
  heartbeatIntervalMs: 100,
  electionTimeoutMs: 1000,
  initialElectionTickAdvance: true,
  preVote: true,
  strictReconfigCheck: true,
  maxLearners: 1,
  snapshotCount: 10_000,
  snapshotCatchupEntries: 5000,
  maxWals: 5,
  maxSnapshots: 5,
  unsafeNoFsync: false,
  quotaBackendBytes: 0,
  maxRequestBytes: 1_572_864,
  maxTxnOps: 128,
  requestTimeoutMs: 7000,
  watchProgressNotifyIntervalMs: 10 * MS_PER_MINUTE,
  watchRestMsMax: 50,
  leaseCheckpointIntervalMs: 5 * MS_PER_MINUTE,
  autoCompaction: Object.freeze({ mode: 'off' }),
  compactionBatchLimit: 1000,
  compactionSleepIntervalMs: 10,
  initialCorruptCheck: false,
  corruptCheckIntervalMs: 0,
  compactHashCheckIntervalMs: 0,
  warningApplyDurationMs: 100,
  warningUnaryRequestDurationMs: 300,
});
