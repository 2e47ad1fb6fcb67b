/** Describes a failed request in the words of the console. */
import { KvError } from '@kv/client/browser';
import { printable } from '@kv/ctl/browser';
import { hasWireText } from '@kv/proto/errors';
import { isServedByKvctl } from './kvctl.js';

const codeOf = (error: unknown): string =>
  error instanceof KvError
    ? error.code === 'watchCanceled'
      ? (error.reason ?? '')
      : error.code
    : '';

export const isDenied = (error: unknown): boolean => codeOf(error) === 'permissionDenied';

/** A write that may or may not have been applied. Its message says so. */
export class InDoubt extends Error {}

/** A write that was refused because a key or a lease is no longer as the user saw it. Repeating the same write cannot help. */
export class Outdated extends Error {}

export const isInDoubt = (error: unknown): boolean =>
  error instanceof InDoubt || (error instanceof KvError && error.outcome === 'unknown');

const UNAVAILABLE = 14;

/** Whether the request may succeed once the member or its leader is back. */
export const isOutage = (error: unknown): boolean =>
  ['deadline', 'connectionLost'].includes(codeOf(error)) ||
  (error instanceof KvError && error.grpcCode === UNAVAILABLE);

/** Returns the HTTP status of a response that is not the gateway's. The transport's error has it. */
function httpStatusOf(error: unknown): unknown {
  if (!(error instanceof Error)) return undefined;
  return 'httpStatus' in error ? error.httpStatus : httpStatusOf(error.cause);
}

export const needsLogin = (error: unknown): boolean =>
  ['userEmpty', 'authFailed', 'invalidAuthToken'].includes(codeOf(error));

/** Whether the page's key is refused, because another kvctl now listens on the port. */
export const isShutOut = (error: unknown): boolean => httpStatusOf(error) === 401;

const UNIMPLEMENTED = 12;

/** Why a view is absent, by the method that etcd lacks. A member of ours that has a method but cannot serve it gives its own reason. */
const ABSENT: Readonly<Record<string, string>> = {
  Traffic: 'This view is absent, because etcd does not count its traffic by prefix or by client.',
  Space: 'This view is absent, because etcd does not measure the space of a prefix.',
  RevisionAt: 'Give a revision, because etcd does not record the times of revisions.',
};

/** Whether the member does not know the method, as etcd knows none of ours. */
export const isAbsent = (error: unknown): error is KvError =>
  error instanceof KvError &&
  error.grpcCode === UNIMPLEMENTED &&
  hasWireText(error.details, 'unknownRpc');

/** A member serves the console only together with the gateway, so the gateway's absence has another cause. */
const NOT_FORWARDED =
  'The API of the member was not found. Let the proxy forward all paths of the member, and not only /console/.';

const TEXTS: Readonly<Record<string, string>> = {
  permissionDenied: 'Permission denied: your roles do not allow this.',
  authFailed: 'The user name or the password is wrong.',
  compacted: 'That revision has been compacted, so the store no longer has it.',
  futureRevision: 'The store has not reached that revision.',
  noLeader: 'The cluster has no leader.',
  noSpace: 'The store is full (alarm NOSPACE), so it accepts only reads and deletions.',
  leaseNotFound: 'The lease has expired or was revoked.',
  notSupportedForLearner:
    'This member is a learner, which does not serve that request. Open the console of a voter.',
};

export function problemText(error: unknown): string {
  const isUnknown = error instanceof KvError && error.outcome === 'unknown';
  return reasonText(error) + (isUnknown ? ' The change may have been written all the same.' : '');
}

export function reasonText(error: unknown): string {
  if (httpStatusOf(error) === 404) return NOT_FORWARDED;
  if (isShutOut(error) && isServedByKvctl()) return 'kvctl console was restarted.';
  // The page cannot tell a kvctl that has stopped from a member that kvctl cannot reach.
  if (['deadline', 'connectionLost'].includes(codeOf(error)))
    return `${isServedByKvctl() ? 'kvctl or the cluster' : 'The member'} did not respond.`;
  const known = isAbsent(error)
    ? ABSENT[error.methodPath?.split('/').at(-1) ?? '']
    : TEXTS[codeOf(error)];
  if (known !== undefined) return known;
  const message =
    error instanceof KvError
      ? error.details
      : error instanceof Error
        ? error.message
        : String(error);
  const text = printable(message.replace(/^etcdserver: /, ''));
  return `${text.charAt(0).toUpperCase()}${text.slice(1)}${text.endsWith('.') ? '' : '.'}`;
}
