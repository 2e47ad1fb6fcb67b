/**
 * `pnpm --filter @kv/bench breadth`: the CPU time of every method and command through each interface, beside etcd, at a usual size and at
 * ten times that. Exits with 1 if a row fails.
 */
import { randomInt } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { BIN } from '@kv/harness';
import { Command, InvalidArgumentError } from 'commander';
import { inOrderOf } from '../contenders.js';
import { describeMachine } from '../machine.js';
import { positive } from '../positive.js';
import { findReference } from '../reference.js';
import { figure } from '../report.js';
import { ROWS } from './all-rows.js';
import { Data } from './data.js';
import { reportOf, type Result, type SideName, type Size } from './results.js';
import { Session } from './session.js';
import { titleOf } from './stage.js';

/** Every amount of a row is then a whole number. */
const KEYS_STEP = 1000;

function keyCount(text: string): number {
  if (positive(text) % KEYS_STEP === 0) return Number(text);
  throw new InvalidArgumentError(`Not a multiple of ${KEYS_STEP}.`);
}

function pattern(text: string): RegExp {
  try {
    return new RegExp(text);
  } catch {
    throw new InvalidArgumentError('Not a regular expression.');
  }
}

const options = new Command('pnpm --filter @kv/bench breadth')
  .description('Measures the CPU time of every operation beside etcd, at two sizes.')
  .option('--only <pattern>', 'the rows whose names match this regular expression', pattern)
  .option('--list', 'prints the names of the rows, and measures nothing')
  .option('--rounds <number>', 'alternating rounds, of which the median counts', positive, 3)
  .option('--keys <number>', 'the usual size; the large one is ten times that', keyCount, 2000)
  .option('--seed <number>', 'the seed of the first round (default: a new one)', positive)
  .option('--without-etcd', 'measures only this store')
  .option('--program <file>', 'measures this bin/etcd of another build as ours')
  .option('--json <file>', 'writes every round there')
  .option('--port <number>', 'the first of 500', positive, 21_800)
  .parse()
  .opts<
    Record<'rounds' | 'keys' | 'port', number> &
      Partial<{
        only: RegExp;
        list: true;
        seed: number;
        withoutEtcd: true;
        program: string;
        json: string;
      }>
  >();

const say = (line: string): void => void process.stderr.write(`${line}\n`);
const results: Result[] = ROWS.filter((row) => options.only?.test(titleOf(row)) ?? true).map(
  (row) => ({ row, costs: { ours: { usual: [], large: [] }, etcd: { usual: [], large: [] } } }),
);
if (results.length === 0) {
  say('--only matches no row. --list prints their names.');
  process.exit(2);
}
if (options.list) {
  process.stdout.write(results.map(({ row }) => `${titleOf(row)}\n`).join(''));
  process.exit(0);
}
// The harness kills its processes on exit, which a signal's default action would skip.
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => process.exit(130));

const sides: SideName[] = options.withoutEtcd ? ['ours'] : ['ours', 'etcd'];
const programs = {
  ours: resolve(options.program ?? join(BIN, 'etcd')),
  etcd: options.withoutEtcd ? '' : (await findReference(say)).etcd,
};
const sizes = { usual: options.keys, large: 10 * options.keys };
const seed = options.seed ?? randomInt(1, 2 ** 30);
const problems: string[] = [];

function note(what: string, side: SideName, error: unknown): void {
  const problem = `${what}, ${side}: ${error instanceof Error ? error.message : String(error)}`;
  problems.push(problem);
  say(problem);
}

/** Measures rows of one scene on one new member. */
async function measure(group: Result[], side: SideName, data: Data, at: Size[]): Promise<void> {
  const pending = new Set(group.filter(({ row }) => side === 'ours' || !row.isOursOnly));
  const [first] = pending;
  if (first === undefined) return;
  const { scene } = first.row;
  await using session = await Session.start({
    executable: programs[side],
    isOurs: side === 'ours',
    scene,
    data,
    port: options.port,
  });
  for (const size of at) {
    await session.growTo(sizes[size]);
    for (const result of pending) {
      const { row, costs } = result;
      try {
        // Otherwise the compiler would make the usual size look expensive, and hide growth.
        if (size === 'usual' && !row.isAlone) await session.run(row, false);
        const cost = await session.run(row, true);
        costs[side][size].push(cost);
        if (size === 'large') say(`${titleOf(row)}, ${side}: ${figure(cost.cpuMs)} ms`);
      } catch (error) {
        note(titleOf(row), side, error);
        pending.delete(result);
      }
    }
  }
}

const startedMs = performance.now();
const groups = Map.groupBy(results, ({ row }) => (row.isAlone ? titleOf(row) : row.scene));
for (let round = 0; round < options.rounds; round += 1) {
  const data = new Data(seed + round);
  for (const [name, group] of groups) {
    const members: Size[][] = group[0]?.row.isAlone ? [['usual'], ['large']] : [['usual', 'large']];
    for (const side of inOrderOf(round, sides)) {
      for (const at of members) {
        await measure(group, side, data, at).catch((error: unknown) => {
          note(name, side, error);
        });
      }
    }
  }
}

const conditions = [
  ...describeMachine(),
  `${figure(sizes.usual)} and ${figure(sizes.large)} keys; seed ${seed}; rounds: ${options.rounds}, in ${Math.round((performance.now() - startedMs) / 1000)} s`,
];
if (options.json !== undefined) {
  const rows = results.map(({ row, costs }) => ({ name: titleOf(row), ...costs }));
  writeFileSync(options.json, JSON.stringify({ conditions, rows, problems }));
}
process.stdout.write(`${[conditions.join('\n'), reportOf(results), ...problems].join('\n\n')}\n`);
process.exitCode = problems.length > 0 ? 1 : 0;
