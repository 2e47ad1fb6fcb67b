/**
 * Goal: the simulator's checkers detect real bugs. Method: each planted defect must be caught within its stated number
 * of seeds, by one of the checks listed for it, and the same seed must pass without the defect. The seed that caught it
 * last is tried first, so the others run only after the simulation has changed.
 */
import { newSeeds } from '@kv/harness/campaign';
import { expect, it } from 'vitest';
import { defects, profileDefects, simulate } from './index.js';

it.each(defects)(
  '$name is caught within $seedsMax seeds',
  async (defect) => {
    const seeds = Array.from({ length: defect.seedsMax }, (_, at) => at + 1);
    for (const seed of new Set([defect.foundBySeed ?? 1, ...seeds])) {
      const { violation } = await simulate(seed, { defect });
      if (violation === undefined) continue;
      expect(defect.caughtBy, violation.message).toContain(violation.check);
      const clean = await simulate(seed, { overrides: defect.overrides });
      expect(clean.violation, `seed ${seed} without the defect`).toBeUndefined();
      return;
    }
    expect.fail(`${defect.name} was not found in ${defect.seedsMax} seeds`);
  },
  600_000,
);

it.each(profileDefects.flatMap((defect) => newSeeds(1).map((seed) => ({ ...defect, seed }))))(
  'healthy members pass seed $seed under the profile of $name',
  async ({ name, overrides, seed }) => {
    const { violation } = await simulate(seed, { overrides });
    expect(violation, `npm run sim -- --profile=${name} --seed=${seed}`).toBeUndefined();
  },
  600_000,
);
