/** The command line of `npm run soak`, and its report. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { need, ROOT } from '@kv/harness';
import { ALLOWANCES, SLOW_TO_SETTLE, type Measure } from './measures.js';
import { ROUND_MS, ROUNDS_MIN, soak, type Outcome, type Settings } from './soak.js';
import { trendOf } from './trend.js';

const USAGE = 'usage: npm run soak -- [--minutes N | --short] [--leak]';
const EXIT = { flat: 0, growth: 1, incomplete: 2, usage: 64 };
const RESULTS = join(ROOT, 'test-results');

function settingsOf(args: readonly string[]): Settings {
  const flag = { type: 'boolean', default: false } as const;
  const { minutes, short, leak } = parseArgs({
    args: [...args],
    options: { minutes: { type: 'string' }, short: flag, leak: flag },
  }).values;
  if (short && minutes !== undefined) throw new Error('--short excludes --minutes');
  const rounds = short ? ROUNDS_MIN : Math.floor((Number(minutes ?? 60) * 60_000) / ROUND_MS);
  if (!Number.isInteger(rounds) || rounds < ROUNDS_MIN)
    throw new Error(`--minutes takes a number of at least ${(ROUNDS_MIN * ROUND_MS) / 60_000}`);
  if (need.linux() !== undefined) throw new Error('the soak needs Linux');
  return { rounds, isShort: short, hasLeak: leak };
}

const row = (...cells: readonly string[]): string =>
  cells
    .map((cell, at) => (at < 2 ? cell.padEnd(13) : cell.padStart(10)))
    .join('')
    .trimEnd();

/** Prints the trends of the second half, and returns those that grow. */
function report({ rounds }: Outcome, { isShort }: Settings): readonly string[] {
  const half = rounds.slice(Math.floor(rounds.length / 2));
  const hours = ((half.at(-1)?.atMs ?? 0) - (half[0]?.atMs ?? 0)) / 3_600_000;
  const growing: string[] = [];
  console.log(`\nThe last ${half.length} of ${rounds.length} rounds. Sizes are in MiB.`);
  console.log(row('measure', 'process', 'first', 'last', 'per hour', 'rise', 'allowed'));
  for (const [measure, allowance] of Object.entries(ALLOWANCES)) {
    if (isShort && SLOW_TO_SETTLE.includes(measure)) continue;
    for (const name of Object.keys(half[0]?.samples ?? {})) {
      const values = half.flatMap(({ samples }) => samples[name]?.[measure as Measure] ?? []);
      if (values.length < 2) continue;
      const { rise, isGrowing } = trendOf(values, allowance);
      const figures = [values[0], values.at(-1), rise / hours, rise, allowance].map((each = 0) =>
        each.toFixed(1),
      );
      console.log(row(measure, name, ...figures, isGrowing ? 'GROWS' : ''));
      if (isGrowing) growing.push(`${measure} of ${name}`);
    }
  }
  return growing;
}

export async function main(args: readonly string[]): Promise<number> {
  let settings: Settings;
  try {
    settings = settingsOf(args);
  } catch (error) {
    console.error(`${String(error)}\n${USAGE}`);
    return EXIT.usage;
  }
  const outcome = await soak(settings, console.log);
  mkdirSync(RESULTS, { recursive: true });
  writeFileSync(
    join(RESULTS, settings.isShort ? 'soak-short.json' : 'soak.json'),
    JSON.stringify(outcome),
  );
  const growing = report(outcome, settings);
  console.log(`\nGrowth: ${growing.join(', ') || 'none'}`);
  for (const problem of outcome.problems) console.log(`Incomplete: ${problem}`);
  if (outcome.problems.length > 0) return EXIT.incomplete;
  return growing.length > 0 ? EXIT.growth : EXIT.flat;
}
