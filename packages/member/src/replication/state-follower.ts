/**
 * The interface through which the Raft loop notifies the rest of the member about applied entries and installed
 * snapshots.
 */
import type { Entry } from '@kv/raft';
import { unreachable } from '@kv/wire';
import type { AppliedBatch } from '../state/applier.js';

/**
 * These callbacks run inside the Raft loop. They must not throw, and may call back into the loop only by queueing input
 * in its inbox.
 */
export interface StateFollower {
  /**
   * Called after a batch has been applied and its store transaction has ended. It must call `respond` exactly once, to
   * deliver the outcomes to the waiting clients.
   */
  readonly applied: (batch: AppliedBatch, entries: readonly Entry[], respond: () => void) => void;
  /**
   * Called after a snapshot from the leader has replaced the log and the store, and the in-memory state has been
   * reloaded.
   */
  readonly restored: () => void;
}

/** A placeholder that is used until the Raft loop starts. Calling it is a bug. */
export const NOT_STARTED: StateFollower = {
  applied: () => unreachable('entries are applied after the start'),
  restored: () => unreachable('snapshots are installed after the start'),
};
