/** The request for a new watcher, after the service has decoded its keys into a range. */
import type { KeyRange, Revision } from '@kv/mvcc/model';
import type { WatchId } from './watch-id.js';

export interface WatchCreateRequest {
  /** The keys to watch. The service has already replaced an empty key with the byte 0x00. An empty range is refused. */
  readonly range: KeyRange;
  /**
   * The first revision to deliver, which may be past or future. 0 starts after the current revision, and a negative one
   * is refused.
   */
  readonly startRevision: Revision;
  /** 0n lets the stream choose; any other value is used as it is. */
  readonly watchId: WatchId;
  /** Periodic notifications; default false. */
  readonly progressNotify?: boolean;
  /** Attach the pair before each event; default false. */
  readonly prevKv?: boolean;
  /** Drop PUT events; default false. */
  readonly noPut?: boolean;
  /** Drop DELETE events; default false. */
  readonly noDelete?: boolean;
  /** Allow splitting of large responses; default false. */
  readonly fragment?: boolean;
  /**
   * If set, the watcher is refused with this text from a failed permission check. As in etcd, that check comes after
   * the one for a negative revision, and before the one for an empty range.
   */
  readonly deniedReason?: string;
}
