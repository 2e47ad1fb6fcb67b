/**
 * Goal: with `--autopilot`, a cluster returns to full strength after damage to a minority of its disks, keeps every promise meanwhile, and
 * discards nothing if a majority is damaged. Method: seeds with all other faults and the careless operator.
 * `npm run sim -- --autopilot --count 1000` runs more.
 * Promise: repaired
 */
import { fixedThenNewSeeds, scaled } from '@kv/harness/campaign';
import { expect, it } from 'vitest';
import { simulate, Statistics } from './index.js';
import { operatorActions, type Mistake, type OperatorAction } from './operator/actions.js';

const SEEDS = 20;

it(
  'keeps every promise, and repairs both stores and logs beside the operator',
  async () => {
    const total = new Statistics();
    for (const seed of fixedThenNewSeeds(12, SEEDS)) {
      const { violation, lines, statistics } = await simulate(seed, { autopilot: true });
      expect(violation, `seed ${seed}\n${lines.join('\n')}`).toBeUndefined();
      total.add(statistics);
    }
    expect(total.storesRepaired).toBeGreaterThan(0);
    expect(total.logsRepaired).toBeGreaterThan(0);
    expect(total.majoritiesDamaged).toBeGreaterThan(0);
    expect(total.actions.size).toBeGreaterThan(operatorActions.length / 2);
  },
  scaled(600_000),
);

it.each<[OperatorAction, readonly Mistake[]]>([
  ['wipeLoneFounder', ['wipe']],
  ['wipeStrictFounder', ['wipe']],
  ['followAdvice', ['wipe', 'remove']],
  ['mountLate', ['mountLate']],
  ['deleteDirectory', ['deleteDirectory']],
  ['startStranger', ['stranger']],
])(
  'keeps every promise when the operator does %s',
  async (action, mistakes) => {
    // Without other faults, the minority that may fail is left to the operator.
    const overrides = {
      machines: 3,
      clients: 1,
      thinkMs: 500,
      safetyMs: action === 'wipeLoneFounder' ? 40_000 : 10_000,
      faultEveryMs: new Map(),
      damagesMajority: false,
      config: {
        autopilot: true,
        strictFounding: action === 'wipeStrictFounder',
        strictReconfigCheck: false,
      },
      operator: {
        mistakes,
        // A lone founder's cluster needs time to grow first.
        everyMs: action === 'wipeLoneFounder' ? 8000 : 700,
        foundsAlone: action === 'wipeLoneFounder',
        hasBackup: false,
      },
    };
    for (let seed = 1; seed <= SEEDS; seed++) {
      const { violation, lines, statistics } = await simulate(seed, { overrides });
      expect(violation, `seed ${seed}\n${lines.join('\n')}`).toBeUndefined();
      if (statistics.actions.has(action)) return;
    }
    expect.fail(`${action} did not occur in ${SEEDS} seeds`);
  },
  600_000,
);

it(
  'completes a founding with an initial state, although the founders lose power',
  async () => {
    const overrides = {
      machines: 3,
      clients: 1,
      thinkMs: 500,
      safetyMs: 3000,
      faultEveryMs: new Map(),
      damagesMajority: false,
      hasInitialState: true,
      config: { autopilot: true, strictFounding: true },
      operator: {
        mistakes: ['recreateAll'] as const,
        everyMs: 700,
        foundsAlone: false,
        hasBackup: true,
      },
    };
    const total = new Statistics();
    for (const seed of fixedThenNewSeeds(3, 4)) {
      const { violation, lines, statistics } = await simulate(seed, { overrides });
      expect(violation, `seed ${seed}\n${lines.join('\n')}`).toBeUndefined();
      total.add(statistics);
    }
    expect(total.actions.has('crashStrictFounding')).toBe(true);
  },
  scaled(600_000),
);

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
