/**
 * The periods for which the table of revision times cannot be trusted, because a leader's clock jumped or contradicted
 * the table. A lookup refuses these times. Nothing is ever removed from the table for it: when a clock shows a time
 * before the newest row, it is unknown whether that clock or the row is wrong.
 *
 * The periods follow from the log entries alone, so all members have the same. They are one row of the bucket `meta`.
 * Older releases ignore that row and the additional fields of a mark, and record the same table as this one.
 */
import { bufferOver, CLOCK_SETTLE_MS, CLOCK_TOLERANCE_MS, utf8 } from '@kv/base';
import type { BucketReader, BucketWriter } from '@kv/mvcc';
import { doubtfulTimesKey } from '@kv/mvcc/internal';
import type { RevisionTimes } from '@kv/mvcc';
import { partitionPoint } from '@kv/wire';

/** Beyond this number, the two oldest periods are merged. */
const PERIODS_MAX = 64;
/** A time in the year 2527. */
const TIME_MS_MAX = 2 ** 44;

/** What a leader reports about its clock. All times are whole milliseconds since the Unix epoch. */
export interface RevisionMark {
  /** The time to record for the current revision. */
  readonly timeMs: number;
  /** Present while the leader does not trust its clock: what that clock shows, and the first time that is in doubt. */
  readonly jump?: { readonly shownMs: number; readonly sinceMs: number };
}

/** The times from `fromMs` on, up to but not including `toMs`. */
type Period = readonly [fromMs: number, toMs: number];

/** A period that lasts until a trusted clock has reached the newest row of the table. */
interface OpenPeriod {
  readonly fromMs: number;
  /**
   * Present while a clock is far behind the table, but not yet for long: it first showed `sinceMs`, and contradicts the
   * rows from `fromMs` on. If it is corrected soon, as after a boot without a battery, those rows count again.
   */
  readonly behind?: { readonly sinceMs: number; readonly fromMs: number };
}

export interface DoubtfulTimes {
  readonly periods: readonly Period[];
  readonly open?: OpenPeriod;
}

const NONE: DoubtfulTimes = { periods: [] };

export function readDoubtfulTimes(meta: BucketReader): DoubtfulTimes {
  const row = meta.get(doubtfulTimesKey);
  return row === undefined ? NONE : (JSON.parse(bufferOver(row).toString()) as DoubtfulTimes);
}

export function writeDoubtfulTimes(meta: BucketWriter, doubts: DoubtfulTimes): void {
  meta.put(doubtfulTimesKey, utf8(JSON.stringify(doubts)));
}

/** Returns when the doubt about `timeMs` ends, which is Infinity if it still lasts, or undefined if there is none. */
export function doubtUntil({ periods, open }: DoubtfulTimes, timeMs: number): number | undefined {
  if (open !== undefined && timeMs >= Math.min(open.fromMs, open.behind?.fromMs ?? Infinity)) {
    return Infinity;
  }
  return periods.findLast(([fromMs, toMs]) => fromMs <= timeMs && timeMs < toMs)?.[1];
}

/**
 * Returns the doubtful times after a mark that is applied at `revision`, or undefined if they do not change. `times` is
 * the table before that mark.
 */
export function doubtsAfter(
  doubts: DoubtfulTimes,
  { timeMs, jump }: RevisionMark,
  revision: number,
  times: RevisionTimes,
): DoubtfulTimes | undefined {
  const { periods, open } = doubts;
  const shownMs = jump?.shownMs ?? timeMs;
  const isBehind = hasRowAfter(times, shownMs);
  if (!isBehind && jump === undefined && open === undefined) return undefined;
  const newest = times.revisionAt(Infinity) ?? 0;
  const newestMs = timeOf(times, newest);
  if (!isBehind && jump === undefined && open !== undefined) {
    const period: Period = [open.fromMs, Math.max(timeMs, newestMs + 1)];
    return { periods: period[0] < period[1] ? including(periods, period) : periods };
  }
  // The table raises an earlier time to that of its newest row, so this is the row that the mark writes.
  const rowMs = revision > newest || jump === undefined ? Math.max(timeMs, newestMs) : Infinity;
  let next: OpenPeriod = {
    fromMs: Math.min(open?.fromMs ?? Infinity, jump?.sinceMs ?? rowMs, rowMs),
  };
  if (isBehind) next = contradicted(next, open?.behind, shownMs, newestMs, times);
  return JSON.stringify(next) === JSON.stringify(open) ? undefined : { periods, open: next };
}

/** Extends an open period for a clock that shows a time before the newest row. */
function contradicted(
  open: OpenPeriod,
  before: OpenPeriod['behind'],
  shownMs: number,
  newestMs: number,
  times: RevisionTimes,
): OpenPeriod {
  // If this clock is right, the later rows were dated too late, and their writes may directly follow the row before them.
  const rowMs = timeOf(times, times.revisionAt(shownMs) ?? 0);
  const fromMs = Math.min(rowMs, before?.fromMs ?? Infinity);
  if (open.fromMs <= fromMs) return open;
  const sinceMs = Math.min(shownMs, before?.sinceMs ?? Infinity);
  // A clock that is only a little behind reaches the newest row by itself, which would look like a correction.
  const isLasting = shownMs - sinceMs >= CLOCK_SETTLE_MS || newestMs - shownMs <= CLOCK_SETTLE_MS;
  return isLasting ? { fromMs } : { ...open, behind: { sinceMs, fromMs } };
}

/** Returns the doubtful times with one more period. A period that continues the last one is merged into it. */
export function withPeriod(doubts: DoubtfulTimes, [fromMs, toMs]: Period): DoubtfulTimes {
  const { periods } = doubts;
  const last = periods.at(-1);
  if (last === undefined || fromMs > last[1] || fromMs < last[0]) {
    return { ...doubts, periods: including(periods, [fromMs, toMs]) };
  }
  return { ...doubts, periods: periods.with(-1, [last[0], Math.max(last[1], toMs)]) };
}

function including(periods: readonly Period[], period: Period): readonly Period[] {
  const all = [...periods, period].sort((a, b) => a[0] - b[0]);
  const [first, second, ...rest] = all;
  if (all.length <= PERIODS_MAX || first === undefined || second === undefined) return all;
  return [[first[0], Math.max(first[1], second[1])], ...rest];
}

/** Returns whether the table has a row that a clock showing `timeMs` would place in the future. */
export const hasRowAfter = (times: RevisionTimes, timeMs: number): boolean =>
  times.revisionAt(timeMs + CLOCK_TOLERANCE_MS) !== times.revisionAt(Infinity);

/**
 * Returns the first recorded time at which the store had reached `revision`, or 0 if there is none yet. The table is ordered by time,
 * and revisions rise with time, so a binary search over times finds it.
 */
export function timeOf(times: RevisionTimes, revision: number): number {
  const isReached = (timeMs: number): boolean => (times.revisionAt(timeMs) ?? 0) >= revision;
  if (!isReached(TIME_MS_MAX)) return 0;
  return partitionPoint(TIME_MS_MAX, (timeMs) => !isReached(timeMs));
}
