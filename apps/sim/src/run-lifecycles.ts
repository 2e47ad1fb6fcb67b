/** Runs seeds of the lifecycle simulation, and prints how each ended and how often each operation occurred. */
import { lifecycleDefects } from './lifecycle/defects.js';
import { simulateLifecycle } from './lifecycle/simulate.js';
import { OperationCounts } from './lifecycle/statistics.js';
import type { Options } from './options.js';
import { print, runSeeds, type Simulation } from './run-seeds.js';

/** Returns the exit code. */
export function runLifecycles(seeds: Iterable<number>, options: Options): Promise<number> {
  const defect = lifecycleDefects.find((each) => each === options.defect);
  const total = new OperationCounts();
  const run: Simulation['run'] = async (seed) => {
    const result = await simulateLifecycle(seed, {
      ...(defect && { defect }),
      ...(options.verbose && { print }),
    });
    total.add(result.counts);
    return result;
  };
  const totals = (): string => total.toString();
  return runSeeds({ flag: '--lifecycle', run, totals }, seeds, options);
}
