/** Goal: the ticks of a timetable are those that the manual states. Method: the days on which clocks change, and a plain walk as the model. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { plan } from './plan.js';
import { lastTicks, timetableOf, type Timetable } from './timetable.js';

function walk(timetable: Timetable, afterMs: number, untilMs: number): number[] {
  const ticks = [];
  for (let tick = timetable.next(afterMs); tick <= untilMs; tick = timetable.next(tick))
    ticks.push(tick);
  return ticks;
}

test.each([
  ['a time that does not exist runs at the change', '30 2 * * *', '2026-03-28T22:00Z', ['01:00']],
  ['so does one in a list', '30 2,14 * * *', '2026-03-28T22:00Z', ['01:00']],
  ['a listed time that occurs twice runs once', '30 2,14 * * *', '2026-10-24T22:00Z', ['00:30']],
  ['a time that occurs twice runs the first time', '30 2 * * *', '2026-10-24T22:00Z', ['00:30']],
  [
    'an hourly job runs in each real hour of a short day',
    '0 * * * *',
    '2026-03-28T22:00Z',
    ['23:00', '00:00', '01:00', '02:00'],
  ],
  [
    'an hourly job runs in each real hour of a long day',
    '0 * * * *',
    '2026-10-24T22:00Z',
    ['23:00', '00:00', '01:00', '02:00'],
  ],
])('in Berlin, %s', async (_name, cron, from, timesInUtc) => {
  const timetable = await timetableOf({ cron, timeZone: 'Europe/Berlin' });
  const ticks = walk(timetable, Date.parse(from), Date.parse(from) + 4 * 3_600_000);
  expect(ticks.map((tick) => new Date(tick).toISOString().slice(11, 16))).toEqual(timesInUtc);
});

test.each([
  ['30 2 * * *', '2026-01-02T01:30Z'],
  ['30 2,3 * * *', '2026-01-01T02:30Z'],
  ['30 */2 * * *', '2026-01-01T03:30Z'],
  ['30 * * * *', '2026-01-01T01:30Z'],
])(
  '`%s` has no second job for a tick that a replica with other time zone data has claimed',
  async (cron, next) => {
    const timetable = await timetableOf({ cron, timeZone: 'Europe/Berlin' });
    // By the data of the other replica, Berlin has summer time all year, and it was 02:30.
    const tickMs = Date.parse('2026-01-01T00:30Z');
    const last = { tickMs, offsetMs: 7_200_000, id: '', priority: 0 };
    const unclaimed = [{ afterMs: tickMs, beforeMs: null }];
    const state = { timetable: timetable.spec, unclaimed, nextMs: null, writtenMs: tickMs, last };
    const replica = {
      timetable,
      stored: timetable,
      sinceMs: 0,
      nowMs: tickMs + 172_800_000,
      catchUp: 100,
    };
    expect(plan(state, replica)?.tickMs).toBe(Date.parse(next));
  },
);

test('the last ticks are those of a walk through all of them, also when the clocks change', async () => {
  const change = fc.constantFrom(
    ['Europe/Berlin', '2026-03-29T01:00Z'],
    ['Europe/Berlin', '2026-10-25T01:00Z'],
    ['America/Santiago', '2026-09-06T04:00Z'],
    ['Australia/Lord_Howe', '2026-04-04T15:00Z'],
  );
  const cron = fc.constantFrom(
    '*/20 * * * *',
    '30 2 * * *',
    '15,45 0-3 * * *',
    '@daily',
    '@hourly',
  );
  const offsetMs = fc.integer({ min: 0, max: 6 * 3_600_000 });
  const count = fc.integer({ min: 1, max: 4 });
  await fc.assert(
    fc.property(
      change,
      cron,
      offsetMs,
      offsetMs,
      count,
      async ([timeZone, at], cron, beforeMs, afterMs, count) => {
        const timetable = await timetableOf({ cron, timeZone });
        const [fromMs, untilMs] = [Date.parse(at) - beforeMs, Date.parse(at) + afterMs];
        expect(lastTicks(timetable, fromMs, untilMs, count)).toEqual(
          walk(timetable, fromMs, untilMs).slice(-count),
        );
      },
    ),
  );
});

test('finding the last of a billion ticks takes few steps', async () => {
  const timetable = await timetableOf({ everySeconds: 1 });
  let steps = 0;
  const counted = {
    ...timetable,
    next: (afterMs: number): number => (steps++, timetable.next(afterMs)),
  };
  expect(lastTicks(counted, 0, 1e12 + 500, 1)).toEqual([1e12]);
  expect(steps).toBeLessThan(200);
});
