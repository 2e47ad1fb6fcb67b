/**
 * The port through which the owner of a stream accounts for its memory and limits it, and the estimated sizes of the
 * stream's parts.
 */
import type { KeyRange } from '@kv/mvcc/model';

export interface StreamMemory {
  /** Reserves memory for a new watcher. Returning false refuses the watcher. */
  reserve(bytes: number): boolean;
  /** A watcher has been removed. Not called when the stream closes. */
  release(bytes: number): void;
  /** Reports the current size of all waiting responses. */
  hold(bytes: number): void;
  /**
   * Whether events of this size may be queued. If not, their watcher catches up from history later, and the owner must call
   * `WatchStream.take` when there is memory again.
   */
  admits(bytes: number): boolean;
}

/** A watcher with its entries in the stream and in the index of keys. DESIGN.md has the measurement. */
const WATCHER_BYTES = 640;
/** A waiting response and an event in it, beside the encoded bytes. */
export const RESPONSE_BYTES = 96;
export const EVENT_BYTES = 128;

export function watcherBytes(range: KeyRange): number {
  switch (range.type) {
    case 'single':
      // The index may keep a second copy of the key, as the end of its interval.
      return WATCHER_BYTES + 2 * range.key.length;
    case 'range':
      return WATCHER_BYTES + range.start.length + range.end.length;
    case 'from':
      return WATCHER_BYTES + range.start.length;
    case 'all':
      return WATCHER_BYTES;
  }
}
