/** Decides which errors are transient. Every loop that may repeat its request uses these functions. */
import { hasWireText, type WireErrorKey } from '@kv/proto/errors';
import { isQuotaExceeded } from '@kv/proto/quota-errors';
import { RpcCode, isLasting } from '@kv/rpc/port';
import { KvError, type ClientErrorCode } from './errors.js';

/** Errors of the cluster, the network or a time limit, and errors after which a read has to start again. */
const PASSING_CODES: ReadonlySet<string> = new Set<WireErrorKey | ClientErrorCode>([
  'deadline',
  'deadlineExceeded',
  'contextDeadlineExceeded',
  'canceled',
  'contextCanceled',
  'connectionLost',
  'connectionRefused',
  'hostNotFound',
  'compacted',
  // The store was restored between two reads at one revision.
  'futureRevision',
  'noLeader',
  'notLeader',
  'leaderChanged',
  'timeout',
  'timeoutLeaderFail',
  'timeoutConnectionLost',
  'timeoutWaitAppliedIndex',
  'timeoutLeaderTransfer',
  'stopped',
  'raftStopped',
  'proposalDropped',
  'notPrimaryLessor',
  'unhealthy',
  'tooManyRequests',
  'noSpace',
  // This occurs while a cluster forms or is upgraded.
  'notCapable',
  // Users or roles were changed during the request.
  'authOldRevision',
]);

/** The transient status codes of errors that are not in the error table. Most of those come from proxies. */
const PASSING_STATUSES: ReadonlySet<number | undefined> = new Set([
  RpcCode.cancelled,
  RpcCode.deadlineExceeded,
  RpcCode.resourceExhausted,
  RpcCode.aborted,
  RpcCode.internal,
  RpcCode.unavailable,
]);

/**
 * Returns whether a retry may succeed, as after a lost connection, a timeout or a change of leader. A wrong certificate
 * is not transient.
 */
export function isPassing(error: unknown): boolean {
  if (!(error instanceof KvError)) return false;
  if (PASSING_CODES.has(error.code)) return true;
  if (error.code !== 'unrecognized') return false;
  // A message that exceeds a size limit would exceed it again.
  return PASSING_STATUSES.has(error.grpcCode) && !hasWireText(error.details, 'overSizeLimit');
}

/**
 * Like `isPassing`, for long waits. Once the client has been connected, a configuration error also counts as transient:
 * a certificate may be in the middle of a renewal, with its CA still to follow.
 */
export function mayPass(error: unknown, client: { readonly wasConnected: boolean }): boolean {
  return isPassing(error) || (client.wasConnected && isMistakenSetting(error));
}

/** Returns whether the store or a prefix is full. That passes only when room is made, which usually takes an operator. */
export function isOutOfRoom(error: unknown): error is KvError {
  return error instanceof KvError && (error.code === 'noSpace' || isQuotaExceeded(error.details));
}

/** Returns whether connecting has failed for a reason that needs a change of configuration. */
export function isMistakenSetting(error: unknown): boolean {
  return error instanceof KvError && isLasting(error.code);
}
