/** What goes wrong in the client: one class, with codes from the table that server and client share. */
import { brandError, CodedError } from '@kv/wire';
import { findWireErrorKey, type WireErrorKey } from '@kv/proto/errors';
import type { ConnectionErrorCode, StatusError } from '@kv/rpc/client';
import { RpcCode } from '@kv/rpc/port';
import { appliedRevisionIn, idempotencyErrors, succeededIn } from '@kv/proto/idempotency';
import { remedyFor, remedyForText } from './remedy.js';
import { isRead, outcomeOf } from './retry.js';

export type { ConnectionErrorCode } from '@kv/rpc/client';

/** Codes beside those of the wire. */
export type ClientErrorCode =
  /** An option or an address makes no sense, or the endpoints lead to different clusters; nothing was sent. */
  | 'config'
  /** The client was closed, before or during the call. */
  | 'closed'
  /** The time limit of the call passed. */
  | 'deadline'
  /** The connection broke during the call, or the server could not be reached. */
  | 'connectionLost'
  /** The server broke a promise: a revision beyond 2^53, an answer that cannot be decoded. */
  | 'protocol'
  /** A value that the codec cannot encode or decode. */
  | 'codec'
  /** Others changed the same keys again and again; nothing was written. */
  | 'conflict'
  /** A lease could not be renewed in time, and may be anybody's by now. */
  | 'leaseLost'
  /** A snapshot that does not match its checksum, or ended early. */
  | 'snapshotCorrupt'
  | ConnectionErrorCode
  /** What was held is no longer: a lock, a lead, a place, or the lease under them. */
  | 'lost'
  /** A bound of the client's own was reached: of a cache or a buffer. */
  | 'limit'
  /** It has not been filled or won yet. */
  | 'notReady'
  /** A status that is in no table: look at `grpcCode` and `details`. */
  | 'unrecognized';

export type KvErrorCode = WireErrorKey | ClientErrorCode;

/**
 * Whether the request may have taken effect. `definite`: it did not. `unknown`: it may have, or may still.
 */
export type Outcome = 'definite' | 'unknown';

/**
 * More exactly than the `code`, why: another code, such as that of the refusal that ended a watch or of the connection that a call waited for; or
 * - `busy`: the store answered, and what was waited for is somebody else's, or has not come;
 * - `noAnswer`: the request left, and no answer came in time;
 * - `noConnection`: it did not leave in time.
 */
export type ErrorReason = KvErrorCode | 'busy' | 'noAnswer' | 'noConnection';

/** A permission that a call needs, for `[key, rangeEnd)` as on the wire: no end means the one key, one zero byte all that follow. */
export interface NeededPermission {
  readonly access: 'read' | 'write';
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
}

/** What the server refused for want of a permission. */
export interface Denied {
  /** Undefined where only the server knows the name, from a certificate. */
  readonly user: string | undefined;
  /** At least one of them is missing. None: the call is not about keys, and mostly needs the role `root`. */
  readonly needs: readonly NeededPermission[];
}

export interface KvErrorOptions extends ErrorOptions {
  readonly outcome: Outcome;
  /** gRPC status, where the server (or the transport) gave one. */
  readonly grpcCode?: number;
  /** Text of that status, exactly. Default: the message. */
  readonly details?: string;
  /** `/etcdserverpb.KV/Put`. */
  readonly methodPath?: string;
  /** What to do about it, in a sentence. */
  readonly remedy?: string;
  readonly denied?: Denied;
  readonly reason?: ErrorReason;
  readonly compactRevision?: number;
  readonly appliedRevision?: number;
  readonly succeeded?: boolean;
}

/** Recognised across duplicate installs of this package. Match by `code`. */
export class KvError extends CodedError<KvErrorCode> {
  static {
    brandError(this, '@kv/client.KvError');
  }

  readonly outcome: Outcome;
  readonly grpcCode: number | undefined;
  readonly details: string;
  readonly methodPath: string | undefined;
  readonly remedy: string | undefined;
  /** With `permissionDenied`, and with a watch that was refused for that reason. */
  readonly denied?: Denied | undefined;
  /** Undefined where the code says it all. */
  readonly reason?: ErrorReason | undefined;
  /** For a watch that a compaction has ended: the oldest revision that the store still has. */
  declare readonly compactRevision?: number;
  /** Set if a retry found that the write was applied, at this revision, but that its response was too large for the cluster to keep. */
  declare readonly appliedRevision?: number;
  /** Set if a retry found that a transaction ran, but that its response was too large to keep: true if it took `then`, false for `else`. */
  declare readonly succeeded?: boolean;

  constructor(code: KvErrorCode, message: string, options: KvErrorOptions) {
    super(code, message, options);
    this.outcome = options.outcome;
    this.grpcCode = options.grpcCode;
    this.details = options.details ?? message;
    this.methodPath = options.methodPath;
    this.remedy =
      options.remedy ?? remedyFor(options.reason) ?? remedyFor(code) ?? remedyForText(message);
    this.denied = options.denied;
    this.reason = options.reason;
    if (options.compactRevision !== undefined) this.compactRevision = options.compactRevision;
    if (options.appliedRevision !== undefined) this.appliedRevision = options.appliedRevision;
    if (options.succeeded !== undefined) this.succeeded = options.succeeded;
  }
}

/** The same error with another outcome; what is no `KvError` stays as it is. */
export function withOutcome(error: unknown, outcome: Outcome): unknown {
  if (!(error instanceof KvError) || error.outcome === outcome) return error;
  return changed(error, { outcome });
}

/** Whether the error reports a request that may have taken effect, or may still. */
export function isUnknown(error: unknown): boolean {
  return error instanceof KvError && error.outcome === 'unknown';
}

/** The same error with something else to say. */
export function changed(
  error: KvError,
  changes: Pick<Partial<KvErrorOptions>, 'outcome' | 'remedy' | 'denied'>,
): KvError {
  const { outcome, grpcCode, details, methodPath, remedy, denied, reason } = error;
  return new KvError(error.code, error.message, {
    outcome,
    details,
    cause: error,
    ...(grpcCode === undefined ? {} : { grpcCode }),
    ...(methodPath === undefined ? {} : { methodPath }),
    ...(remedy === undefined ? {} : { remedy }),
    ...(denied === undefined ? {} : { denied }),
    ...(reason === undefined ? {} : { reason }),
    ...changes,
  });
}

/** The error for a status of the wire. */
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
