/**
 * The client's error class. Its codes are those of the error table that server and client share, plus the client's own.
 */
import { brandError, CodedError } from '@kv/wire';
import { findWireErrorKey, type WireErrorKey } from '@kv/proto/errors';
import type { ConnectionErrorCode, StatusError } from '@kv/rpc/client';
import { RpcCode, type Obstacle } from '@kv/rpc/port';
import { appliedRevisionIn, idempotencyErrors, succeededIn } from '@kv/proto/idempotency';
import { remedyFor, remedyForText } from './remedy.js';
import { isRead, outcomeOf } from './retry.js';

export type { ConnectionErrorCode } from '@kv/rpc/client';

/** The error codes that the client raises itself, as opposed to those that the server sends. */
export type ClientErrorCode =
  /** An option or an address is invalid, or the endpoints lead to different clusters. Nothing was sent. */
  | 'config'
  /** The client was closed, before or during the call. */
  | 'closed'
  /** The time limit of the call passed. */
  | 'deadline'
  /** The connection broke during the call, or the server could not be reached. */
  | 'connectionLost'
  /** The server violated the protocol, for example with a response that cannot be decoded or a revision above 2^53. */
  | 'protocol'
  /** The codec cannot encode or decode a value. */
  | 'codec'
  /** Other writers changed the same keys during every attempt. Nothing was written. */
  | 'conflict'
  /** A lease could not be renewed in time, so it may have expired. */
  | 'leaseLost'
  /** A snapshot does not match its checksum, or is truncated. */
  | 'snapshotCorrupt'
  | ConnectionErrorCode
  /** A lock, permit, leadership, job or position in a wait queue is no longer held. */
  | 'lost'
  /** A limit on the client's side was reached, such as the size of a cache or the range of a counter. */
  | 'limit'
  /** A cache was read before it was ready. */
  | 'notReady'
  /** The server's status is not in the error table. See `grpcCode` and `details`. */
  | 'unrecognized';

/** Every value of `KvError.code`: the errors of the server, and those of the client. */
export type KvErrorCode = WireErrorKey | ClientErrorCode;

/**
 * Whether a failed request may have taken effect. `definite` means that it did not. `unknown` means that it may have,
 * or still may.
 */
export type Outcome = 'definite' | 'unknown';

/**
 * A more specific cause than an error's `code`. It is either another error code, such as that of the refusal that ended
 * a watch or of the connection failure behind a timeout, or one of these:
 * - `busy`: the store responded, but another client holds what the caller waited for, or it has not arrived yet.
 * - `noAnswer`: the request was sent, and no response arrived in time.
 * - `noConnection`: the request could not be sent in time.
 */
export type ErrorReason = KvErrorCode | 'busy' | 'noAnswer' | 'noConnection';

/**
 * A permission that a request needs for the keys in `[key, rangeEnd)`. As in etcd's API, an empty `rangeEnd` means the
 * single key, and one zero byte means all keys from `key` on.
 */
export interface NeededPermission {
  readonly access: 'read' | 'write';
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
}

/** The details of a request that the server refused for lack of a permission. */
export interface Denied {
  /** The user's name. It is undefined if only the server knows it, as with a client certificate. */
  readonly user: string | undefined;
  /**
   * The permissions that the request needs, of which at least one is missing. The list is empty if the request does not
   * access keys; most such requests need the role `root`.
   */
  readonly needs: readonly NeededPermission[];
}

/** Why there is no connection to one endpoint. */
export interface Unconnected {
  readonly endpoint: string;
  /** The last error of the connection, or what it is waiting for. */
  readonly message: string;
  readonly code?: ConnectionErrorCode | undefined;
  readonly obstacle?: Obstacle | undefined;
}

export const describeUnconnected = (unconnected: readonly Unconnected[]): string =>
  unconnected.map(({ endpoint, message }) => `${endpoint}: ${message}`).join('; ');

/** Options of the `KvError` constructor. Each sets the error's property of the same name. */
export interface KvErrorOptions extends ErrorOptions {
  readonly outcome: Outcome;
  /** The gRPC status code, if the server or the transport gave one. */
  readonly grpcCode?: number;
  /** The exact text of that status. It defaults to the message. */
  readonly details?: string;
  /** The gRPC method, such as `/etcdserverpb.KV/Put`. */
  readonly methodPath?: string;
  /** A sentence that says what to do about the error. */
  readonly remedy?: string;
  readonly denied?: Denied;
  readonly reason?: ErrorReason;
  readonly compactRevision?: number;
  readonly appliedRevision?: number;
  readonly succeeded?: boolean;
  readonly holder?: { readonly key: string; readonly value: string };
  /** @internal */
  readonly unconnected?: readonly Unconnected[];
}

/**
 * The error that the client throws when a request or a recipe fails. Distinguish cases by `code`, and check `outcome`
 * before you repeat a write. `instanceof` also works across duplicate installs of this package.
 *
 * Where the documentation says that a method "rejects with `deadline`", it means a `KvError` with that code. An invalid
 * argument causes a `TypeError` instead, and an aborted call rejects with the reason of its signal.
 *
 * @example
 * ```ts
 * try {
 *   await client.kv.put('key', 'value');
 * } catch (error) {
 *   if (!(error instanceof KvError)) throw error;
 *   console.error(error.code, error.outcome, error.remedy);
 * }
 * ```
 */
