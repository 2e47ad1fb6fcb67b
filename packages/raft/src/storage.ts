/** The read port to the stable part of the log. The application writes; Raft only reads. */
import type { ConfState, Entry, HardState, LogIndex, Snapshot, Term } from './types.js';

/**
 * The stable log: the entries from `firstIndex` to `lastIndex`, and the snapshot that covers everything before them.
 *
 * It must include everything that a `Ready` asked to persist, by the time that `RawNode.advance` or a storage response
 * reports that work as done. Entries above the applied index must not be released. Calls are synchronous, and the owner
 * of the node may change the storage only between calls into the node.
 *
 * A storage that cannot read throws `RaftError('storage')`, after which the node must not be used again.
 * `logStorageContract` in `./testing` tests this contract.
 */
export interface LogStorage {
  /** Returns the last durable hard state, and the configuration as of the applied index. */
  initialState(): { readonly hardState: HardState; readonly confState: ConfState };

  /**
   * Returns the index of the oldest entry that `entries` can return, which follows the released ones. It is 1 for a new
   * log.
   */
  firstIndex(): LogIndex;

  /** Index of the newest entry, or that of the snapshot when there is none after it. */
  lastIndex(): LogIndex;

  /** The term of an entry in [`firstIndex` - 1, `lastIndex`]; undefined outside. Index 0 has term 0. */
  term(index: LogIndex): Term | undefined;

  /**
   * Entries from `from` (inclusive) to `to` (exclusive), with `firstIndex` <= `from` < `to` <= `lastIndex` + 1:
   * the longest prefix whose encoded size does not exceed `bytesMax`, but at least one. The array is the caller's;
   * the entries are shared and never change.
   */
  entries(from: LogIndex, to: LogIndex, bytesMax: number): readonly Entry[];

  /**
   * Returns a snapshot for a follower that needs entries that have been released, or undefined if none is available
   * yet. It should be of the current applied state: a member refuses a snapshot whose configuration does not include
   * it, and needs another.
   */
  snapshot(): Snapshot | undefined;
}
