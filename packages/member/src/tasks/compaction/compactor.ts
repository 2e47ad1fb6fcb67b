/** The interface of the automatic compactors, and what they depend on. */
import type { Clock } from '@kv/base';

export interface AutoCompactor {
  start(): void;
  close(): void;
}

export interface CompactorPorts {
  readonly clock: Clock;
  readonly currentRevision: () => number;
  readonly isLeader: () => boolean;
  /**
   * Proposes a compaction. Calls back with true if the store is then compacted at this revision or later, even if
   * another request did that.
   */
  readonly compact: (revision: number, done: (compacted: boolean) => void) => void;
}
