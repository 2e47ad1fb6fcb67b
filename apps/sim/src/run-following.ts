/** Runs seeds of the following simulation, and prints how each ended and how often each event occurred. */
import { followingDefects, simulateFollowing, sumOfFollowingCounts } from '@kv/simulator';
import type { Options } from './options.js';
import { print, runSeeds, type Simulation } from './run-seeds.js';

/** Returns the exit code. */
export function runFollowing(seeds: Iterable<number>, options: Options): Promise<number> {
  const defect = followingDefects.find((each) => each === options.defect);
  let total = sumOfFollowingCounts();
  const run: Simulation['run'] = async (seed) => {
    const result = await simulateFollowing(seed, {
      ...(defect && { defect }),
      ...(options.verbose && { print }),
    });
    total = sumOfFollowingCounts(total, result.counts);
    return result;
  };
  const totals = (): string =>
    Object.entries(total)
      .map(([name, sum]) => `${name}=${sum}`)
      .join(' ');
  return runSeeds({ flag: '--following', run, totals }, seeds, options);
}
