/** The times at which a schedule adds a job, which are called ticks. All times are in milliseconds since 1970. */

/** A timetable as it is stored. A cron expression is read in the time zone, and an interval counts from 1970. */
export type TimetableSpec =
  | { readonly cron: string; readonly timeZone: string }
  | { readonly everySeconds: number };

export interface Timetable {
  readonly spec: TimetableSpec;
  /** The first tick after `afterMs`, or Infinity if there is none. */
  next(afterMs: number): number;
  /** How far the time zone is ahead of UTC at that time. An interval has no time zone. */
  offsetMs?(atMs: number): number;
}

/** Rejects with `TypeError` for an invalid expression or time zone. */
export async function timetableOf(spec: TimetableSpec): Promise<Timetable> {
  if ('everySeconds' in spec) {
    const everyMs = spec.everySeconds * 1_000;
    return { spec, next: (afterMs) => (Math.floor(afterMs / everyMs) + 1) * everyMs };
  }
  const { cron, timeZone } = spec;
  const offsetMs = offsetsOf(timeZone);
  // The calendar is loaded here, so that programs without a cron expression do not pay for it.
  const { Cron } = await import('croner');
  try {
    // croner would take this for the date of a single run.
    if (cron.includes(':')) throw new TypeError('it has a colon');
    // As in crontab(5), a list or a range of times is as fixed as a single one when the clocks change.
    const calendar = new Cron(cron, { timezone: timeZone, fixedTimeRule: 'no-wildcard' });
    return {
      spec,
      offsetMs,
      next: (afterMs) => calendar.nextRun(new Date(afterMs))?.getTime() ?? Infinity,
    };
  } catch (cause) {
    const why =
      cause instanceof Error ? cause.message.replace(/^CronPattern: /, '') : String(cause);
    throw new TypeError(`cron must be an expression such as '30 3 * * *', is "${cron}": ${why}`, {
      cause,
    });
  }
}

function offsetsOf(timeZone: string): (atMs: number) => number {
  try {
    const format = new Intl.DateTimeFormat('en', { timeZone, timeZoneName: 'longOffset' });
    return (atMs) => {
      const [, sign, hours = 0, minutes = 0] =
        /GMT([+-])(\d+):(\d+)/.exec(format.format(atMs)) ?? [];
      return (sign === '-' ? -60_000 : 60_000) * (60 * Number(hours) + Number(minutes));
    };
  } catch (cause) {
    throw new TypeError(`timeZone must be a name such as 'Europe/Berlin', is "${timeZone}"`, {
      cause,
    });
  }
}

/** The last `count` ticks after `afterMs` and up to `untilMs`, in order. The work does not grow with the number of earlier ticks. */
export function lastTicks(
  timetable: Timetable,
  afterMs: number,
  untilMs: number,
  count: number,
): readonly number[] {
  const firstTicks = (fromMs: number): number[] => {
    const ticks: number[] = [];
    for (
      let tick = timetable.next(fromMs);
      tick <= untilMs && ticks.length <= count;
      tick = timetable.next(tick)
    )
      ticks.push(tick);
    return ticks;
  };
  let ticks = firstTicks(afterMs);
  // Bisect for a time after which exactly `count` ticks remain: more follow `low`, and fewer follow `high`.
  for (let [low, high] = [afterMs, untilMs], isDone = ticks.length <= count; !isDone;) {
    const middle = Math.floor((low + high) / 2);
    ticks = firstTicks(middle);
    isDone = ticks.length === count || high - low <= 1;
    if (ticks.length > count) low = middle;
    else high = middle;
  }
  return ticks;
}
