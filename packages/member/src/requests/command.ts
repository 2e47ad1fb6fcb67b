/**
 * The commands that can be applied to the replicated state, as a union with one type per kind of request. Each entry is
 * decoded into a command once.
 *
 * Byte fields, such as values and the operands of compares, are views into the log entry and not copies. Entries are
 * never modified, so the views stay valid for as long as they are held. Keys are copied.
 */
import type { AuthOperation } from '@kv/auth';
import type { Key, KeyRange, LeaseId, RangeQuery } from '@kv/mvcc';
import type { MemberId } from '../ports/ids.js';
import type { FeatureEntry, SwitchableFeature } from './feature.js';
import type { FollowChange } from './features/following.js';

export interface PutCommand {
  readonly type: 'put';
  readonly key: Key;
  readonly value: Uint8Array;
  readonly lease: LeaseId;
  readonly prevKv: boolean;
  readonly ignoreValue: boolean;
  readonly ignoreLease: boolean;
}

export interface RangeCommand {
  readonly type: 'range';
  readonly query: RangeQuery;
  /** The revision to read at. Zero or a negative number means the current revision. */
  readonly revision: number;
  readonly serializable: boolean;
  /**
   * Whether the request's sort order and sort target were both valid enum values. An invalid one is replaced in `query`
   * by `none` or `key`.
   */
  readonly sortKnown: boolean;
}

export interface DeleteRangeCommand {
  readonly type: 'deleteRange';
  readonly range: KeyRange;
  readonly prevKv: boolean;
}

export type CompareResult = 'equal' | 'greater' | 'less' | 'notEqual' | 'unknown';

/**
 * The field that a compare examines, and the value that it is compared with. If the request has no operand, or one for
 * a different field, the value is 0 or empty.
 */
export type CompareOperand =
  | { readonly target: 'version' | 'create' | 'mod'; readonly counter: number }
  | { readonly target: 'lease'; readonly lease: LeaseId }
  | { readonly target: 'value'; readonly value: Uint8Array }
  /** The request named a compare target that does not exist. Both sides then count as equal. */
  | { readonly target: 'unknown' };

export interface Compare {
  /** The keys to compare. This is a single key unless the request has a `range_end`. */
  readonly range: KeyRange;
  readonly result: CompareResult;
  readonly operand: CompareOperand;
}

export interface TxnCommand {
  readonly type: 'txn';
  readonly compares: readonly Compare[];
  readonly success: readonly TxnOp[];
  readonly failure: readonly TxnOp[];
}

/**
 * A Txn operation in which no request is set. Validation rejects it, and if one is in the log nevertheless, it has no
 * effect.
 */
export interface EmptyOp {
  readonly type: 'empty';
}

export type TxnOp = PutCommand | RangeCommand | DeleteRangeCommand | TxnCommand | EmptyOp;

export interface CompactCommand {
  readonly type: 'compact';
  readonly revision: number;
  readonly physical: boolean;
}

export interface LeaseGrantCommand {
  readonly type: 'leaseGrant';
  readonly id: LeaseId;
  readonly ttlSeconds: number;
}

export interface LeaseRevokeCommand {
  readonly type: 'leaseRevoke';
  readonly id: LeaseId;
}

export interface LeaseCheckpointCommand {
  readonly type: 'leaseCheckpoint';
  readonly checkpoints: readonly {
    readonly id: LeaseId;
    readonly remainingTtlSeconds: number;
  }[];
}

export type AlarmType = 'nospace' | 'corrupt';

export interface Alarm {
  readonly memberId: MemberId;
  readonly type: AlarmType;
}

/**
 * The type of a stored alarm. A number stands for an unknown type: etcd stores such alarms, but they do not block any
 * request.
 */
export type StoredAlarmType = AlarmType | number;

export interface StoredAlarm {
  readonly memberId: MemberId;
  readonly type: StoredAlarmType;
}

