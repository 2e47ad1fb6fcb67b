/**
 * The one table of errors on the wire: gRPC code and exact text of each. Clients of etcd match on the text, so every character counts.
 *
 * Source: etcd v3.7.1 api/v3rpc/rpctypes/error.go, and for those that it does not list what the server was seen to send. The
 * table keeps one row per line and its codes as numbers (`GrpcCode` names them): that is how it is compared and read.
 */
import type { GrpcCode } from '@kv/wire';
import { goErrorText } from './go-error-text.js';

export { GrpcCode } from '@kv/wire';
export { goErrorMessage } from './go-error-text.js';

/** One error as a client sees it. */
export interface WireError {
  /** The code that etcd v3.7.1 puts on the wire. */
  readonly code: GrpcCode;
  /** The exact text. */
  readonly message: string;
  /** The code that client libraries list for this text, where the server sends UNKNOWN (2) instead. */
  readonly listedCode?: GrpcCode;
}

// prettier-ignore
/** Every error that a server of etcd v3.7.1 makes itself, by a stable key. */
export const wireErrors = {
  // Keys, watches, leases.
  emptyKey: { code: 3, message: 'etcdserver: key is not provided' },
  keyNotFound: { code: 3, message: 'etcdserver: key not found' },
  valueProvided: { code: 3, message: 'etcdserver: value is provided' },
  leaseProvided: { code: 3, message: 'etcdserver: lease is provided' },
  tooManyOps: { code: 3, message: 'etcdserver: too many operations in txn request' },
  duplicateKey: { code: 3, message: 'etcdserver: duplicate key given in txn request' },
  invalidSortOption: { code: 3, message: 'etcdserver: invalid sort option' },
  requestTooLarge: { code: 3, message: 'etcdserver: request is too large' },
  compacted: { code: 11, message: 'etcdserver: mvcc: required revision has been compacted' },
  futureRevision: { code: 11, message: 'etcdserver: mvcc: required revision is a future revision' },
  noSpace: { code: 8, message: 'etcdserver: mvcc: database space exceeded' },
  streamSortUnsupported: { code: 12, message: 'RangeStream does not support custom sort orders' },
  streamFilterUnsupported: { code: 12, message: 'RangeStream does not support revision filters' },
  watchCanceled: { code: 1, message: 'etcdserver: watch canceled' },
  leaseNotFound: { code: 5, message: 'etcdserver: requested lease not found' },
  leaseExists: { code: 9, message: 'etcdserver: lease already exists' },
  leaseTtlTooLarge: { code: 11, message: 'etcdserver: too large lease TTL' },

  // Membership.
  memberExists: { code: 9, message: 'etcdserver: member ID already exist' },
  peerUrlExists: { code: 9, message: 'etcdserver: Peer URLs already exists' },
  memberBadUrls: { code: 3, message: 'etcdserver: given member URLs are invalid' },
  memberNotFound: { code: 5, message: 'etcdserver: member not found' },
  memberNotLearner: { code: 9, message: 'etcdserver: can only promote a learner member' },
  learnerNotReady: { code: 9, message: 'etcdserver: can only promote a learner member which is in sync with leader' },
  tooManyLearners: { code: 9, message: 'etcdserver: too many learner members in cluster' },
  memberNotEnoughStarted: { code: 2, listedCode: 9, message: 'etcdserver: re-configuration failed due to not enough started members' },
  /** Listed, never sent to clients: members use it between themselves. */
  clusterIdMismatch: { code: 9, message: 'etcdserver: cluster ID mismatch' },
  unhealthy: { code: 14, message: 'etcdserver: unhealthy cluster' },

  // Users, roles, tokens.
  rootUserNotExist: { code: 9, message: 'etcdserver: root user does not exist' },
  rootRoleNotGranted: { code: 9, message: 'etcdserver: root user does not have root role' },
  userExists: { code: 9, message: 'etcdserver: user name already exists' },
  userEmpty: { code: 3, message: 'etcdserver: user name is empty' },
  userNotFound: { code: 9, message: 'etcdserver: user name not found' },
  roleExists: { code: 9, message: 'etcdserver: role name already exists' },
  roleNotFound: { code: 9, message: 'etcdserver: role name not found' },
  roleEmpty: { code: 3, message: 'etcdserver: role name is empty' },
  authFailed: { code: 3, message: 'etcdserver: authentication failed, invalid user ID or password' },
  permissionNotGiven: { code: 3, message: 'etcdserver: permission not given' },
  permissionDenied: { code: 7, message: 'etcdserver: permission denied' },
  roleNotGranted: { code: 9, message: 'etcdserver: role is not granted to the user' },
  permissionNotGranted: { code: 9, message: 'etcdserver: permission is not granted to the role' },
  authNotEnabled: { code: 9, message: 'etcdserver: authentication is not enabled' },
  invalidAuthToken: { code: 16, message: 'etcdserver: invalid auth token' },
  invalidAuthManagement: { code: 3, message: 'etcdserver: invalid auth management' },
  authOldRevision: { code: 3, message: 'etcdserver: revision of auth store is old' },
  noPasswordUser: { code: 2, message: 'auth: authentication failed, password was given for no password user' },
  verifyOnlyToken: { code: 2, message: 'auth: token signing attempted with verify-only key' },
  passwordTooLong: { code: 2, message: 'bcrypt: password length exceeds 72 bytes' },

  // State of the cluster and of the member.
  noLeader: { code: 14, message: 'etcdserver: no leader' },
  notLeader: { code: 9, message: 'etcdserver: not leader' },
  leaderChanged: { code: 14, message: 'etcdserver: leader changed' },
  notCapable: { code: 9, message: 'etcdserver: not capable' },
  stopped: { code: 14, message: 'etcdserver: server stopped' },
  timeout: { code: 14, message: 'etcdserver: request timed out' },
  timeoutLeaderFail: { code: 14, message: 'etcdserver: request timed out, possibly due to previous leader failure' },
  timeoutConnectionLost: { code: 14, message: 'etcdserver: request timed out, possibly due to connection lost' },
  timeoutWaitAppliedIndex: { code: 14, message: 'etcdserver: request timed out, waiting for the applied index took too long' },
  corrupt: { code: 15, message: 'etcdserver: corrupt cluster' },
  notSupportedForLearner: { code: 9, message: 'etcdserver: rpc not supported for learner' },
  tooManyRequests: { code: 2, listedCode: 8, message: 'etcdserver: too many requests' },
  notPrimaryLessor: { code: 2, message: 'not a primary lessor' },
  proposalDropped: { code: 2, message: 'raft proposal dropped' },
  raftStopped: { code: 2, message: 'raft: stopped' },
  invalidClientApiVersion: { code: 3, message: 'etcdserver: invalid client api version' },
  canceled: { code: 1, message: 'etcdserver: request canceled' },
  /** Listed, never sent: `contextDeadlineExceeded` is. */
  deadlineExceeded: { code: 4, message: 'etcdserver: context deadline exceeded' },

  // Maintenance.
  badLeaderTransferee: { code: 9, message: 'etcdserver: bad leader transferee' },
  timeoutLeaderTransfer: { code: 2, message: 'etcdserver: request timed out, leader transfer took too long' },
  wrongDowngradeVersionFormat: { code: 3, message: 'etcdserver: wrong downgrade target version format' },
  invalidDowngradeTargetVersion: { code: 3, message: 'etcdserver: invalid downgrade target version' },
  clusterVersionUnavailable: { code: 9, message: 'etcdserver: cluster version not found during downgrade' },
  downgradeInProcess: { code: 9, message: 'etcdserver: cluster has a downgrade job in progress' },
  /** Listed, never sent: Downgrade CANCEL answers OK. */
  noInflightDowngrade: { code: 9, message: 'etcdserver: no inflight downgrade job' },
  unknownMethod: { code: 2, message: 'etcdserver: unknown method' },

  // Locks and elections. What their inner calls raise arrives as UNKNOWN with the text of the inner error.
  electionNoLeader: { code: 2, message: 'election: no leader' },
  electionNotLeader: { code: 2, message: 'election: not leader' },
  electionLeaderMissing: { code: 2, message: '"leader" field must be provided' },
  lockSessionExpired: { code: 2, message: 'mutex: session is expired' },
  lockWatcherLost: { code: 2, message: 'lost watcher waiting for delete' },

  // What grpc-go says for etcd.
  contextCanceled: { code: 1, message: 'context canceled' },
  contextDeadlineExceeded: { code: 4, message: 'context deadline exceeded' },
  unknownHealthService: { code: 5, message: 'unknown service' },
} as const;

