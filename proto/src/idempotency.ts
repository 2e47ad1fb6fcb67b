/**
 * The protocol of writes with an idempotency key: its metadata, its errors and its one method. docs/reference/idempotency.md describes
 * it. It is not part of etcd's API, so the index omits it.
 */
import type { WireError } from './errors.js';

export {
  IdempotencySinceRequest,
  IdempotencySinceResponse,
  idempotencyService,
} from './gen/services/idempotency.js';

/** The metadata that identifies a write. All attempts of the write carry the same value. */
export const IDEMPOTENCY_KEY: string = 'idempotency-key';
/** The metadata that holds what `Since` returned before the first attempt. All attempts of the write carry the same value. */
export const IDEMPOTENCY_SINCE: string = 'idempotency-since';
/** The metadata that is `true` if an earlier attempt of the write may have been applied. */
export const IDEMPOTENCY_RETRY: string = 'idempotency-retry';

/** The errors with which a member refuses an attempt. None of them applies anything. */
export const idempotencyErrors: Readonly<
  Record<'off' | 'expired' | 'unproven' | 'reused', WireError>
> = {
  off: {
    code: 9,
    message:
      'etcdserver: idempotency keys are off; start the members with --idempotency-keys, and see `kvctl feature list`',
  },
  expired: { code: 9, message: 'etcdserver: idempotency-since has expired; get a new one' },
  unproven: {
    code: 10,
    message:
      'etcdserver: the retry was not applied, because the cluster cannot tell whether an earlier attempt was',
  },
  reused: {
    code: 3,
    message: 'etcdserver: the idempotency key was already used for a different request',
  },
};

/**
 * Returns the error for a repeated write whose response the cluster did not keep. `revision` is 0 if it was a transaction that wrote
 * nothing. `succeeded` is the result of a transaction's comparison, and undefined for any other write.
 */
export function appliedError(revision: number, succeeded?: boolean): WireError {
  const subject =
    succeeded === undefined
      ? 'write'
      : `transaction took its ${succeeded ? 'success' : 'failure'} branch and`;
  const effect = revision === 0 ? 'wrote nothing' : `was applied at revision ${revision}`;
  return {
    code: 10,
    message: `etcdserver: the ${subject} ${effect}, but its response was too large to keep`,
  };
}

/** Returns the revision in the text of an {@link appliedError}, or undefined if nothing was written or the text is another one. */
export function appliedRevisionIn(message: string): number | undefined {
  const digits = /^etcdserver: the [a-z ]+ was applied at revision (\d+),/.exec(message)?.[1];
  return digits === undefined ? undefined : Number(digits);
}

/** Returns whether the comparison succeeded if the text is the {@link appliedError} of a transaction, and otherwise undefined. */
export function succeededIn(message: string): boolean | undefined {
  const branch = /^etcdserver: the transaction took its (\w+)/.exec(message)?.[1];
  return branch === undefined ? undefined : branch === 'success';
}

/** Returns whether the text is the {@link appliedError} of a transaction that wrote nothing. */
export function wroteNothing(message: string): boolean {
  return succeededIn(message) !== undefined && appliedRevisionIn(message) === undefined;
}