export interface AlarmCommand {
  readonly type: 'alarm';
  /**
   * The action to take. `ignored` stands for an unknown action, which the service rejects before proposing it, and
   * which has no effect if it is in the log.
   */
  readonly action: 'get' | 'activate' | 'deactivate' | 'ignored';
  readonly memberId: MemberId;
  /** The alarm type. With `none`, `get` returns alarms of all types, and `activate` and `deactivate` do nothing. */
  readonly alarm: StoredAlarmType | 'none';
}

export interface ClusterVersionSetCommand {
  readonly type: 'clusterVersionSet';
  /** The new cluster version, such as `3.7.0`. */
  readonly version: string;
}

export interface MemberAttributesSetCommand {
  readonly type: 'memberAttributesSet';
  readonly memberId: MemberId;
  readonly name: string;
  readonly clientUrls: readonly string[];
  /** The identity that a founder offers for its cluster. */
  readonly identity?: string;
}

/** Gives the cluster an identity, or repeats it for members that lack it. etcd and older releases skip this entry. */
export interface IdentitySetCommand {
  readonly type: 'identitySet';
  readonly identity: string;
  /** The members that the cluster had when the leader decided, as `memberListOf` writes them. */
  readonly members: string;
}

export interface DowngradeSetCommand {
  readonly type: 'downgradeSet';
  readonly enabled: boolean;
  readonly targetVersion: string;
}

/** Turns a feature on, unless an operator has disabled it. The leader proposes this once every member supports the feature. */
export interface FeatureOnCommand {
  readonly type: 'featureOn';
  readonly feature: SwitchableFeature;
  /** The data format (the version of the store's layout) that the feature needs, according to the leader. */
  readonly format: number;
}

/** A log entry that a feature has declared. The feature's module decodes and applies it. */
export interface FeatureEntryCommand {
  readonly type: 'featureEntry';
  readonly feature: SwitchableFeature;
  readonly entry: FeatureEntry;
  /** The entry's request, as the feature's `entry.decode` returned it. */
  readonly request: unknown;
}

/** Disables a feature, or allows it again, at an operator's request. */
export interface FeatureSwitchCommand {
  readonly type: 'featureSwitch';
  readonly name: string;
  readonly isAllowed: boolean;
}

/** Records that every member has discarded its log entries up to at least `index`, after a feature was switched. */
export interface FeaturesPurgedCommand {
  readonly type: 'featuresPurged';
  readonly index: number;
}

export type FeatureCommand =
  | FeatureOnCommand
  | FeatureEntryCommand
  | FeatureSwitchCommand
  | FeaturesPurgedCommand;

/** The writes that can have an idempotency key. */
export type KeyableCommand =
  | PutCommand
  | DeleteRangeCommand
  | TxnCommand
  | CompactCommand
  | LeaseGrantCommand
  | LeaseRevokeCommand;

/** A position in the kept results. A client gets one before the first attempt of a write, and sends it with every attempt. */
export interface Since {
  /** A random number that changes whenever results were lost other than by eviction. */
  readonly epoch: number;
  readonly page: number;
}

/** One attempt of a write with an idempotency key. `epoch` is 0 if the client sent no position. */
export interface KeyedWriteCommand extends Since {
  readonly type: 'keyedWrite';
  readonly write: KeyableCommand;
  readonly isRetry: boolean;
  /** The log entry. At `keyAt` it holds the key, and at `digestAt` the digest of the request, each after one byte with its length. */
  readonly entry: Buffer;
  readonly keyAt: number;
  readonly digestAt: number;
  /** How many bytes the entry has more, at most, than that of the same write without a key. */
  readonly overheadBytes: number;
}

/** Advances the clock of the kept results to `timeMs`, and sets their limits. `epoch` is used only if the results have none. */
export interface ResultsTickCommand {
  readonly type: 'resultsTick';
  readonly epoch: number;
  readonly timeMs: number;
  readonly retentionMs: number;
  readonly bytesMax: number;
}

