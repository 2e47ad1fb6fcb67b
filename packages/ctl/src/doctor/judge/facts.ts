/**
 * What `doctor` has observed of a cluster. Facts are plain data that survive `JSON.stringify`. Member and cluster IDs are hexadecimal,
 * times are Unix milliseconds, and texts are ordinary strings that may contain anything a server sent.
 */
import type { AccessFacts, CertificateVerdict } from '@kv/base/preflight';

/** A value, or the reason why it could not be obtained. */
export type Observed<T> = { readonly value: T; readonly failure?: never } | Failed;

export interface Failed {
  readonly value?: never;
  readonly failure: Failure;
}

export const CONNECTION_REFUSED = 'the connection was refused';

export interface Failure {
  readonly kind:
    | 'unreachable'
    /** The endpoint responds to plaintext although TLS was asked for, or the other way round. */
    | 'wrongScheme'
    /** This side did not accept the server's certificate. */
    | 'serverCertificate'
    /** The server did not accept this side's certificate, or required one. */
    | 'clientCertificate'
    /** The server required a user, or refused the password or the token. */
    | 'credentials'
    /** The server responded that it does not have this. */
    | 'absent'
    | 'other';
  readonly reason: string;
}

/** The part of the output of `kvutl cluster status --write-out=json` that `doctor` uses. */
export interface FolderStatus {
  readonly format: number;
  readonly hasQuorum: boolean | null;
  readonly members: readonly {
    readonly name: string;
    readonly clientUrl: string;
    readonly peerUrl: string;
    readonly state: string;
  }[];
  readonly problems: readonly {
    readonly code: string;
    readonly member: string | null;
    readonly text: string;
    readonly remedy: string;
  }[];
}

export interface FolderFacts {
  /** The cluster's folder as one argument of a shell, or `DIR` if the user has only an application's. */
  readonly dir: string;
  /** It is asked for only while a member is missing or after the cluster has begun again, and needs the cluster's folder and kvutl. */
  readonly status?: FolderStatus | undefined;
}

export interface Facts {
  /** When the observation ended, by the observer's clock. */
  readonly nowMs: number;
  /** The endpoints that the user gave, in that order, followed by the client URLs of the members that were not among them. */
  readonly endpoints: readonly EndpointFacts[];
  /** The certificates that the members present at their `https` peer URLs. */
  readonly peerCertificates: readonly PeerCertificate[];
  /** The certificates in the files of `--cert` and `--cacert`. */
  readonly localCertificates: readonly LocalCertificate[];
  /** Set if the user has named a folder of `kvutl cluster`. The advice then names the commands for that folder. */
  readonly folder?: FolderFacts | undefined;
  /** The users are asked for only if a release of etcd runs whose permission rules differ from ours. */
  readonly access?: Observed<AccessFacts>;
  /** The hashes of one etcd member and of ours, at one revision. They are asked for only while members of both kinds run. */
  readonly hashes?: readonly { readonly memberId: string; readonly hash: Observed<KeyHash> }[];
}

export interface KeyHash {
  readonly revision: number;
  readonly compactRevision: number;
  readonly hash: number;
}

export interface EndpointFacts {
  /** As the user or the member list wrote it. */
  readonly url: string;
  /** `host:port`, or the path of a socket. */
  readonly address: string;
  readonly isGiven: boolean;
  readonly isTls: boolean;
  /** Why nothing could be asked of this endpoint. */
  readonly failure?: Failure;
  /** What the member says about itself if it does not serve clients normally. */
  readonly waiting?: Waiting;
  readonly certificate?: ServerCertificate;
  readonly members: Observed<readonly Member[]>;
  /** Two samples, some time apart, separate a lasting state from a passing one. */
  readonly before: Sample;
  readonly now: Sample;
  /** Succeeds if the member served a linearizable read, which takes a quorum. */
  readonly read: Observed<true>;
  /** Whether a leader that served the read still led after it. Absent for other members. */
  readonly leadsAfterRead?: boolean;
  /** The `--heartbeat-interval` on the command line that `/debug/vars` shows. */
  readonly heartbeatFlagMs?: number;
  readonly backup: Observed<Backup>;
  /** The bytes of old versions below each quota by prefix. At most one member is asked for them, and only if its store is filling up. */
  readonly quotaHistory?: Observed<readonly { readonly prefix: string; readonly bytes: number }[]>;
  /** Only a member with `--autopilot` and a quorum is asked for this. */
  readonly disabledFeatures?: Observed<readonly string[]>;
  /** Only a follower is asked for this. */
  readonly followerReport?: Observed<FollowerReport>;
}

/** What a follower reports beyond its metrics. `problem` and `hint` are empty while it follows. */
export interface FollowerReport {
  /** Whether the member serves only the user who runs it, and clients with a certificate. */
  readonly isRestricted?: boolean;
  readonly promotionChecks?: readonly PromotionCheck[];
  readonly problem: string;
  readonly hint: string;
  readonly keptFiles: readonly string[];
  /** Why its history is shorter than configured, and what to do. */
  readonly historyProblem?: string | undefined;
  readonly historyHint?: string | undefined;
}

