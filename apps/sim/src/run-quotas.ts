/** Runs seeds of the quota simulation, and prints how each ended and how often each event occurred. */
import { quotaDefects, simulateQuotas, sumOfQuotaCounts } from '@kv/simulator';
import type { Options } from './options.js';
import { print, runSeeds, type Simulation } from './run-seeds.js';

/** Returns the exit code. */
export function runQuotas(seeds: Iterable<number>, options: Options): Promise<number> {
  const defect = quotaDefects.find((each) => each === options.defect);
  let total = sumOfQuotaCounts();
  const run: Simulation['run'] = async (seed) => {
    const result = await simulateQuotas(seed, {
      ...(defect && { defect }),
      ...(options.verbose && { print }),
    });
    total = sumOfQuotaCounts(total, result.counts);
    return result;
  };
  const totals = (): string =>
    Object.entries(total)
      .map(([name, sum]) => `${name}=${sum}`)
      .join(' ');
  return runSeeds({ flag: '--quotas', run, totals }, seeds, options);
}
