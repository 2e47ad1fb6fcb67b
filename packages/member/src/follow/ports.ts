/** The interfaces through which a follower reaches its source and its files, and its settings. The simulator replaces both interfaces. */
import type { BucketName } from '@kv/mvcc';
import type { MethodDescriptor, UnaryMethod } from '@kv/proto';
import type { WireErrorKey } from '@kv/proto/errors';
import type { Row, StoreChanges } from '@kv/snapshot';
import type { FounderConfig } from '../startup/founding.js';

export interface FollowSettings {
  /** For how long history is kept. With 0, only its size limits it. */
  readonly historyMs: number;
  /** The size of the store above which history is given up. With 0, that is a part of the quota. */
  readonly historyBytes: number;
  /** The interval between checks of the source's users and compactions. Rarer work is scheduled in multiples of it. */
  readonly checkIntervalMs: number;
  /** The shortest time between two hashes for which a member of the source scans its store. With 0, none is asked for unbidden. */
  readonly hashIntervalMs: number;
  /** How many bytes of events may wait in memory while a store is built. Beyond that, the follower stops reading its watch. */
  readonly bufferBytes: number;
}

/**
 * - `unavailable`: the same request may succeed later.
 * - `credentials`: the source has refused the user or the password.
 * - `misconfigured`: any other failure that repeats until the operator changes something.
 * - `otherCluster`: the endpoint belongs to another cluster than the one that the follower has copied.
 * - `diverged`: the source's history does not continue the follower's.
 * - `gap`: the revisions that the follower needs next cannot be had through a watch.
 */
export type FollowErrorKind =
  | 'unavailable'
  | 'credentials'
  | 'misconfigured'
  | 'otherCluster'
  | 'diverged'
  | 'gap';

export class FollowError extends Error {
  readonly kind: FollowErrorKind;
  /** Which of etcd's errors the source has sent, if any. */
  readonly key: WireErrorKey | undefined;
  readonly hint: string | undefined;

  constructor(
    kind: FollowErrorKind,
    message: string,
    details: { readonly key?: WireErrorKey | undefined; readonly hint?: string | undefined } = {},
  ) {
    super(message);
    this.kind = kind;
    this.key = details.key;
    this.hint = details.hint;
  }
}

export const kindOf = (error: unknown): FollowErrorKind =>
  error instanceof FollowError ? error.kind : 'unavailable';

export const wireKeyIn = (error: unknown): WireErrorKey | undefined =>
  error instanceof FollowError ? error.key : undefined;

/** One endpoint of the source. It connects and logs in as needed, and fails with a FollowError. */
export interface SourceEndpoint {
  /** Makes the next request use a new connection. */
  disconnect?(): void;
  readonly url: string;
  /** Whether its requests carry a token. The source grants one only while it has authentication enabled. */
  readonly isLoggedIn?: boolean;
  call<Q, R>(method: UnaryMethod<Q, R>, request: Q, timeoutMs: number): Promise<R>;
  /** Sends one request and yields the encoded responses, which stay valid. A stream is never resumed. It ends when `signal` is aborted. */
  stream<Q>(
    method: MethodDescriptor<Q>,
    request: Q,
    signal: AbortSignal,
  ): AsyncIterable<Uint8Array>;
  /** Like `stream`, but yields the bytes of each response as they arrive, and then an empty array that marks its end. */
  streamParts?<Q>(
    method: MethodDescriptor<Q>,
    request: Q,
    signal: AbortSignal,
  ): AsyncIterable<Uint8Array>;
}

export interface Source {
  /** There is at least one. */
  readonly endpoints: readonly SourceEndpoint[];
  /** Whether anything but the follower itself accepts a connection at this client URL. */
  answers(url: string): Promise<boolean>;
  /** Asks over a new connection which cluster serves this client URL. Resolves with undefined if that fails. */
  clusterIdAt?(url: string): Promise<bigint | undefined>;
  close(): void;
}

/** A snapshot of the source, which has been received completely. */
export interface ReceivedSnapshot {
  rows(bucket: BucketName): readonly Row[];
  /** Builds a member's files beside those in use. `adapt` returns the changes for its store, given those of any founding member. */
  stage(config: FounderConfig, adapt: (founded: StoreChanges) => StoreChanges): Promise<void>;
  discard(): Promise<void>;
}

export interface FollowerFiles {
  /** Stores a database in etcd's format, without its digest. Nothing is left of it after a failure. */
  receive(database: AsyncIterable<Uint8Array>): Promise<ReceivedSnapshot>;
  /** Durably saves a snapshot file that is never deleted, and resolves with its path. */
  keep(name: string, snapshot: AsyncIterable<Uint8Array>): Promise<string>;
  /** Returns the paths of all such files. */
  kept(): readonly string[];
}