/** The stable name of an error in programs. */
export type WireErrorKey = keyof typeof wireErrors;

/** The table with its rows seen as `WireError`: `wireErrors.compacted` has literal types, `wireErrorOf(key)` takes any key. */
const rows: Readonly<Record<WireErrorKey, WireError>> = wireErrors;

/** Not an error of etcd: the form of `noSpace` for a member whose memory is nearly full. It raises the same alarm, and has the same key. */
export const MEMORY_FULL_MESSAGE: string =
  'etcdserver: memory limit of the member nearly reached; delete and compact data, or raise the limit';

const keysByMessage: ReadonlyMap<string, WireErrorKey> = new Map([
  ...(Object.keys(wireErrors) as WireErrorKey[]).map((key) => [rows[key].message, key] as const),
  [MEMORY_FULL_MESSAGE, 'noSpace'],
]);

/** The row of a key. */
export function wireErrorOf(key: WireErrorKey): WireError {
  return rows[key];
}

/**
 * The key of an error by its text, or undefined for a text that is not in the table. The code is not asked: errors of
 * inner calls of locks and elections carry UNKNOWN with the usual text. Etcd's Go client looks up by text alone, too.
 */
export function findWireErrorKey(message: string): WireErrorKey | undefined {
  return keysByMessage.get(message);
}

