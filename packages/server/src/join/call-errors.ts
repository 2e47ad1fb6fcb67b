/** Sorts the failures of requests to a cluster by what a joining member does about them, and adds the hints for the operator. */
import { errorOf } from '@kv/base';
import type { WireErrorKey } from '@kv/proto/errors';
import { ConnectionError, RpcCode, StatusError, type ConnectionErrorCode } from '@kv/rpc/client';
import { TimeoutError, wireKeyOf } from '../grpc-client.js';
import { CallError } from './ports.js';

const NEEDS_ROOT =
  'adding a member needs a user with the role root: set --join-user with --join-password-file, or --join-cert and --join-key';
const WRONG_PASSWORD = 'check --join-user and its password';

/** The errors that repeat until the operator changes something, with their hints. */
const MISCONFIGURED: Partial<Record<WireErrorKey, string>> = {
  userEmpty: NEEDS_ROOT,
  userNotFound: NEEDS_ROOT,
  permissionDenied: NEEDS_ROOT,
  authFailed: WRONG_PASSWORD,
  noPasswordUser:
    'this user has no password: use --join-cert and --join-key instead of --join-user',
  memberBadUrls: 'check --initial-advertise-peer-urls',
};

/** The other errors with which a cluster states that it has changed nothing. Any error that is not listed may hide a success. */
const REFUSED: ReadonlySet<WireErrorKey> = new Set<WireErrorKey>([
  'unhealthy',
  'memberNotEnoughStarted',
  'tooManyLearners',
  'peerUrlExists',
  'memberExists',
  'memberNotFound',
  'memberNotLearner',
  'learnerNotReady',
  'notSupportedForLearner',
  'invalidAuthToken',
  'authOldRevision',
]);

const CONNECTION_HINTS: Partial<Record<ConnectionErrorCode, string>> = {
  tlsRequired: 'write https:// in --join',
  tlsNotSupported: 'write http:// in --join',
  certificateUntrusted: "set --join-cacert to the CA that has signed the cluster's certificates",
  certificateExpired: "renew that member's certificate, or correct this machine's clock",
  certificateNameMismatch: "in --join, use a host for which that member's certificate is valid",
  clientCertificateRefused:
    "set --join-cert and --join-key to a client certificate that the cluster trusts. That member's log says why it refused this one",
};

/** Converts the failure of a request that may have been sent. */
export function requestError(url: string, error: unknown): CallError {
  if (error instanceof TimeoutError) {
    return new CallError('unknown', `${url}: The operation was aborted due to timeout`);
  }
  const text = `${url}: ${errorOf(error).message}`;
  if (error instanceof StatusError && error.grpcCode === RpcCode.unimplemented) {
    return new CallError('misconfigured', text, '--join must name the client URL of a member');
  }
  if (error instanceof StatusError && error.message.includes('this member is a follower')) {
    const hint = 'promote it first, as "Promote a follower" in the manual describes';
    return new CallError('refused', `the member at ${url} is a follower of another cluster`, hint);
  }
  const key = wireKeyOf(error);
  if (key === undefined) return new CallError('unknown', text);
  const hint = MISCONFIGURED[key];
  if (hint !== undefined) return new CallError('misconfigured', text, hint);
  return new CallError(REFUSED.has(key) ? 'refused' : 'unknown', text);
}

/** Converts the failure to connect. Nothing was sent. */
export function connectError(url: string, error: Error): CallError {
  const code = error instanceof ConnectionError ? error.code : undefined;
  const hint = code === undefined ? undefined : CONNECTION_HINTS[code];
  const outcome = hint === undefined ? 'refused' : 'misconfigured';
  return new CallError(outcome, `${url}: ${error.message.trim()}`, hint);
}

export const peerUrlError = (url: string, clientUrls: readonly string[]): CallError =>
  new CallError(
    'misconfigured',
    `${url} is a peer URL, but --join needs a client URL`,
    `use ${clientUrls.length === 0 ? "that member's --advertise-client-urls" : `--join=${clientUrls.join(',')}`}`,
  );
