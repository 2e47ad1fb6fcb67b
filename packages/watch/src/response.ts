/**
 * The responses of a stream: the structured form of `etcdserverpb.WatchResponse`, to which the owner adds the header.
 */
import type { Revision } from '@kv/mvcc/model';
import type { EventBatch } from './event-batch.js';
import type { WatchId } from './watch-id.js';

/** `revision` is the revision for the header. A response without that property has 0 in its header. */
export type WatchResponse =
  /** `created: true`. */
  | { readonly type: 'created'; readonly watchId: WatchId; readonly revision: Revision }
  /**
   * A watcher was refused. The response has watch ID -1, `created`, `canceled` and the reason. The stream stays open.
   */
  | { readonly type: 'refused'; readonly revision: Revision; readonly reason: string }
  /** `canceled: true`. The reason is '' if the client has cancelled the watcher itself. */
  | {
      readonly type: 'canceled';
      readonly watchId: WatchId;
      readonly revision: Revision;
      readonly reason: string;
    }
  /** `canceled: true` with `compact_revision`, no reason, header revision 0. */
  | { readonly type: 'compacted'; readonly watchId: WatchId; readonly compactRevision: Revision }
  /**
   * A progress notification. All events up to `revision` for this watcher, or with ID -1 for the whole stream, were
   * taken before it.
   */
  | { readonly type: 'progress'; readonly watchId: WatchId; readonly revision: Revision }
  | {
      readonly type: 'events';
      readonly watchId: WatchId;
      readonly revision: Revision;
      readonly batch: EventBatch;
      /** True when more fragments of the same response follow; they come next, with nothing in between. */
      readonly fragment: boolean;
    };

/** The `cancel_reason` of a creation for which the owner has no memory. etcd has no such limit. */
export const NO_MEMORY_REASON: string =
  'etcdserver: no memory for another watcher of this client; cancel some watchers, or give the member more memory';

/** Texts of `cancel_reason` that this package decides (etcd api/v3rpc/rpctypes, storage/mvcc). */
export const REASONS = {
  compacted: 'etcdserver: mvcc: required revision has been compacted',
  emptyRange: 'mvcc: watcher range is empty',
  duplicateId: 'mvcc: duplicate watch ID provided on the WatchStream',
  /** etcd has no such limit, so this text is our own. */
  tooManyWatchers: 'mvcc: too many watchers on the WatchStream',
} as const;
