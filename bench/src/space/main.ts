/** `pnpm --filter @kv/bench space`: how memory and disk space come back, and what that costs. Exits with code 1 if a goal is missed. */
import { resolve } from 'node:path';
import { DAEMON } from '@kv/harness';
import { Command, Option } from 'commander';
import { positive } from '../positive.js';
import { measureDeletion, type DeletionOptions } from './deletion.js';
import type { Goal } from './goal.js';
import { compareWrites, type TrafficOptions } from './traffic.js';

const say = (line: string): void => void process.stdout.write(`${line}\n`);

function report(goals: readonly Goal[]): void {
  for (const { text, isMet } of goals) say(`${isMet ? 'ok    ' : 'MISSED'} ${text}`);
  if (goals.some(({ isMet }) => !isMet)) process.exitCode = 1;
}

const engine = new Option('--engine <name>', 'the storage engine')
  .choices(['sqlite', 'rocksdb', 'leveldb'])
  .default('sqlite');
const program = new Command('pnpm --filter @kv/bench space');
program
  .command('delete')
  .description('Deletes and compacts 99 % of the keys of one member, and gives no further command.')
  .addOption(engine)
  .option('--keys <number>', 'of 32 bytes, with values of 256 bytes', positive, 1_000_000)
  .option('--rate <number>', 'writes a second beside the shrinking', positive, 200)
  .option(
    '--seconds <number>',
    'from the compaction until memory and files are measured',
    positive,
    300,
  )
  .option(
    '--kills <number>',
    'kills the member this often while it shrinks, instead of measuring',
    positive,
  )
  .action(async (options: DeletionOptions) => {
    report(await measureDeletion(options, say));
  });
program
  .command('traffic')
  .description(
    "Compares the bytes that two builds write under Kubernetes' traffic and compactions.",
  )
  .requiredOption('--baseline <program>', 'bin/etcd of the other build')
  .addOption(engine)
  .option('--pods <number>', 'the size of the cluster', positive, 2000)
  .option('--rate <number>', 'writes a second', positive, 100)
  .option('--interval <seconds>', 'between compactions', positive, 300)
  .option('--compactions <number>', 'how many remove history', positive, 2)
  .action(async (options: TrafficOptions & { baseline: string }) => {
    report([await compareWrites(DAEMON, resolve(options.baseline), options, say)]);
  });
await program.parseAsync();