/** Whole, consecutive revisions of the cluster that this member follows. `followed-events.ts` reads them. */
export interface FollowedRevisionsCommand {
  readonly type: 'followedRevisions';
  readonly events: Buffer;
}

export interface FollowChangeCommand {
  readonly type: 'followChange';
  readonly change: FollowChange;
}

/** Changes users, roles or permissions, or enables or disables access control. */
export interface AuthCommand {
  readonly type: 'auth';
  /** The operation's name in metrics and logs. Other commands take theirs from {@link COMMAND_NAMES}. */
  readonly name: string;
  readonly operation: AuthOperation;
  /** The password in an entry of etcd 3.4 or older, which has no hash. */
  readonly plainPassword?: string;
}

/** Records a login. The member that proposed this command has already verified the user's password. */
export interface AuthenticateCommand {
  readonly type: 'authenticate';
  readonly user: string;
  /**
   * The random part of a simple token, which the proposing member chose and every member remembers. Empty for signed
   * tokens.
   */
  readonly tokenPrefix: string;
}

/**
 * A request that etcd writes to the log but that changes nothing when it is applied, such as `range` or `auth_status`.
 */
export interface NoEffectCommand {
  readonly type: 'noEffect';
}

/**
 * A request that this release cannot apply. Skipping it could make this member diverge from the others, so the member
 * exits instead.
 */
export interface UnsupportedCommand {
  readonly type: 'unsupported';
  /** The request's field number in `InternalRaftRequest`, or 0 if the entry holds no request. */
  readonly field: number;
  /** The HTTP method and path, if the request is a write through etcd's v2 API. */
  readonly v2Write?: string;
}

export type Command =
  | PutCommand
  | DeleteRangeCommand
  | TxnCommand
  | CompactCommand
  | LeaseGrantCommand
  | LeaseRevokeCommand
  | LeaseCheckpointCommand
  | AlarmCommand
  | ClusterVersionSetCommand
  | MemberAttributesSetCommand
  | IdentitySetCommand
  | DowngradeSetCommand
  | FeatureCommand
  | KeyedWriteCommand
  | ResultsTickCommand
  | FollowedRevisionsCommand
  | FollowChangeCommand
  | AuthCommand
  | AuthenticateCommand
  | NoEffectCommand
  | UnsupportedCommand;

/** Returns the write that a command with an idempotency key wraps. Any other command is returned as it is. */
export function withoutKey(command: Command): Exclude<Command, KeyedWriteCommand> {
  return command.type === 'keyedWrite' ? command.write : command;
}

/** Returns the name of a command in etcd's logs and metrics, such as the `op` label of `etcd_server_apply_duration_seconds`. */
export function nameOfCommand(command: Command): string {
  if (command.type === 'auth') return command.name;
  if (command.type === 'keyedWrite') return COMMAND_NAMES[command.write.type];
  return command.type === 'featureEntry' ? command.entry.name : COMMAND_NAMES[command.type];
}

const COMMAND_NAMES: Readonly<
  Record<Exclude<Command['type'], 'auth' | 'featureEntry' | 'keyedWrite'>, string>
> = {
  put: 'Put',
  deleteRange: 'DeleteRange',
  txn: 'Txn',
  compact: 'Compaction',
  leaseGrant: 'LeaseGrant',
  leaseRevoke: 'LeaseRevoke',
  leaseCheckpoint: 'LeaseCheckpoint',
  alarm: 'Alarm',
  clusterVersionSet: 'ClusterVersionSet',
  memberAttributesSet: 'ClusterMemberAttrSet',
  identitySet: 'ClusterIdentitySet',
  downgradeSet: 'DowngradeInfoSet',
  featureOn: 'StoreFormatSet',
  featureSwitch: 'FeatureSwitch',
  featuresPurged: 'FeaturesPurged',
  resultsTick: 'IdempotencyTick',
  followedRevisions: 'FollowedRevisions',
  followChange: 'FollowChange',
  authenticate: 'Authenticate',
  noEffect: 'Unknown',
  unsupported: 'Unknown',
};
