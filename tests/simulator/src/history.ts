/** The record of the clients' requests and responses, with their times. The checkers compare it with the Raft log. */
import type {
  CompactionRequest,
  CompactionResponse,
  DeleteRangeRequest,
  DeleteRangeResponse,
  LeaseGrantRequest,
  LeaseGrantResponse,
  LeaseKeepAliveRequest,
  LeaseKeepAliveResponse,
  LeaseRevokeRequest,
  LeaseRevokeResponse,
  PutRequest,
  PutResponse,
  RangeRequest,
  RangeResponse,
  TxnRequest,
  TxnResponse,
  WatchCreateRequest,
  WatchResponse,
} from '@kv/proto';
import type { CallOutcome } from './connection.js';

/** The request and response types of each kind of recorded request. */
export interface Calls {
  readonly put: { readonly request: PutRequest; readonly response: PutResponse };
  readonly range: { readonly request: RangeRequest; readonly response: RangeResponse };
  readonly deleteRange: {
    readonly request: DeleteRangeRequest;
    readonly response: DeleteRangeResponse;
  };
  readonly txn: { readonly request: TxnRequest; readonly response: TxnResponse };
  readonly compact: { readonly request: CompactionRequest; readonly response: CompactionResponse };
  readonly leaseGrant: {
    readonly request: LeaseGrantRequest;
    readonly response: LeaseGrantResponse;
  };
  readonly leaseRevoke: {
    readonly request: LeaseRevokeRequest;
    readonly response: LeaseRevokeResponse;
  };
  readonly leaseKeepAlive: {
    readonly request: LeaseKeepAliveRequest;
    readonly response: LeaseKeepAliveResponse;
  };
}

export type CallKind = keyof Calls;

export interface OperationOf<Kind extends CallKind> {
  readonly kind: Kind;
  readonly client: string;
  readonly machine: number;
  readonly request: Calls[Kind]['request'];
  readonly invokedMs: number;
  /** The time at which the request ended, or undefined while it is in flight. */
  returnedMs: number | undefined;
  outcome: CallOutcome<Calls[Kind]['response']> | undefined;
}

export type Operation = { [Kind in CallKind]: OperationOf<Kind> }[CallKind];

export interface WatchArrival {
  readonly atMs: number;
  readonly response: WatchResponse;
}

/** The record of one watch on one stream. */
export interface WatchRecord {
  readonly machine: number;
  readonly request: WatchCreateRequest;
  /**
   * The first revision whose events the watch must deliver. If the request named none, it is undefined until the watch
   * has been created.
   */
  startRevision: number | undefined;
  readonly arrivals: WatchArrival[];
  /** Whether the watch's stream has ended. */
  ended: boolean;
}

/** The record of one watcher, which has one watch for each time that it connected. */
export interface WatcherRecord {
  readonly name: string;
  readonly watches: WatchRecord[];
}

/**
 * A response that named `key` as the holder of the lock. It refers to `revision` or, if `orLater` is true, to some
 * revision between that one and the response's arrival.
 */
export interface LockAnswer {
  readonly who: string;
  readonly key: string;
  readonly revision: number;
  readonly orLater: boolean;
  readonly returnedMs: number;
}

export class History {
  readonly operations: Operation[] = [];
  readonly watchers: WatcherRecord[] = [];
  readonly locks: LockAnswer[] = [];
}
