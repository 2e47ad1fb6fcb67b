/** The loop over seeds that the lifecycle, retry and outcome simulations share. It prints how each seed ended, and a summary. */
import { stdout } from 'node:process';
import { exitCodes } from '@kv/simulator';
import type { Options } from './options.js';

export const print = (line: string): void => void stdout.write(`${line}\n`);

interface SeedResult {
  readonly violation?:
    | { readonly kind: keyof typeof exitCodes; readonly message: string; readonly cause?: unknown }
    | undefined;
  /** The last lines of the trace. */
  readonly lines: readonly string[];
  readonly traceHash: string;
}

export interface Simulation {
  /** The command-line flag that selects this simulation. */
  readonly flag: string;
  readonly run: (seed: number) => Promise<SeedResult>;
  /** Describes how often each event has occurred in all seeds so far. */
  readonly totals: () => string;
}

/** Returns the exit code. */
export async function runSeeds(
  { flag, run, totals }: Simulation,
  seeds: Iterable<number>,
  options: Options,
): Promise<number> {
  const failed: number[] = [];
  let count = 0;
  let code = 0;
  for (const seed of seeds) {
    const { violation, lines, traceHash } = await run(seed);
    count += 1;
    if (violation === undefined) {
      print(`  ${traceHash}`);
      continue;
    }
    failed.push(seed);
    code ||= exitCodes[violation.kind];
    if (options.verbose !== true) lines.forEach(print);
    print(`seed ${seed} fails after trace ${traceHash}: ${violation.message}`);
    if (violation.cause instanceof Error) print(violation.cause.stack ?? '');
    const planted = options.defect === undefined ? '' : ` --defect ${options.defect.name}`;
    print(`again: npm run sim -- ${flag} --seed ${seed}${planted}`);
    if (options.all !== true) break;
  }
  print(totals());
  const verdict = failed.length === 0 ? 'no violation' : `violations in ${failed.join(', ')}`;
  print(`${count} seeds, ${verdict}`);
  return code;
}