// prettier-ignore
/**
 * The texts by which one program decides about a message of another, and that have no key in `wireErrors`. Most are the fixed part of a longer
 * message. The sender builds its message from the row, and the receiver asks `hasWireText`. Released programs send and match these texts,
 * so a row cannot be reworded.
 */
export const wireTexts = {
  // A member that has stepped aside.
  steppedAside: 'etcdserver: this member has stepped aside',
  /** etcd's Go client repeats a write after exactly this text (etcd v3.7.1 client/v3/retry.go). */
  writeReturned: 'there is no connection available',

  // A follower, or a cluster that was promoted from one.
  followerReadOnly: 'etcdserver: this member is a read-only follower of',
  followerNotCurrent: 'etcdserver: this follower cannot confirm that it is current',
  followerLacksUsers: 'this follower does not have its users yet',
  followerTakesNoMembers: 'etcdserver: this member is a follower',
  promotedWithoutUsers: 'etcdserver: this cluster was promoted without the users of its source',
  protectedCopy: 'this member holds a copy of a protected cluster',
  ownerNeedsNoLogin: 'needs no credentials at --endpoints=',

  // A time that has no revision.
  timeInFuture: 'that time is in the future',
  timeCompacted: 'the revision of that time was compacted',

  // The reasons that a member gives while it cannot serve yet.
  waitsForLeader: 'it waits for a leader',
  noLeaderResponded: 'no leader has responded',

  // The log of a member that was removed.
  removed: 'the member has been permanently removed from the cluster',
  removedNotRepaired: 'does not repair a member that was removed',
  /** The ID of the cluster follows. */
  removedFromCluster: 'this member was removed from its cluster ',
} as const;

type ReceivedTextKey =
  | 'untranslatedOldRevision'
  | 'etcdPrefix'
  | 'anyTimeout'
  | 'overSizeLimit'
  | 'messageTooLarge'
  | 'messageTooLargeToSend'
  | 'unknownRpc'
  | 'invalidSizeVariable';

