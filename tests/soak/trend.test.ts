/** Goal: the soak's verdict depends on steady growth alone. */
import { expect, it } from 'vitest';
import { trendOf } from './trend.js';

it.each<[string, boolean, (n: number) => number]>([
  ['a leak below larger noise', true, (n) => n / 10 + ((n * 7) % 5) * 4],
  ['a leak in steps', true, (n) => Math.floor(n / 10)],
  ['a rise within the allowance', false, (n) => n / 40],
  ['a sawtooth', false, (n) => n % 6],
  ['a single step', false, (n) => (n > 50 ? 100 : 0)],
  ['a cache that has filled', false, (n) => Math.min(n, 40)],
  ['a spike at the end', false, (n) => (n > 85 ? 1000 : 0)],
])('%s is growth: %s', (_, isGrowing, valueAt) => {
  expect(
    trendOf(
      Array.from({ length: 90 }, (_each, n) => valueAt(n)),
      3,
    ).isGrowing,
  ).toBe(isGrowing);
});
