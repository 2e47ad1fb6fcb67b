/** Runs seeds of one simulator in this process. It prints how each seed ended, and a summary. */
import { exitCodes } from '../index.js';
import { commandFor, MODES, type Options } from './options.js';
import { print, runSeed, stackOf, sumOf, type Counts } from './simulators.js';

/** Returns the exit code. */
export async function runSeeds(seeds: Iterable<number>, options: Options): Promise<number> {
  const failed: number[] = [];
  let total: Counts = {};
  let count = 0;
  let code = 0;
  for (const seed of seeds) {
    // The seed is printed before it runs, so that one that hangs is known.
    print(`seed ${seed}`);
    const result = await runSeed(seed, options);
    const { violation, lines, traceHash, counts } = result;
    count += 1;
    total = sumOf(total, counts);
    if (violation === undefined) {
      if (traceHash !== undefined) print(`  ${traceHash}`);
      continue;
    }
    failed.push(seed);
    code ||= exitCodes[violation.kind];
    if (options.verbose !== true) lines.forEach(print);
    const after = traceHash === undefined ? '' : ` after trace ${traceHash}`;
    print(`seed ${seed} fails${after}: ${violation.message}`);
    stackOf(result).forEach(print);
    print(`again: ${commandFor(argumentsOf(options), seed)}`);
    if (options.all !== true) break;
  }
  const totals = Object.entries(total).map(([name, sum]) => `${name} ${sum}`);
  print(totals.join(', '));
  const verdict = failed.length === 0 ? 'no violation' : `violations in ${failed.join(', ')}`;
  print(`${count} seeds, ${verdict}`);
  return code;
}

/** The arguments that decide, together with the seed, what happens in a run. */
function argumentsOf(options: Options): readonly string[] {
  const { defect, profile, fault = [], engine } = options;
  return [
    ...MODES.filter((mode) => options[mode]).map((mode) => `--${mode}`),
    ...[...fault].map(([kind, everyMs]) => `--fault=${kind}=${everyMs}`),
    ...(engine ? [`--engine=${engine.join(',')}`] : []),
    ...(profile ? [`--profile=${profile.name}`] : []),
    ...(defect ? [`--defect=${defect.name}`] : []),
  ];
}
