/**
 * Goal: with `--autopilot`, a cluster returns to full strength after damage to a minority of its disks, keeps every promise meanwhile, and
 * discards nothing if a majority is damaged. Method: seeds with all other faults and the careless operator.
 * `npm run sim -- --autopilot --count 1000` runs more.
 * Promise: repaired
 */
import { expect, it } from 'vitest';
import { simulate, Statistics } from './index.js';
import { mistakes, operatorActions } from './operator/actions.js';

const SEEDS = 20;

it(`keeps every promise in ${SEEDS} seeds, and repairs both stores and logs beside the operator`, async () => {
  const total = new Statistics();
  for (let seed = 1; seed <= SEEDS; seed++) {
    const { violation, lines, statistics } = await simulate(seed, { autopilot: true });
    expect(violation, `seed ${seed}\n${lines.join('\n')}`).toBeUndefined();
    total.add(statistics);
  }
  expect(total.storesRepaired).toBeGreaterThan(0);
  expect(total.logsRepaired).toBeGreaterThan(0);
  expect(total.majoritiesDamaged).toBeGreaterThan(0);
  expect(total.actions.size).toBeGreaterThan(operatorActions.length / 2);
}, 600_000);

it('keeps every promise while the operator does each of its actions', async () => {
  const total = new Statistics();
  const missing = (): readonly string[] =>
    operatorActions.filter((each) => !total.actions.has(each));
  for (let seed = 1; seed <= 60 && missing().length > 0; seed++) {
    // Few clients and no other faults keep these seeds short, and leave the minority that may fail to the operator.
    const overrides = {
      machines: 3,
      clients: 1,
      watchers: 1,
      lockers: 0,
      thinkMs: 500,
      faultEveryMs: new Map(),
      damagesMajority: false,
      operator: { mistakes, everyMs: 700, foundsAlone: seed % 3 === 0, hasBackup: seed % 4 === 0 },
    };
    const { violation, lines, statistics } = await simulate(seed, { autopilot: true, overrides });
    expect(violation, `seed ${seed}\n${lines.join('\n')}`).toBeUndefined();
    total.add(statistics);
  }
  expect(missing()).toEqual([]);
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
    const { violation } = await simulate(seed, {
      autopilot: true,
      overrides: { operator: undefined },
    });
    expect(violation).toBeUndefined();
  },
  600_000,
);
