/** The limits of this package and their defaults. DESIGN.md says what happens when each is reached. */

/** Bounds that a hub's owner may set. */
export interface WatchLimits {
  /** The limit on watchers per stream. Further ones are refused. */
  readonly watchersPerStreamMax: number;
  /**
   * The limit on event responses that wait in one stream. Above it, a watcher falls back to catching up from history.
   */
  readonly outboxResponsesMax: number;
  /** The same limit for the encoded bytes of those events. A single response may exceed it. */
  readonly outboxBytesMax: number;
  /**
   * The limit on responses to create and cancel requests that wait in one stream. At the limit, `congested` tells the
   * owner to stop reading requests.
   */
  readonly outboxAnswersMax: number;
  /** Revisions in one catch-up read, and so in one response. */
  readonly catchUpRevisionsMax: number;
  /** Bytes of one catch-up read; one single revision may exceed it. */
  readonly catchUpBytesMax: number;
  /** The limit on watchers that share one catch-up read and may match the same event, which bounds the work of one slice. Of watchers of different single keys, eight times as many share a read. */
  readonly catchUpWatchersMax: number;
  /** Encoded bytes of the events of one revision that is read in parts. Watchers that need more are ended as if it had been compacted. */
  readonly revisionBytesMax?: number;
}

/** The default of `revisionBytesMax`: a response must stay below gRPC's 2 GiB. */
export const REVISION_BYTES_MAX: number = 2 ** 31 - 1024;

export const DEFAULT_LIMITS: WatchLimits = {
  watchersPerStreamMax: 10_000,
  outboxResponsesMax: 1_024,
  outboxBytesMax: 16 * 1024 * 1024,
  outboxAnswersMax: 1_024,
  catchUpRevisionsMax: 1_000,
  catchUpBytesMax: 8 * 1024 * 1024,
  catchUpWatchersMax: 1_024,
};

/** A response with fewer bytes than this is never split: `max-request-bytes` + 512 KiB, with etcd's default. */
export const FRAGMENT_BYTES_DEFAULT: number = 1_572_864 + 524_288;

/**
 * On a stream with this many watchers and this many waiting responses, revisions are combined even with `separateRevisions`. etcd does
 * so once 128 responses wait (`chanBufLen`), so a client with such a stream already has to expect it. With few watchers, only a large
 * batch of ours reaches that number, where etcd would have sent each revision as it came.
 */
export const CROWDED_WATCHERS = 64;
export const CROWDED_BACKLOG = 128;
