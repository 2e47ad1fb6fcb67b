/**
 * The recorded history of a run: the clients' requests and responses, and the watchers' events. All times are
 * milliseconds on one monotonic clock.
 */

/** A client's request. Each value is written only once, so a value identifies the request that wrote it. */
export type Request =
  | { readonly kind: 'put'; readonly key: string; readonly value: string }
  | {
      readonly kind: 'compareAndSwap';
      readonly key: string;
      readonly value: string;
      /** The modification revision that the key must have. 0 means that the key must not exist. */
      readonly modRevision: number;
    }
  | { readonly kind: 'delete'; readonly key: string }
  | { readonly kind: 'read'; readonly key: string; readonly serializable: boolean };

/** The state of a key at one revision. */
export interface KeyState {
  readonly value: string;
  readonly createRevision: number;
  readonly modRevision: number;
  readonly version: number;
}

/** The outcome of a request. `revision` comes from the response header. */
export type Result =
  | { readonly type: 'written'; readonly revision: number }
  | { readonly type: 'notSwapped'; readonly revision: number }
  | { readonly type: 'deleted'; readonly revision: number; readonly count: number }
  | { readonly type: 'read'; readonly revision: number; readonly state: KeyState | undefined }
  /** The request was definitely not applied. */
  | { readonly type: 'refused'; readonly why: string }
  /** The request may have been applied, or may still be applied later. */
  | { readonly type: 'unknown'; readonly why: string };

export interface Operation {
  readonly client: string;
  readonly endpoint: string;
  readonly request: Request;
  readonly invokedMs: number;
  readonly returnedMs: number;
  readonly result: Result;
}

export interface SeenEvent {
  readonly type: 'put' | 'delete';
  readonly key: string;
  readonly revision: number;
  readonly state: KeyState | undefined;
  readonly atMs: number;
}

/** One lease with one key, renewed for a while and then left to expire. */
export interface LeaseRecord {
  readonly key: string;
  readonly ttlMs: number;
  /** The time at which the last acknowledged renewal, or else the grant, was sent. */
  renewedMs: number;
}

export class History {
  readonly operations: Operation[] = [];
  readonly watchers = new Map<string, SeenEvent[]>();
  readonly leases: LeaseRecord[] = [];
}

/** Counts the operations by the type of their result. */
export function countsOf({ operations }: History): Readonly<Record<Result['type'], number>> {
  const counts = { written: 0, notSwapped: 0, deleted: 0, read: 0, refused: 0, unknown: 0 };
  for (const { result } of operations) counts[result.type] += 1;
  return counts;
}
