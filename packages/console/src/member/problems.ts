/** Describes a failed request in the words of the console. */
import { KvError } from '@kv/client/browser';
import { printable } from '@kv/ctl/browser';

const codeOf = (error: unknown): string =>
  error instanceof KvError
    ? error.code === 'watchCanceled'
      ? (error.reason ?? '')
      : error.code
    : '';

export const isDenied = (error: unknown): boolean => codeOf(error) === 'permissionDenied';

export const needsLogin = (error: unknown): boolean =>
  ['userEmpty', 'authFailed', 'invalidAuthToken'].includes(codeOf(error));

const NO_RESPONSE = 'The member did not respond.';

const TEXTS: Readonly<Record<string, string>> = {
  permissionDenied: 'Permission denied: your roles do not allow this.',
  authFailed: 'The user name or the password is wrong.',
  compacted: 'That revision has been compacted, so the store no longer has it.',
  futureRevision: 'The store has not reached that revision.',
  deadline: NO_RESPONSE,
  connectionLost: NO_RESPONSE,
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
  const known = TEXTS[codeOf(error)];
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