export class KvError extends CodedError<KvErrorCode> {
  static {
    brandError(this, '@kv/client.KvError');
  }

  /** `definite` if the request had no effect, and `unknown` if it may have had one, or still may. */
  readonly outcome: Outcome;
  /** The gRPC status code, if the server or the transport gave one. */
  readonly grpcCode: number | undefined;
  /** The exact text of the gRPC status, or else the message. */
  readonly details: string;
  /** The gRPC method that failed, such as `/etcdserverpb.KV/Put`, if there is one. */
  readonly methodPath: string | undefined;
  /** A sentence that says what to do about the error, if that is known. */
  readonly remedy: string | undefined;
  /**
   * The user and the permissions needed. It is set for `permissionDenied`, and for a watch that was refused for that
   * reason.
   */
  readonly denied?: Denied | undefined;
  /** A more specific cause than `code`, if there is one. */
  readonly reason?: ErrorReason | undefined;
  /** For a watch that a compaction has ended: the oldest revision that the store still has. */
  declare readonly compactRevision?: number;
  /** Set if a retry found that the write was applied, at this revision, but that its response was too large for the cluster to keep. */
  declare readonly appliedRevision?: number;
  /** Set if a retry found that a transaction ran, but that its response was too large to keep: true if it took `then`, false for `else`. */
  declare readonly succeeded?: boolean;
  /** For a wait for a lock or an election that has timed out: the key of the holder, and its value as text. Absent if the keys do not show who holds it. */
  declare readonly holder?: { readonly key: string; readonly value: string };
  /**
   * For a request that could not be sent in time: the endpoints whose connection has a known problem. kvctl chooses its hint by them.
   * @internal
   */
  declare readonly unconnected?: readonly Unconnected[];

  constructor(code: KvErrorCode, message: string, options: KvErrorOptions) {
    super(code, message, options);
    this.outcome = options.outcome;
    this.grpcCode = options.grpcCode;
    this.details = options.details ?? message;
    this.methodPath = options.methodPath;
    this.remedy =
      options.remedy ??
      remedyFor(options.reason) ??
      remedyFor(code, options.methodPath, options.unconnected) ??
      remedyForText(message);
    this.denied = options.denied;
    this.reason = options.reason;
    if (options.compactRevision !== undefined) this.compactRevision = options.compactRevision;
    if (options.appliedRevision !== undefined) this.appliedRevision = options.appliedRevision;
    if (options.succeeded !== undefined) this.succeeded = options.succeeded;
    if (options.holder !== undefined) this.holder = options.holder;
    if (options.unconnected !== undefined) this.unconnected = options.unconnected;
  }
}

/** Returns a copy of the error with another outcome. Anything other than a `KvError` is returned unchanged. */
export function withOutcome(error: unknown, outcome: Outcome): unknown {
  if (!(error instanceof KvError) || error.outcome === outcome) return error;
  return changed(error, { outcome });
}

/** Whether the error reports a request that may have taken effect, or may still. */
export function isUnknown(error: unknown): boolean {
  return error instanceof KvError && error.outcome === 'unknown';
}

/** Returns a copy of the error with some properties replaced. */
export function changed(
  error: KvError,
  changes: Pick<Partial<KvErrorOptions>, 'outcome' | 'remedy' | 'denied'>,
): KvError {
  const { outcome, grpcCode, details, methodPath, remedy, denied, reason, unconnected } = error;
  return new KvError(error.code, error.message, {
    outcome,
    details,
    cause: error,
    ...(grpcCode === undefined ? {} : { grpcCode }),
    ...(methodPath === undefined ? {} : { methodPath }),
    ...(remedy === undefined ? {} : { remedy }),
    ...(denied === undefined ? {} : { denied }),
    ...(reason === undefined ? {} : { reason }),
    ...(unconnected === undefined ? {} : { unconnected }),
    ...changes,
  });
}

/** Converts a gRPC status into a `KvError`. */
export function fromStatus(error: StatusError, methodPath: string): KvError {
  const known = findWireErrorKey(error.message);
  const appliedRevision = appliedRevisionIn(error.message);
  const succeeded = succeededIn(error.message);
  // The errors of a retry mean that the response to an earlier attempt was lost.
  const isLost =
    error.grpcCode === RpcCode.unavailable ||
    appliedRevision !== undefined ||
    succeeded !== undefined ||
    error.message === idempotencyErrors.unproven.message;
  const code = known ?? (isLost ? 'connectionLost' : 'unrecognized');
  return new KvError(code, error.message, {
    outcome: isRead(methodPath) ? 'definite' : outcomeOf(error),
    grpcCode: error.grpcCode,
    details: error.message,
    methodPath,
    cause: error,
    ...(succeeded !== undefined && { succeeded }),
    ...(appliedRevision !== undefined && {
      appliedRevision,
      remedy:
        'Do not repeat the write. Read what you need at `appliedRevision`, or just before it.',
    }),
  });
}

/** Returns the error for an option that is invalid. No request has been sent. */
export function configError(message: string, cause?: unknown): KvError {
  return new KvError('config', message, {
    outcome: 'definite',
    ...(cause !== undefined && { cause }),
  });
}
