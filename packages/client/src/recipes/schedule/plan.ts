/** Decides what a replica of a schedule does next. It reads no clock and sends nothing. */
import { spanAt, split, type ScheduleState, type Span } from './state.js';
import { lastTicks, type Timetable } from './timetable.js';

/** What a replica knows besides the shared state. */
export interface Replica {
  readonly timetable: Timetable;
  /** The timetable in the state. It is the same object as `timetable` if the two are equal. */
  readonly stored: Timetable;
  /** When this replica started. Its timetable applies from then on. */
  readonly sinceMs: number;
  readonly nowMs: number;
  readonly catchUp: number;
}

/** A write of the state, which claims a tick if it has one. */
export interface Step {
  readonly state: ScheduleState;
  readonly tickMs?: number;
}

/** Returns undefined if there is nothing to do before the next tick. */
export function plan(state: ScheduleState | undefined, replica: Replica): Step | undefined {
  const { timetable, stored, sinceMs, nowMs, catchUp } = replica;
  const written = (by: Timetable, unclaimed: readonly Span[], afterMs: number): ScheduleState => {
    const nextMs = by.next(afterMs);
    return {
      ...state,
      timetable: by.spec,
      unclaimed,
      nextMs: nextMs === Infinity ? null : nextMs,
      writtenMs: nowMs,
    };
  };
  if (state === undefined) {
    const always = { afterMs: null, beforeMs: null };
    return { state: written(timetable, beginning([always], always, nowMs), nowMs) };
  }
  const span = spanAt(state.unclaimed, nowMs);
  if (span === undefined) return undefined;
  const afterMs = Math.max(
    span.afterMs ?? sinceMs,
    span.isPrior ? sinceMs : -Infinity,
    sameLocalTime(state, span, stored),
  );
  // A new timetable has missed nothing either: until this replica started, the stored one applied.
  const changeMs = stored === timetable ? afterMs : Math.max(afterMs, sinceMs);
  const due = [
    ...lastTicks(stored, afterMs, changeMs, catchUp),
    ...lastTicks(timetable, changeMs, nowMs, catchUp),
  ];
  const [tickMs] = due.slice(-catchUp);
  if (tickMs !== undefined) {
    const by = tickMs <= changeMs ? stored : timetable;
    // Skipped ticks stay unclaimed, because they may only seem missed to a clock that is ahead.
    const hasSkipped = span.isPrior === true || by.next(afterMs) < tickMs;
    const skipped = hasSkipped ? [{ ...span, beforeMs: tickMs }] : [];
    const rest = { afterMs: tickMs, beforeMs: span.beforeMs };
    return { state: written(by, split(state.unclaimed, span, ...skipped, rest), tickMs), tickMs };
  }
  if (stored === timetable) return undefined;
  const unclaimed =
    changeMs > afterMs ? beginning(state.unclaimed, span, changeMs) : state.unclaimed;
  return { state: written(timetable, unclaimed, nowMs) };
}

/**
 * Replicas whose time zone data differ put one local time at two instants. Returns the instant at which this replica has the tick that was claimed last,
 * so that it does not claim that tick again. An expression such as `0 * * * *` has the same instants on both, and needs no correction.
 */
function sameLocalTime({ last }: ScheduleState, span: Span, timetable: Timetable): number {
  const { spec } = timetable;
  if (last?.offsetMs === undefined || last.tickMs !== span.afterMs || !('cron' in spec))
    return -Infinity;
  const { tickMs, offsetMs } = last;
  const hasWildcard = /[*/]|@hourly/.test(
    spec.cron.trim().split(/\s+/).slice(-5, -3).join() || spec.cron,
  );
  if (hasWildcard && timetable.next(tickMs - 1) === tickMs) return -Infinity;
  return tickMs + offsetMs - (timetable.offsetMs?.(tickMs) ?? offsetMs);
}

/** Lets a timetable begin within a span. The earlier part is kept, in case the clock that says `atMs` is ahead. */
function beginning(spans: readonly Span[], span: Span, atMs: number): readonly Span[] {
  const prior: Span = { afterMs: span.afterMs, beforeMs: atMs + 1, isPrior: true };
  return split(spans, span, prior, { afterMs: atMs, beforeMs: span.beforeMs });
}
