/**
 * Runs a few seeds of the retry simulation, and checks that it finds its planted defects. `npm run sim -- --retries` runs more.
 * Promise: honest
 */
import { fixedThenNewSeeds, scaled } from '@kv/harness/campaign';
import { expect, it } from 'vitest';
import { sumOfCounts } from './counts.js';
import { retryDefects } from './defects.js';
import { simulateRetries } from './simulation.js';

const TEST_MS = scaled(300_000);

it(
  'applies no write twice, and every kind of fault and of refusal occurs',
  async () => {
    let total = sumOfCounts();
    for (const seed of fixedThenNewSeeds(10, 13, 10)) {
      const { violation, counts } = await simulateRetries(seed);
      expect(violation?.message, `seed ${seed}`).toBeUndefined();
      total = sumOfCounts(total, counts);
    }
    expect(Object.entries(total).filter(([, count]) => count === 0)).toEqual([]);
  },
  TEST_MS,
);

it(
  'repeats a run exactly from its seed',
  async () => {
    expect((await simulateRetries(3)).traceHash).toBe((await simulateRetries(3)).traceHash);
  },
  TEST_MS,
);

it.each(retryDefects)(
  'finds the defect $name',
  async (defect) => {
    let check: string | undefined;
    for (let seed = 1; seed <= 40 && check === undefined; seed++) {
      check = (await simulateRetries(seed, { defect })).violation?.check;
    }
    expect(check).toBe('exactly-once');
  },
  TEST_MS,
);