/** See `FollowCheck` in follow.proto. */
export type PromotionCheck = Readonly<Record<'check' | 'outcome' | 'cause' | 'remedy', string>>;

/** The response of `/_kv/waiting`. */
export interface Waiting {
  readonly name: string;
  readonly peerUrls: readonly string[];
  /** For example `joining` or `repairing`. A member that is `withdrawn` has lost its WAL, and still responds to some requests. */
  readonly phase: string;
  readonly reason: string;
  readonly hint: string | undefined;
  /** Whether a member that has withdrawn asks its cluster for a repair. */
  readonly awaitsRepair: boolean;
  readonly doneBytes: number | undefined;
  readonly totalBytes: number | undefined;
}

export interface Member {
  readonly id: string;
  /** Empty until the member has started once. */
  readonly name: string;
  readonly isLearner: boolean;
  readonly peerUrls: readonly string[];
  readonly clientUrls: readonly string[];
}

export interface Sample {
  readonly status: Observed<Status>;
  readonly metrics: Observed<Metrics>;
  readonly clock: Observed<ClockOffset>;
}

/** The member's clock minus the observer's lies between these bounds. */
export interface ClockOffset {
  readonly minMs: number;
  readonly maxMs: number;
}

/** What both the Status RPC and the metrics report. The metrics need no login, so they are also available without a quorum. */
export interface MemberState {
  readonly id: string;
  readonly version: string;
  readonly hasLeader: boolean;
  readonly isLeader: boolean;
  readonly isLearner: boolean;
  readonly committedIndex: number;
  readonly appliedIndex: number;
  readonly revision: number;
  readonly sizeBytes: number;
  readonly inUseBytes: number;
  /** Negative if there is no quota. The Status RPC of etcd 3.5 does not report it. */
  readonly quotaBytes: number | undefined;
}

export interface Status extends MemberState {
  readonly clusterId: string;
  readonly alarms: readonly Alarm[];
  /** The target version while a downgrade is enabled. */
  readonly downgradeTo?: string;
}

export interface Alarm {
  /** `NOSPACE` or `CORRUPT`. */
  readonly type: string;
  readonly memberId: string;
}

/** A value is undefined if the member does not export its metric. */
export interface Metrics extends MemberState {
  readonly isEtcd: boolean;
  /** The identity of the cluster, which is new after each founding and restore. Absent if the member knows none. */
  readonly identity?: string;
  /** The number of peers that the member has just refused because they have another identity. */
  readonly refusedPeers?: number;
  readonly startedAtMs: number | undefined;
  /** The IDs of the members to which this one has a Raft connection. */
  readonly connectedPeers: readonly string[];
  /** Includes the first leader that the process saw. */
  readonly leaderChanges: number | undefined;
  readonly heartbeatMs: number | undefined;
  /** The histogram of WAL syncs since the process started: cumulative counts, by rising bound. */
  readonly syncBuckets: readonly { readonly upToMs: number; readonly count: number }[];
  readonly syncCount: number | undefined;
  /** The median of the last few WAL syncs, and the age of the one in progress. Each is 0 if there is none, and absent for etcd. */
  readonly recentSyncMs?: number;
  readonly pendingSyncMs?: number;
  /** Absent if the member does not judge its own health. */
  readonly health?: Health;
  /** Absent if the member has no leader priority. The times are 0 unless it leads although another voter has a higher one. */
  readonly leadership?: {
    readonly priority: number;
    readonly outrankedMs: number;
    /** For how much longer an operator's `move-leader` keeps the leadership there. */
    readonly heldMs: number;
  };
  readonly keys: number | undefined;
  /** Zero or less if the history was never compacted. */
  readonly compactRevision: number | undefined;
  /** Zero if this process has not compacted. */
  readonly compactedAtMs: number | undefined;
  /** The compactions that this process has refused for lack of a permission. */
  readonly deniedCompactions?: number;
  readonly watchers: number | undefined;
  readonly slowWatchers: number | undefined;
  readonly memory: Usage | undefined;
  /** Whether the limit in `memory` is that of the heap, and not that of the process. */
  readonly isHeapLimit: boolean | undefined;
  /** The memory that connections, streams and watchers hold, and the part of the budget that they may take. */
  readonly clientMemory: Usage | undefined;
  readonly otherBackupHistories: number | undefined;
  readonly otherBackupBytes?: number | undefined;
  /** Undefined for etcd, and for a release without `--autopilot`. */
  readonly hasAutopilot: boolean | undefined;
  /** Whether the member runs with `--keep-history`. Undefined for a member that makes room only with `--autopilot`, or never. */
  readonly keepsHistory: boolean | undefined;
  /** Whether the member's flags let it found an empty cluster after it has lost its data. Undefined for etcd and earlier releases. */
  readonly mayFoundAgain?: boolean | undefined;
  /** The old and, if it gets one, the new ID of the member that the cluster is repairing. Either may be missing from the member list. */
  readonly repairsInProgress: readonly string[];
  /** The IDs of the members that needed too many repairs to get another. Only the leader reports them. */
  readonly repairsRefused: readonly string[];
  /** The free bytes on the disks of the store and of the WAL, and the size of `member/set-aside`. Absent if the member reports none. */
  readonly disks?: Disks;
  /** One entry for each of the disks `data` and `wal` that limits its number of files. */
  readonly inodes?: readonly {
    readonly disk: string;
    readonly free: number;
    readonly total: number;
  }[];
  readonly descriptors?: {
    readonly used: number;
    readonly limit: number;
    readonly reserved: number;
  };
  /** The certificates and CAs that the member uses. The source is the flag that names the file. */
  readonly certificates?: readonly (Certificate & { readonly source: string })[];
  /** Whether the member has each flag of the production recipe. Absent for etcd. */
  readonly recipeFlags?: Readonly<Record<string, boolean>> | undefined;
  readonly hasAuthentication?: boolean;
  readonly authRevision?: number | undefined;
  /** Whether the member has found that another has applied the same log with a different result. */
  readonly hasDiverged?: boolean | undefined;
  readonly droppedLogLines?: number;
  /** Whether the member's installation has changed since it started. */
  readonly needsRestart?: boolean;
  /** Absent if the member does not report its background tasks. */
  readonly overdueTasks?: readonly OverdueTask[];
  /** What this member has found in itself, and what its peers have reported to it. Absent if it does not check its data. */
  readonly damage?: readonly { readonly memberId: string; readonly kind: string }[];
  /** Present only while the member is a follower of another cluster. */
  readonly following?: Following;
  /** Whether a follower, or a member that stems from one, admits clients that its source would refuse. */
  readonly isOpenCopy?: boolean;
  /** Absent if the cluster has none. */
  readonly prefixQuotas?: readonly PrefixQuota[];
}

