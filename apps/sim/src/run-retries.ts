/** Runs seeds of the retry simulation, and prints how each ended and how often each event occurred. */
import { retryDefects, simulateRetries, sumOfCounts } from '@kv/simulator';
import type { Options } from './options.js';
import { print, runSeeds, type Simulation } from './run-seeds.js';

/** Returns the exit code. */
export function runRetries(seeds: Iterable<number>, options: Options): Promise<number> {
  const defect = retryDefects.find((each) => each === options.defect);
  let total = sumOfCounts();
  const run: Simulation['run'] = async (seed) => {
    const result = await simulateRetries(seed, {
      ...(defect && { defect }),
      ...(options.verbose && { print }),
    });
    total = sumOfCounts(total, result.counts);
    return result;
  };
  const totals = (): string =>
    Object.entries(total)
      .map(([name, sum]) => `${name}=${sum}`)
      .join(' ');
  return runSeeds({ flag: '--retries', run, totals }, seeds, options);
}
