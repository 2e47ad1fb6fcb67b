/** The counters of a hub, for metrics and tests. */

/** Shared by the streams of one hub. */
export interface Counters {
  streams: number;
  /** Watchers that were created and not cancelled, including those that a compaction has ended. */
  watchers: number;
  /** Event responses and progress waiting in all outboxes. */
  pendingResponses: number;
  pendingEvents: number;
  pendingBytes: number;
  /** The total number of events that owners have taken. */
  takenEvents: number;
  /** How often a full outbox has made a live watcher fall back to history. */
  fallBacks: number;
  /** The total number of reads of history. */
  historyReads: number;
}

export function newCounters(): Counters {
  return {
    streams: 0,
    watchers: 0,
    pendingResponses: 0,
    pendingEvents: 0,
    pendingBytes: 0,
    takenEvents: 0,
    fallBacks: 0,
    historyReads: 0,
  };
}