export interface Health {
  /** `healthy`, `degraded`, `sick` or `recovering`. */
  readonly state: string;
  /** For example `disk-stalled` or `isolated`. */
  readonly cause: string | undefined;
  /** Whether the member sends its clients away. */
  readonly isAside: boolean;
}

export interface Following {
  /** For example `following`, `connecting` or `stopped`. */
  readonly state: string;
  readonly lagMs: number;
  readonly lagRevisions: number;
  readonly differences: number;
  readonly isHistoryShort?: boolean;
}

/** A limit of 0 means that there is none. */
export interface PrefixQuota {
  /** With unusual bytes escaped, as in `%00`. */
  readonly prefix: string;
  readonly usedBytes: number;
  readonly maxBytes: number;
  readonly usedKeys: number;
  readonly maxKeys: number;
}

/** The labels of `kv_task_overdue`. */
export interface OverdueTask {
  readonly name: string;
  readonly cause: string;
}

export interface Disks {
  readonly dataFreeBytes: number | undefined;
  readonly walFreeBytes: number | undefined;
  readonly setAsideBytes: number;
  /** The folders of the data directory that only the operator deletes. */
  readonly saved?: readonly { readonly folder: string; readonly bytes: number }[];
}

export interface Usage {
  readonly usedBytes: number;
  readonly limitBytes: number;
}

export interface Backup {
  readonly target: string;
  readonly isWriter: boolean;
  /** The time of the newest restore point, and that of the last successful restore verification. */
  readonly upToDateAtMs: number | undefined;
  readonly verifiedAtMs: number | undefined;
  /** Empty if the member reports no problem. */
  readonly error: string;
  /** The kinds of problem that `error` describes. */
  readonly problems?: readonly string[];
  /** The newest range of older restore points whose files the leader has found missing. */
  readonly loss?: string;
  /** Absent if the member's release cannot encrypt a backup. */
  readonly encryption?: BackupEncryption;
}

export interface BackupEncryption {
  /** The id of the member's set of recipients; undefined if it has none. */
  readonly recipients: string | undefined;
  /** Whether the backup has encrypted files. */
  readonly isInUse: boolean;
  readonly plainFiles: number;
  /** When the encrypted files last matched their digests. */
  readonly checkedAtMs: number | undefined;
}

export interface Certificate {
  readonly subject: string;
  readonly notBeforeMs: number;
  readonly notAfterMs: number;
}

export interface ServerCertificate extends Certificate {
  /** The subject alternative names, for display. */
  readonly names: string;
  /** The host names and addresses by which this member is reached or advertised, but which the certificate does not cover. */
  readonly uncoveredHosts: readonly string[];
  /** Why its chain was not accepted. Absent if it was, or if it was not verified. */
  readonly distrust?: string;
}

export interface PeerCertificate {
  readonly url: string;
  readonly certificate: Observed<ServerCertificate>;
  /** Whether a member of this store that trusts `--cacert` would accept it. */
  readonly verdicts?: readonly CertificateVerdict[];
}

export interface LocalCertificate extends Certificate {
  readonly flag: '--cert' | '--cacert';
}
