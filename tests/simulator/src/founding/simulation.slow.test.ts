/**
 * Runs a few seeds of the founding simulation, and checks that it fails with the defaults of etcd. `npm run sim -- --founding` runs more.
 * Promise: founded
 */
import { fixedThenNewSeeds, scaled } from '@kv/harness/campaign';
import { expect, it } from 'vitest';
import { foundingDefects } from './defects.js';
import { simulateFounding } from './simulation.js';

const TEST_MS = scaled(300_000);

it(
  'loses no write with default flags, and every kind of accident occurs',
  async () => {
    const missing = new Map<string, boolean>();
    for (const seed of fixedThenNewSeeds(8, 10)) {
      const { violation, counts } = await simulateFounding(seed);
      expect(violation?.message, `seed ${seed}`).toBeUndefined();
      for (const [name, count] of Object.entries(counts)) {
        missing.set(name, count === 0 && missing.get(name) !== false);
      }
    }
    expect([...missing].filter(([, isMissing]) => isMissing)).toEqual([]);
  },
  TEST_MS,
);

it.each(foundingDefects)(
  'finds the defect $name',
  async (defect) => {
    let check: string | undefined;
    for (let seed = 1; seed <= 40 && check !== defect.caughtBy; seed++) {
      check = (await simulateFounding(seed, { defect })).violation?.check;
    }
    expect(check).toBe(defect.caughtBy);
  },
  TEST_MS,
);
