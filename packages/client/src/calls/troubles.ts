/** Which troubles pass by themselves: the one place that decides whether somebody who may ask again should. */
import type { WireErrorKey } from '@kv/proto/errors';
import { RpcCode, isLasting } from '@kv/rpc/port';
import { KvError, type ClientErrorCode } from './errors.js';

/** The cluster, the way to it, or a limit of time; an answer that has to be asked for anew. */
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
  // While a cluster forms or is upgraded.
  'notCapable',
  // Somebody changes users or roles at this moment.
  'authOldRevision',
]);

/** Of statuses that are in no table, from proxies mostly. */
const PASSING_STATUSES: ReadonlySet<number | undefined> = new Set([
  RpcCode.cancelled,
  RpcCode.deadlineExceeded,
  RpcCode.resourceExhausted,
  RpcCode.aborted,
  RpcCode.internal,
  RpcCode.unavailable,
]);

/** Whether asking again may do better: after a lost connection, a call that ran into its limit, a change of leader; not with a wrong certificate. */
export function isPassing(error: unknown): boolean {
  if (!(error instanceof KvError)) return false;
  if (PASSING_CODES.has(error.code)) return true;
  if (error.code !== 'unrecognized') return false;
  // A message beyond a bound is as long the next time.
  return PASSING_STATUSES.has(error.grpcCode) && !error.details.includes('larger than max');
}

/**
 * The same for who waits on a client: after it was connected once, a certificate that nobody trusts is one that is being renewed, and the authorities
 * will follow.
 */
export function mayPass(error: unknown, client: { readonly wasConnected?: boolean }): boolean {
  return isPassing(error) || (client.wasConnected === true && isMistakenSetting(error));
}

/** Whether there is no connection for a reason that waiting does not mend; who has been connected before may wait all the same. */
export function isMistakenSetting(error: unknown): boolean {
  return error instanceof KvError && isLasting(error.code);
}
