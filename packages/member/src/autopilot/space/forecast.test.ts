/** Goal: the forecast warns early of real growth, and does not warn of the sawtooth of regular compactions. */
import { expect, it } from 'vitest';
import { Forecast, type Outlook } from './forecast.js';

const QUOTA = 1e9;
const HOUR = 3600;

/** Returns the outlooks that are logged. `partAt` is the part of the quota in use at each second. */
function warnings(
  seconds: number,
  partAt: (second: number) => number,
): (Outlook & { second: number })[] {
  const forecast = new Forecast(QUOTA);
  const logged = [];
  for (let second = 0; second <= seconds; second += 2) {
    const sample = { atMs: 1000 * second, usedBytes: QUOTA * partAt(second), revision: second };
    const outlook = forecast.observe(sample);
    if (outlook.isNews) logged.push({ ...outlook, second });
  }
  return logged;
}

it('steady growth is announced at half of the quota with the right time, and then hourly', () => {
  const logged = warnings(3.5 * HOUR, (second) => 0.45 + (0.05 * second) / HOUR);
  expect(logged.map(({ second }) => Math.round(second / HOUR))).toEqual([1, 2, 3]);
  expect((logged[0]?.fullInMs ?? 0) / 1000 / HOUR).toBeCloseTo(10, 1);
});

it('a burst after a quiet time is announced at a quarter of the quota', () => {
  const [first] = warnings(2 * HOUR + 300, (at) => 0.1 + Math.max(0, at - 2 * HOUR) / 1000);
  expect(first?.second).toBeLessThan(2 * HOUR + 155);
  expect((first?.fullInMs ?? 0) / 1000).toBeCloseTo(750, -1);
  expect(first?.since.revision).toBeGreaterThan(2 * HOUR);
});

it('a sawtooth gives no warning once its first teeth have been seen', () => {
  const logged = warnings(3 * HOUR, (second) => 0.3 + (0.1 * (second % 300)) / 300);
  expect(logged.filter(({ second }) => second > 900)).toEqual([]);
});

it('a store that does not grow is announced only when it is nearly full', () => {
  expect(warnings(600, () => 0.79)).toEqual([]);
  expect(warnings(600, () => 0.8)).toMatchObject([{ fullInMs: Infinity }]);
});
