/**
 * Maps the member's internal failure codes to the gRPC errors that clients receive. The texts of etcd's errors come
 * from the table in `@kv/proto`.
 */
import { hexOf } from '@kv/base';
import { MvccError } from '@kv/mvcc';
import { WireError } from '@kv/wire';
import {
  hasWireText,
  MEMORY_FULL_MESSAGE,
  wireErrorOf,
  wireTexts,
  type WireErrorKey,
} from '@kv/proto/errors';
import { appliedError, idempotencyErrors } from '@kv/proto/idempotency';
import { quotaExceededError } from '@kv/proto/quota-errors';
import { RpcCode, RpcError } from '@kv/rpc';
import type { MemberRecord } from '../ports/member-record.js';
import { releaseWith, type Feature } from '../requests/features.js';
import type { NotExecutedOutcome, QuotaExcess, Rejection } from '../requests/outcome.js';
import type { ReadFailure } from '../replication/read-index-rounds.js';
import type { ProposalFailure } from '../requests/proposal.js';
import type { RequestProblem } from '../requests/validate.js';
import type { Quota } from '../state/quota.js';
import type { PromotionFailure } from './membership-failures.js';

/** The failures that the services detect themselves, as opposed to those from validation, Raft or the applier. */
export type ServiceProblem =
  | 'noLeader'
  | 'invalidAuthToken'
  | 'notLeader'
  | 'notSupportedForLearner'
  | 'invalidClientApiVersion'
  | 'notPrimaryLessor'
  | 'waitAppliedIndexTimeout'
  | 'badLeaderTransferee'
  | 'leaderTransferTimeout'
  | 'watchCanceled'
  | 'unknownHealthService'
  | 'unknownMethod'
  | 'wrongDowngradeVersionFormat'
  | 'invalidDowngradeTargetVersion'
  | 'clusterVersionUnavailable'
  | 'downgradeInProcess'
  | 'memberBadUrls'
  | 'passwordTooLong';

export type CallProblem =
  | Rejection
  | RequestProblem
  | ProposalFailure
  | ReadFailure
  | PromotionFailure
  | ServiceProblem;

const WIRE_KEYS = {
  // Rejections by the applier.
  corruptCluster: 'corrupt',
  noSpace: 'noSpace',
  compacted: 'compacted',
  futureRevision: 'futureRevision',
  keyNotFound: 'keyNotFound',
  leaseNotFound: 'leaseNotFound',
  leaseExists: 'leaseExists',
  leaseTtlTooLarge: 'leaseTtlTooLarge',
  // Errors about users, roles and authentication.
  rootUserNotExist: 'rootUserNotExist',
  rootRoleNotGranted: 'rootRoleNotGranted',
  userEmpty: 'userEmpty',
  userExists: 'userExists',
  userNotFound: 'userNotFound',
  roleEmpty: 'roleEmpty',
  roleExists: 'roleExists',
  roleNotFound: 'roleNotFound',
  roleNotGranted: 'roleNotGranted',
  permissionNotGiven: 'permissionNotGiven',
  permissionNotGranted: 'permissionNotGranted',
  invalidAuthManagement: 'invalidAuthManagement',
  noPasswordUser: 'noPasswordUser',
  permissionDenied: 'permissionDenied',
  authOldRevision: 'authOldRevision',
  authNotEnabled: 'authNotEnabled',
  authFailed: 'authFailed',
  invalidAuthToken: 'invalidAuthToken',
  passwordTooLong: 'passwordTooLong',
  // Errors from request validation.
  emptyKey: 'emptyKey',
  valueProvided: 'valueProvided',
  leaseProvided: 'leaseProvided',
  tooManyOps: 'tooManyOps',
  duplicateKey: 'duplicateKey',
  invalidSortOption: 'invalidSortOption',
  streamSort: 'streamSortUnsupported',
  streamFilters: 'streamFilterUnsupported',
  // Proposals and reads that ended without a result.
  tooManyRequests: 'tooManyRequests',
  requestTooLarge: 'requestTooLarge',
  notHandedOver: 'contextDeadlineExceeded',
  abandoned: 'contextCanceled',
  dropped: 'proposalDropped',
  timedOut: 'timeout',
  timedOutLeaderFailed: 'timeoutLeaderFail',
  timedOutConnectionLost: 'timeoutConnectionLost',
  leaderChanged: 'leaderChanged',
  stopped: 'stopped',
  // Refused membership changes.
  memberNotFound: 'memberNotFound',
  memberExists: 'memberExists',
  peerUrlExists: 'peerUrlExists',
  notLearner: 'memberNotLearner',
  tooManyLearners: 'tooManyLearners',
  memberBadUrls: 'memberBadUrls',
  notEnoughStarted: 'memberNotEnoughStarted',
  unhealthy: 'unhealthy',
  learnerNotReady: 'learnerNotReady',
  // Errors that the services detect themselves.
  noLeader: 'noLeader',
  notLeader: 'notLeader',
  notSupportedForLearner: 'notSupportedForLearner',
  invalidClientApiVersion: 'invalidClientApiVersion',
  notPrimaryLessor: 'notPrimaryLessor',
  waitAppliedIndexTimeout: 'timeoutWaitAppliedIndex',
  badLeaderTransferee: 'badLeaderTransferee',
  leaderTransferTimeout: 'timeoutLeaderTransfer',
  watchCanceled: 'watchCanceled',
  unknownHealthService: 'unknownHealthService',
  unknownMethod: 'unknownMethod',
  wrongDowngradeVersionFormat: 'wrongDowngradeVersionFormat',
  invalidDowngradeTargetVersion: 'invalidDowngradeTargetVersion',
  clusterVersionUnavailable: 'clusterVersionUnavailable',
  downgradeInProcess: 'downgradeInProcess',
} as const satisfies Record<Exclude<CallProblem, OwnProblem>, WireErrorKey>;

