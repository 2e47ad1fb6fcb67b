/** Runs seeds of the cluster simulator, and prints how each ended. */
import { stdout } from 'node:process';
import { exitCodes, findDefect, simulate, Statistics, type SimulationResult } from '@kv/simulator';
import { engineStores } from './engine-stores.js';
import type { Options } from './options.js';

const MS_PER_MINUTE = 60_000;

/** Returns the exit code. */
export async function runClusters(seeds: Iterable<number>, options: Options): Promise<number> {
  const defect = options.defect && findDefect(options.defect.name);
  const total = new Statistics();
  let simulatedMs = 0;
  let count = 0;
  let failed: SimulationResult | undefined;
  for (const seed of seeds) {
    const result = await simulate(seed, {
      always: options.fault ?? new Map(),
      ...(options.engine && { openStore: engineStores(options.engine) }),
      ...(defect && { defect }),
      ...(options.autopilot && { autopilot: true }),
      ...(options.sickness && { sickness: true }),
      ...(options.verbose && { print: (line: string) => stdout.write(`${line}\n`) }),
    });
    count += 1;
    total.add(result.statistics);
    simulatedMs += result.simulatedMs;
    if (result.violation !== undefined) {
      failed ??= result;
      printFailure(result, options);
      if (options.all !== true) break;
    }
    stdout.write(`  ${result.traceHash} ${result.statistics.toString()}\n`);
  }
  const minutes = (simulatedMs / MS_PER_MINUTE).toFixed(0);
  const verdict = failed === undefined ? 'no violation' : `seed ${failed.seed} fails`;
  stdout.write(`${count} seeds, ${minutes} simulated minutes, ${verdict}: ${total.toString()}\n`);
  return failed?.violation === undefined ? 0 : exitCodes[failed.violation.kind];
}

function printFailure(
  { seed, violation, lines, traceHash }: SimulationResult,
  options: Options,
): void {
  if (options.verbose !== true) for (const line of lines) stdout.write(`${line}\n`);
  stdout.write(`seed ${seed} fails after trace ${traceHash}: ${violation?.message ?? ''}\n`);
  if (violation?.cause instanceof Error) stdout.write(`${violation.cause.stack ?? ''}\n`);
  const faults = [...(options.fault ?? [])].map(([kind, ms]) => ` --fault ${kind}=${ms}`).join('');
  const defect = options.defect === undefined ? '' : ` --defect ${options.defect.name}`;
  const engine = options.engine === undefined ? '' : ` --engine ${options.engine.join(',')}`;
  const autopilot = options.autopilot === true ? ' --autopilot' : '';
  const sickness = options.sickness === true ? ' --sickness' : '';
  stdout.write(
    `again: pnpm sim -- --seed ${seed}${autopilot}${sickness}${faults}${defect}${engine}\n`,
  );
}
