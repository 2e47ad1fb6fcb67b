/**
 * Goal: with `--autopilot`, a cluster returns to full strength after damage to a minority of its disks, keeps every promise meanwhile, and
 * discards nothing if a majority is damaged. Method: seeds with all other faults. `npm run sim -- --autopilot --count 5000` runs more.
 * Promise: repaired
 */
import { expect, it } from 'vitest';
import { simulate, Statistics } from './index.js';

const SEEDS = 20;

it(`keeps every promise in ${SEEDS} seeds, and repairs both stores and logs`, async () => {
  const total = new Statistics();
  for (let seed = 1; seed <= SEEDS; seed++) {
    const { violation, lines, statistics } = await simulate(seed, { autopilot: true });
    expect(violation, `seed ${seed}\n${lines.join('\n')}`).toBeUndefined();
    total.add(statistics);
  }
  expect(total.storesRepaired).toBeGreaterThan(0);
  expect(total.logsRepaired).toBeGreaterThan(0);
  expect(total.majoritiesDamaged).toBeGreaterThan(0);
}, 600_000);

it.each([
  [
    1546,
    'without pre-vote, a repaired member is elected although the other voter has missed its promotion',
  ],
  [2308, 'a snapshot whose installation was cut off does not count at a later start'],
  [4885, 'no store is handed out once the leader knows that a majority is damaged'],
])(
  'seed %i: %s',
  async (seed) => {
    const { violation } = await simulate(seed, { autopilot: true });
    expect(violation).toBeUndefined();
  },
  600_000,
);
