/**
 * Runs a few seeds of the quota simulation, and checks that it finds its planted defects. `npm run sim -- --quotas` runs more.
 * Promise: limited
 */
import { fixedThenNewSeeds, scaled } from '@kv/harness/campaign';
import { expect, it } from 'vitest';
import { sumOfQuotaCounts } from './counts.js';
import { quotaDefects } from './defects.js';
import { simulateQuotas } from './simulation.js';

const TEST_MS = scaled(300_000);

it(
  'counts what a recount finds and applies exactly the writes that fit, and every kind of fault and of refusal occurs',
  async () => {
    let total = sumOfQuotaCounts();
    for (const seed of fixedThenNewSeeds(6, 7, 3)) {
      const { violation, counts } = await simulateQuotas(seed);
      expect(violation?.message, `seed ${seed}`).toBeUndefined();
      total = sumOfQuotaCounts(total, counts);
    }
    expect(Object.entries(total).filter(([, count]) => count === 0)).toEqual([]);
  },
  TEST_MS,
);

it(
  'repeats a run exactly from its seed',
  async () => {
    expect((await simulateQuotas(3)).traceHash).toBe((await simulateQuotas(3)).traceHash);
  },
  TEST_MS,
);

it.each(quotaDefects)(
  'finds the defect $name',
  async (defect) => {
    let check: string | undefined;
    for (let seed = 1; seed <= 40 && check === undefined; seed++) {
      check = (await simulateQuotas(seed, { defect })).violation?.check;
    }
    expect(check).toBe('state-machine');
  },
  TEST_MS,
);