/** etcd has no such errors. All have the code UNAVAILABLE. */
const OWN_TEXTS = {
  sourceUnknown: `${wireTexts.followerNotCurrent}: use a serializable read`,
  steppedAside: `${wireTexts.steppedAside}; use another endpoint`,
  returned: wireTexts.writeReturned,
} as const;

type OwnProblem = keyof typeof OWN_TEXTS;

const isOwn = (problem: CallProblem): problem is OwnProblem => problem in OWN_TEXTS;

/**
 * Caches one error object per problem. Creating an error captures a stack trace, and an overloaded member sends some of
 * these errors thousands of times.
 */
const cachedErrors = new Map<CallProblem, RpcError>();

/**
 * Returns the gRPC error for an internal failure code. The object is shared between calls, so callers must not modify
 * it.
 */
export function rpcErrorOf(problem: CallProblem): RpcError {
  const known = cachedErrors.get(problem);
  if (known !== undefined) return known;
  const { code, message } = isOwn(problem)
    ? { code: RpcCode.unavailable, message: OWN_TEXTS[problem] }
    : wireErrorOf(WIRE_KEYS[problem]);
  const error = new RpcError(code, message);
  cachedErrors.set(problem, error);
  return error;
}

/** Returns whether a member has refused a request only because it has stepped aside. Another member can serve it. */
export function isAsideRefusal({ code, message }: RpcError): boolean {
  return code === RpcCode.unavailable && hasWireText(message, 'steppedAside', 'writeReturned');
}

/** Returns the error for an attempt of a write with an idempotency key that was neither executed nor given a kept response. */
export function notExecutedError({ reason, revision, succeeded }: NotExecutedOutcome): RpcError {
  const { code, message } =
    reason === 'applied' ? appliedError(revision, succeeded) : idempotencyErrors[reason];
  return new RpcError(code, message);
}

/** Returns the error for a write that a quota by prefix has refused. */
export function excessError({ prefix, limit, unit }: QuotaExcess): RpcError {
  const { code, message } = quotaExceededError(prefix, limit, unit);
  return new RpcError(code, message);
}

const memoryFull = new RpcError(RpcCode.resourceExhausted, MEMORY_FULL_MESSAGE);

/**
 * Returns the error for a request that the quota refused. The error mentions memory if memory, not the store's quota,
 * ran out.
 */
export function quotaError({ fullMemory }: Pick<Quota, 'fullMemory'>): RpcError {
  return fullMemory === undefined ? rpcErrorOf('noSpace') : memoryFull;
}

/**
 * Returns whether a read failed because a snapshot from the leader replaced the store. That is not fatal for the
 * member. The client receives `leader changed`, which makes it retry.
 */
export function isReplaced(error: unknown): boolean {
  return error instanceof MvccError && error.code === 'replaced';
}

/** Returns the error for a request that is not valid protobuf, with the text that grpc-go uses in etcd. */
export function malformedRequest(cause: unknown): RpcError {
  const isText = cause instanceof WireError && cause.reason === 'notUtf8';
  const reason = isText
    ? 'string field contains invalid UTF-8'
    : 'proto: cannot parse invalid wire-format data';
  return new RpcError(RpcCode.internal, `grpc: error unmarshalling request: ${reason}`, { cause });
}

/**
 * Returns the error for a response that is too large to build in memory. etcd has no such error; its only limit is
 * gRPC's 2 GiB.
 */
export function responseTooLarge(bytes: number, bytesMax: number): RpcError {
  return new RpcError(
    RpcCode.resourceExhausted,
    `etcdserver: response of ${bytes} bytes exceeds ${bytesMax}, use limit or RangeStream`,
  );
}

/**
 * Returns the error for a transaction whose compares would block all other writes for too long. etcd has no such error
 * and applies the transaction.
 */
export function tooManyComparedKeys(keys: number): RpcError {
  return new RpcError(
    RpcCode.resourceExhausted,
    `etcdserver: the compares of this transaction cover ${keys} keys, which would block other writes for too long; compare each range once`,
  );
}

/**
 * Returns the error for a user or role name that is too long to store. etcd has no such error: it accepts the name and
 * then exits.
 */
export function nameTooLong(bytes: number, bytesMax: number): RpcError {
  return new RpcError(
    RpcCode.invalidArgument,
    `etcdserver: a user or role name of ${bytes} bytes exceeds the limit of ${bytesMax}`,
  );
}

/** Converts an error from an injected dependency, such as the password hasher, into a gRPC error. */
export function failedWith(cause: Error): RpcError {
  return cause instanceof RpcError
    ? cause
    : new RpcError(RpcCode.unknown, `etcdserver: ${cause.message}`, { cause });
}

/** Returns the error for a request that needs a feature for which the given members have not reported support. */
export function membersLack({ name }: Feature, members: readonly MemberRecord[]): RpcError {
  const named = members.map((member) => `${member.name} (${hexOf(member.id)})`).join(', ');
  return new RpcError(
    RpcCode.failedPrecondition,
    `etcdserver: the feature ${name} cannot be used until all members know it: start ${named} with ${releaseWith([name])}`,
  );
}
