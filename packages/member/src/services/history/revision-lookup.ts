/** Looks up the revision of a time and the time of a revision. Both leave out the times that a wrong clock has put in doubt. */
import type { MvccStore } from '@kv/mvcc';
import type { RevisionAnswer } from '../../ports/revision-source.js';
import {
  doubtUntil,
  hasRowAfter,
  readDoubtfulTimes,
  timeOf,
} from '../../requests/features/doubtful-times.js';

type Store = Pick<MvccStore, 'revisionTimes' | 'bucket' | 'compactRevision'>;

/** `nowMs` is the wall clock of this member. */
export function lookUpRevision(
  store: Store,
  timeMs: number,
  nowMs: number,
): Exclude<RevisionAnswer, { readonly type: 'waiting' | 'off' }> {
  const times = store.revisionTimes;
  // A time in the future has no answer yet: writes before that time would change it.
  if (timeMs > nowMs) return { type: 'future' };
  const revision = times.revisionAt(timeMs);
  if (revision === undefined) return { type: 'unknown' };
  if (revision < store.compactRevision) return { type: 'compacted' };
  // A leader whose clock has been ahead since its start cannot know that. This member sees it, because the next row
  // lies in its future.
  const isBeforeFutureRow = hasRowAfter(times, nowMs) && revision === times.revisionAt(nowMs);
  const isDoubtful = doubtUntil(readDoubtfulTimes(store.bucket('meta')), timeMs) !== undefined;
  if (isBeforeFutureRow || isDoubtful) return { type: 'unknown', isClockInDoubt: true };
  return { type: 'known', revision };
}

/** Returns a time by which the store had reached `revision`, or 0 if none is known. */
export function lookUpTime(store: Store, revision: number): number {
  const doubts = readDoubtfulTimes(store.bucket('meta'));
  let timeMs = timeOf(store.revisionTimes, revision);
  if (timeMs === 0) return 0;
  // The end of a doubtful period is the first trusted time after the row.
  for (let endMs; timeMs < Infinity && (endMs = doubtUntil(doubts, timeMs)) !== undefined;) {
    timeMs = endMs;
  }
  return timeMs < Infinity ? timeMs : 0;
}
