/**
 * The interface for looking up which revision the store had at a given time. The server uses it to serve that query.
 */

export type RevisionAnswer =
  /**
   * The newest revision that was recorded at or before the requested time. Times are recorded at intervals, so writes
   * between that record and the requested time are not included.
   */
  | { readonly type: 'known'; readonly revision: number }
  /** The requested time is before the first recorded time or, with `isClockInDoubt`, in a period in which a clock was wrong. */
  | { readonly type: 'unknown'; readonly isClockInDoubt?: true }
  | { readonly type: 'future' }
  /** The revision that was current at the requested time has been compacted. */
  | { readonly type: 'compacted' }
  /** Recording revision times is configured, but has not started because some member does not support it. */
  | { readonly type: 'waiting' }
  | { readonly type: 'off' };

export interface RevisionSource {
  /**
   * Looks up the revision at a time. The lookup is linearizable, so it sees every time recorded before the call, and
   * rejects with the same `RpcError`s as a linearizable read.
   */
  revisionAt(timeMs: number, signal: AbortSignal): Promise<RevisionAnswer>;
  /**
   * Authorizes a lookup. While access control is enabled, it rejects with an `RpcError` unless the token belongs to a
   * user. If the method is absent, any client may look up revisions.
   */
  admit?(token: string | undefined): Promise<void>;
}
