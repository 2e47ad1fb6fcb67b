/**
 * What the replicas of a schedule share, as JSON in the key `<queue>/schedules/<name>`.
 *
 * The obvious state would be the last tick that was claimed. But a replica whose clock is a year ahead would then stop
 * the series for a year, and moving that mark back would claim ticks twice. So the state lists the spans of time whose
 * ticks are still unclaimed. Each replica claims ticks in the span in which its own clock is, and spans only shrink.
 */
import type { TimetableSpec } from './timetable.js';

/** The times between two bounds, which are not included. Null stands for no bound. */
export interface Span {
  readonly afterMs: number | null;
  readonly beforeMs: number | null;
  /** Set if the span ends where the timetable began, so that no tick in it counts as missed. */
  readonly isPrior?: true;
}

export interface ScheduleState {
  readonly timetable: TimetableSpec;
  /** The span that was used last is at the end. */
  readonly unclaimed: readonly Span[];
  /** The next tick by the timetable and the clock of the last writer, for tools that have no calendar. */
  readonly nextMs: number | null;
  /** The clock of the last writer. */
  readonly writtenMs: number;
  /** The job that was added last. */
  readonly last?: {
    readonly tickMs: number;
    /** The offset of the time zone at that tick, by the data of the replica that added the job. */
    readonly offsetMs?: number | undefined;
    readonly id: string;
    readonly priority: number;
  };
}

const SPANS_MAX = 16;

export function spanAt(spans: readonly Span[], timeMs: number): Span | undefined {
  return spans.find(
    ({ afterMs, beforeMs }) => (afterMs ?? -Infinity) < timeMs && timeMs < (beforeMs ?? Infinity),
  );
}

/** Replaces one of the spans by parts of it. */
export function split(
  spans: readonly Span[],
  span: Span,
  ...parts: readonly Span[]
): readonly Span[] {
  const result = [
    ...spans.filter((other) => other !== span),
    ...parts.filter((part) => lengthOf(part) > 1),
  ];
  if (result.length <= SPANS_MAX) return result;
  // A correct clock is either in a span that was used lately, or in a long one that a wrong clock has jumped over.
  const older = result.slice(0, SPANS_MAX / 2);
  const shortest = older.reduce((a, b) => (lengthOf(b) < lengthOf(a) ? b : a));
  return result.filter((other) => other !== shortest);
}

function lengthOf({ afterMs, beforeMs }: Span): number {
  return (beforeMs ?? Infinity) - (afterMs ?? -Infinity);
}

/** Returns undefined for a value that no schedule has written. */
export function parseState(text: string): ScheduleState | undefined {
  try {
    const state = JSON.parse(text) as ScheduleState;
    const { timetable, unclaimed, writtenMs, last } = state;
    const isBound = (bound: unknown): boolean => bound === null || Number.isSafeInteger(bound);
    const isValid =
      ('everySeconds' in timetable
        ? timetable.everySeconds >= 1
        : typeof timetable.cron === 'string' && typeof timetable.timeZone === 'string') &&
      unclaimed.length > 0 &&
      unclaimed.every(({ afterMs, beforeMs }) => isBound(afterMs) && isBound(beforeMs)) &&
      Number.isFinite(writtenMs) &&
      (last === undefined || typeof last.id === 'string');
    return isValid ? state : undefined;
  } catch {
    return undefined;
  }
}
