/** Decides how much history a follower keeps, and whether it has room for more. The source's compactions play no part in that. */
import { errorOf, humanBytes, SteadyClock } from '@kv/base';
import { MvccError } from '@kv/mvcc';
import { RequestField } from '../requests/request-field.js';
import { encodeCompact } from '../requests/state-codec.js';
import { propose, type FollowerParts } from './parts.js';
import { FollowError } from './ports.js';

/** Without `--follow-history-bytes`, history is given up above this part of the quota. */
const QUOTA_PART = 0.7;
/** History is also given up above this part of the memory use at which a member refuses data. */
const MEMORY_PART = 0.9;
/** A compaction for space removes this part of the revisions. */
const REMOVED_PART = 0.25;
/** Freed memory shows only after a garbage collection, so compactions for memory are this many checks apart. */
const MEMORY_CHECKS = 3;
/** A compaction examines every record below its revision, so old history is removed in this many steps per retention period. */
const STEPS_PER_PERIOD = 24;

export class Retention {
  /** Why the follower must not apply more, or undefined if it has room. */
  shortage: FollowError | undefined;
  readonly #parts: FollowerParts;
  readonly #clock: SteadyClock;
  #timeDueMs = 0;
  #memoryDueMs = 0;

  constructor(parts: FollowerParts) {
    this.#parts = parts;
    this.#clock = new SteadyClock(parts.clock);
  }

  /** `currentMs` is the last time at which the follower was current. History ages only up to it, so an outage of the source removes none. */
  async check(currentMs: number): Promise<void> {
    const { context, logger } = this.#parts;
    const { store } = context.state;
    const { inUseBytes } = store.size();
    this.shortage = await this.#findShortage(inUseBytes);
    if (store.finishedCompactRevision < store.compactRevision) return;
    const forSpace = this.#revisionForSpace(inUseBytes);
    // The events of the newest revision must stay, because a new watch is compared with them.
    const revision = Math.min(
      Math.max(forSpace, this.#revisionForAge(currentMs)),
      store.revision - 1,
    );
    if (revision <= Math.max(1, store.compactRevision)) return;
    const reason = forSpace >= revision ? 'space' : 'age';
    logger.log('info', 'the follower compacts its history', { revision, reason });
    await propose(this.#parts, RequestField.compact, encodeCompact(revision));
  }

  #revisionForSpace(inUseBytes: number): number {
    const { context, settings, clock } = this.#parts;
    const { quota, state } = context;
    const bytesMax = Math.min(settings.historyBytes || Infinity, QUOTA_PART * quota.limitBytes);
    if (inUseBytes <= bytesMax) {
      if (quota.memoryPart <= MEMORY_PART || clock.monotonicMs() < this.#memoryDueMs) return 0;
      this.#memoryDueMs = clock.monotonicMs() + MEMORY_CHECKS * settings.checkIntervalMs;
    }
    const oldest = Math.max(1, state.store.compactRevision);
    return oldest + Math.ceil(REMOVED_PART * (state.store.revision - oldest));
  }

  #revisionForAge(currentMs: number): number {
    const { context, settings, clock } = this.#parts;
    const { shownMs, steadyMs } = this.#clock.read();
    if (settings.historyMs === 0 || clock.monotonicMs() < this.#timeDueMs) return 0;
    this.#timeDueMs = clock.monotonicMs() + settings.historyMs / STEPS_PER_PERIOD;
    // A clock that has just jumped forward must not make all history look old.
    const nowMs = Math.min(shownMs, steadyMs, currentMs);
    return (
      context.state.store.revisionTimes.revisionAt(Math.floor(nowMs - settings.historyMs)) ?? 0
    );
  }

  async #findShortage(inUseBytes: number): Promise<FollowError | undefined> {
    const { quota, state } = this.#parts.context;
    const full = (text: string, hint: string): FollowError =>
      new FollowError('misconfigured', text, { hint });
    if (inUseBytes >= quota.limitBytes) {
      const text = `the store has reached its quota of ${humanBytes(quota.limitBytes)}`;
      return full(text, 'start the follower with a larger --quota-backend-bytes');
    }
    if (quota.fullMemory !== undefined) {
      return full('the follower has reached its memory limit', 'give it more memory');
    }
    try {
      // The store adds a reserve of its own, for the writes that are under way.
      await state.store.assertRoom(0);
      return undefined;
    } catch (error) {
      if (!(error instanceof MvccError) || error.code !== 'disk-full') throw errorOf(error);
      const hint = 'free some space on that disk. The follower then continues by itself';
      return full('the disk of the data directory is full', hint);
    }
  }
}