// prettier-ignore
/** Texts that are only received: those of etcd and grpc-go, some of which `@kv/rpc` imitates. */
const receivedTexts: Readonly<Record<ReceivedTextKey, RegExp>> = {
  /** The text of etcd's auth store, which a member may send without translating it to `authOldRevision`. */
  untranslatedOldRevision: /^auth: revision in header is old$/,
  etcdPrefix: /^(etcdserver|election): /,
  anyTimeout: /timed out|deadline exceeded/,
  overSizeLimit: /larger than max/,
  messageTooLarge: /message larger than max/,
  messageTooLargeToSend: /trying to send message larger than max/,
  unknownRpc: /^unknown (service|method)/,
  /** The daemon's refusal of a variable that takes a size. */
  invalidSizeVariable: /for ETCD_\w+_BYTES/,
};

const texts: Readonly<Record<WireTextKey, string | RegExp>> = { ...wireTexts, ...receivedTexts };

export type WireTextKey = keyof typeof wireTexts | ReceivedTextKey;

/** Whether a message from another program contains one of these texts. */
export function hasWireText(message: string, ...keys: readonly WireTextKey[]): boolean {
  return keys
    .map((key) => texts[key])
    .some((text) => (typeof text === 'string' ? message.includes(text) : text.test(message)));
}

/** Reads an entry of `StatusResponse.errors`, which lists an alarm as `memberID:123 alarm:NOSPACE`. */
export function alarmIn(text: string): { type: string; memberId: bigint } | undefined {
  const type = /alarm:\s*(\w+)/.exec(text)?.[1];
  const id = /memberID:\s*(\d+)/.exec(text)?.[1] ?? '0';
  return type === undefined ? undefined : { type, memberId: BigInt(id) };
}

/**
 * INVALID_ARGUMENT, NOT_FOUND, ALREADY_EXISTS, PERMISSION_DENIED, FAILED_PRECONDITION, OUT_OF_RANGE, UNIMPLEMENTED and UNAUTHENTICATED.
 * A member sends these only for a request that it has not applied.
 */
const REFUSAL_CODES: ReadonlySet<number> = new Set([3, 5, 6, 7, 9, 11, 12, 16]);
const RESOURCE_EXHAUSTED = 8;

/**
 * The texts of RESOURCE_EXHAUSTED that refuse a request. Others can follow a write that was applied: `database space exceeded` if the
 * store reached its quota meanwhile, and the errors for a response that is too large to build or to send.
 */
const EARLY_EXHAUSTION =
  /too many requests|prefix quota exceeded|memory limit of the member|compares of this transaction|(received message|after decompression) larger than|a JSON request may have|earlier requests wait/;

/** Whether this status from a member, of this store or of etcd, proves that the write was not applied and never will be. */
export function provesNoEffect({ code, message }: { code: number; message: string }): boolean {
  return code === RESOURCE_EXHAUSTED ? EARLY_EXHAUSTION.test(message) : REFUSAL_CODES.has(code);
}

/** Texts of `WatchResponse.cancel_reason`. Absent for the client's own cancel, and where `compact_revision` says why. */
export const watchCancelReasons: {
  readonly compacted: string;
  readonly emptyRange: string;
  readonly duplicateId: string;
  readonly permissionDenied: string;
  readonly invalidAuthToken: string;
  readonly userEmpty: string;
  readonly authOldRevision: string;
} = {
  /** A start revision below zero. */
  compacted: wireErrors.compacted.message,
  emptyRange: 'mvcc: watcher range is empty',
  duplicateId: 'mvcc: duplicate watch ID provided on the WatchStream',
  // The annotations let a bundler drop these texts from a client that does not use them.
  permissionDenied: /* @__PURE__ */ goErrorText(wireErrors.permissionDenied),
  invalidAuthToken: /* @__PURE__ */ goErrorText(wireErrors.invalidAuthToken),
  userEmpty: /* @__PURE__ */ goErrorText(wireErrors.userEmpty),
  authOldRevision: /* @__PURE__ */ goErrorText(wireErrors.authOldRevision),
};

/** The stable name of a reason in programs. */
export type WatchCancelReasonKey = keyof typeof watchCancelReasons;

/** The key of a reason by its text, or undefined for a text that is not in the table. */
export function findWatchCancelReasonKey(reason: string): WatchCancelReasonKey | undefined {
  const keys = Object.keys(watchCancelReasons) as WatchCancelReasonKey[];
  return keys.find((key) => watchCancelReasons[key] === reason);
}
