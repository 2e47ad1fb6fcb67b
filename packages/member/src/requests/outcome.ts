/**
 * The result of applying a command. The services later convert it into the protobuf response for the waiting client.
 */
import type { FixedView, Key, RangeQuery, Revision, StoredKeyValue } from '@kv/mvcc';
import type { LeaseId } from '@kv/lease';
import type { LogIndex } from '@kv/raft';
import type { AuthProblem } from '@kv/auth';
import type { StoredAlarm } from './command.js';

/**
 * The reason why a command was rejected. It follows from the replicated state, so every member reaches the same result.
 * The exception is `noSpace`, which a member also reports for a command that it executed while its own store was over
 * the quota.
 */
export type Rejection =
  | 'corruptCluster'
  | 'noSpace'
  | 'compacted'
  | 'futureRevision'
  | 'keyNotFound'
  | 'leaseNotFound'
  | 'leaseExists'
  | 'leaseTtlTooLarge'
  | PermissionProblem
  | AuthProblem
  | 'authNotEnabled'
  | 'authFailed';

/** The reason why a request is denied while access control is enabled. */
export type PermissionProblem =
  /** The request names no user. */
  | 'userEmpty'
  | 'userNotFound'
  | 'permissionDenied'
  /** Users or roles have changed since the caller was authenticated. */
  | 'authOldRevision';

/** The limit of a quota by prefix that a command would exceed. */
export interface QuotaExcess {
  readonly prefix: Key;
  readonly limit: number;
  readonly unit: 'bytes' | 'keys';
}

/**
 * A read that a response still needs: the view of the store that the operation saw, and the query to run on it.
 * Applying an entry only records this, so the time to apply depends neither on the size of the response nor on the
 * speed of the client.
 */
export interface DeferredRead {
  readonly view: FixedView;
  readonly query: RangeQuery;
}

export interface PutOutcome {
  readonly type: 'put';
  /** The revision that the put created. */
  readonly revision: Revision;
  /** The previous key-value pair, if the request set `prev_kv` and the key existed. */
  readonly previous: StoredKeyValue | undefined;
  /** If set, `previous` is not filled in yet and must be read from the store with this deferred read. */
  readonly read?: DeferredRead | undefined;
}

export interface DeleteRangeOutcome {
  readonly type: 'deleteRange';
  readonly revision: Revision;
  readonly deleted: number;
  /** The deleted key-value pairs in key order. Empty unless the request set `prev_kv`. */
  readonly previous: readonly StoredKeyValue[];
  /** If set, `previous` is not filled in yet and must be read from the store with this deferred read. */
  readonly read?: DeferredRead | undefined;
}

/**
 * The result of a range, on its own or inside a Txn. The pairs are ready to be sent, so they have no values if the
 * request set `keys_only`.
 */
export interface RangeOutcome {
  readonly type: 'range';
  readonly revision: Revision;
  readonly kvs: readonly StoredKeyValue[];
  readonly count: number;
  readonly more: boolean;
  /**
   * If set, `kvs`, `count` and `more` are not filled in yet and must be read from the store with this deferred read.
   */
  readonly read?: DeferredRead | undefined;
}

export interface TxnOutcome {
  readonly type: 'txn';
  /** The store's revision after the whole Txn. It is 0 for a nested Txn, whose response header stays empty. */
  readonly revision: number;
  readonly succeeded: boolean;
  readonly responses: readonly TxnOpOutcome[];
}

/** A successful login, which every member learns of by applying its log entry. */
export interface Login {
  readonly user: string;
  readonly authRevision: number;
  readonly tokenPrefix: string;
  /** The index of the login's log entry. */
  readonly index: LogIndex;
}

/**
 * Why an attempt of a write with an idempotency key got neither executed nor a kept response. `applied` means that an earlier attempt was
 * applied, and that its response was too large to keep. `@kv/proto/idempotency` has the texts of the others.
 */
export type NotExecutedReason = 'off' | 'expired' | 'unproven' | 'reused' | 'applied';

export interface NotExecutedOutcome {
  readonly type: 'notExecuted';
  readonly reason: NotExecutedReason;
  /** The revision of the earlier attempt if the reason is `applied` and that attempt changed a key, otherwise 0. */
  readonly revision: number;
  /** Whether the comparison of the earlier attempt succeeded, if the reason is `applied` and the write is a transaction. */
  readonly succeeded?: boolean;
}

export type TxnOpOutcome =
  | PutOutcome
  | DeleteRangeOutcome
  | RangeOutcome
  | TxnOutcome
  | { readonly type: 'empty' };

export type Outcome =
  | PutOutcome
  | DeleteRangeOutcome
  | TxnOutcome
  | { readonly type: 'compact'; readonly revision: Revision }
  | {
      readonly type: 'leaseGrant';
      readonly revision: Revision;
      readonly id: LeaseId;
      readonly ttlSeconds: number;
    }
  | { readonly type: 'leaseRevoke'; readonly revision: Revision }
  | { readonly type: 'alarm'; readonly revision: Revision; readonly alarms: readonly StoredAlarm[] }
  | {
      readonly type: 'authenticate';
      readonly revision: Revision;
      readonly login: Login;
    }
  /** The requested change to users, roles or access control was applied. */
  | { readonly type: 'auth'; readonly revision: Revision }
  /** A feature's entry was applied. `result` is what its `apply` function returned. */
  | {
      readonly type: 'featureEntry';
      readonly revision: Revision;
      readonly result: Uint8Array | undefined;
    }
  /** A feature's entry had no effect, because the feature was off when the entry was proposed or applied. */
  | { readonly type: 'featureOff' }
  | NotExecutedOutcome
  /** The command was applied and has no result. */
  | { readonly type: 'done' }
  /** With `excess`, the reason is `noSpace`, and it is a quota by prefix that has no space. Such a command was never executed. */
  | { readonly type: 'rejected'; readonly reason: Rejection; readonly excess?: QuotaExcess };

export const DONE: Outcome = Object.freeze({ type: 'done' });

/** Caches one outcome object per rejection reason, so that rejecting a command allocates nothing. */
const rejections = new Map<Rejection, Outcome>();

export function rejected(reason: Rejection | QuotaExcess): Outcome {
  if (typeof reason !== 'string') return { type: 'rejected', reason: 'noSpace', excess: reason };
  const known = rejections.get(reason);
  if (known !== undefined) return known;
  const outcome: Outcome = { type: 'rejected', reason };
  rejections.set(reason, outcome);
  return outcome;
}
