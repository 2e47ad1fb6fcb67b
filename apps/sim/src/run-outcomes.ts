/** Runs seeds of the outcome simulation with the real client library, and prints how each ended and how often each event occurred. */
import { RawClient } from '@kv/client/raw';
import { simulateOutcomes } from '@kv/simulator';
import type { Options } from './options.js';
import { outcomeDefects } from './outcome-defects.js';
import { print, runSeeds, type Simulation } from './run-seeds.js';

/** Returns the exit code. */
export function runOutcomes(seeds: Iterable<number>, options: Options): Promise<number> {
  const defect = outcomeDefects.find((each) => each === options.defect);
  const sums = new Map<string, number>();
  const run: Simulation['run'] = async (seed) => {
    const result = await simulateOutcomes(seed, {
      openClient: (settings) => RawClient.open(settings),
      ...(defect && { defect }),
      ...(options.verbose && { print }),
    });
    for (const [name, count] of Object.entries(result.counts)) {
      sums.set(name, (sums.get(name) ?? 0) + count);
    }
    return result;
  };
  const totals = (): string => [...sums].map(([name, sum]) => `${name}=${sum}`).join(' ');
  return runSeeds({ flag: '--outcomes', run, totals }, seeds, options);
}
