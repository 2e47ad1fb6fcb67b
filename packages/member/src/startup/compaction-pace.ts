/**
 * Computes how a compaction alternates with requests. Compacted revisions are removed in smaller batches than
 * configured, with proportionally shorter pauses, so requests wait less and the overall speed is the same.
 */
import type { MemberConfig } from '../ports/member-config.js';

/**
 * The most records that a compaction examines in one event-loop iteration. That takes about a millisecond, during which
 * puts have to wait.
 */
const RECORDS_PER_ITERATION_MAX = 250;

export interface CompactionPace {
  /** The number of records that a compaction examines in one event-loop iteration. */
  readonly recordsMax: number;
  /** The pause between two batches of a compaction, in milliseconds. */
  readonly pauseMs: number;
}

export function compactionPace({
  compactionBatchLimit,
  compactionSleepIntervalMs,
}: Pick<MemberConfig, 'compactionBatchLimit' | 'compactionSleepIntervalMs'>): CompactionPace {
  const parts = Math.max(1, Math.ceil(compactionBatchLimit / RECORDS_PER_ITERATION_MAX));
  return {
    recordsMax: Math.ceil(compactionBatchLimit / parts),
    pauseMs: Math.floor(compactionSleepIntervalMs / parts),
  };
}
