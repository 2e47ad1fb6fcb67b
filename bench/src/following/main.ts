/** `pnpm --filter @kv/bench follow`: measures a follower, and prints a table for each part. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { BIN } from '@kv/harness';
import { Command, InvalidArgumentError, Option } from 'commander';
import { describeMachine } from '../machine.js';
import { findReference } from '../reference.js';
import { figure, markdownTable } from '../report.js';
import { fill, measureRestarts } from './history.js';
import { measureCost, measureSaturation } from './load.js';

const PARTS = { cost: measureCost, saturation: measureSaturation, fill, restart: measureRestarts };

function positive(text: string): number {
  if (!/^[1-9]\d*$/.test(text)) throw new InvalidArgumentError('Not a whole number above 0.');
  return Number(text);
}

type Count = 'pods' | 'rate' | 'seconds' | 'rounds' | 'revisions' | 'port';
type Options = Record<Count, number> &
  Record<'flags' | 'dir', string> & { only?: readonly string[]; filled?: string; writes?: number };

const options = new Command('pnpm --filter @kv/bench follow')
  .description("Measures a follower's lag, what it costs etcd, and its size per million revisions.")
  .addOption(new Option('--only <parts...>', 'the parts to run').choices(Object.keys(PARTS)))
  .option('--pods <number>', 'the size of the cluster whose traffic is written', positive, 5000)
  .option('--rate <number>', 'cost: writes a second', positive, 1100)
  .option('--seconds <number>', 'cost: the length of each run', positive, 30)
  .option('--rounds <number>', 'cost and restart: the runs whose median counts', positive, 3)
  .option(
    '--writes <number>',
    'saturation: writes (default: 200000, or --revisions if that is less)',
    positive,
  )
  .option('--revisions <number>', 'fill: writes, all of which are kept', positive, 5_000_000)
  .option('--filled <folder>', 'fill and restart: a folder that keeps the follower between them')
  .option('--flags <flags>', 'further flags of the follower, with spaces between them', '')
  .option('--dir <folder>', 'where the data directories are made', tmpdir())
  .option('--port <number>', 'the first of four', positive, 21_740)
  .parse()
  .opts<Options>();

const say = (line: string): void => {
  process.stderr.write(`${line}\n`);
};

const { etcd } = await findReference(say);
const scratch = mkdtempSync(join(options.dir, 'kv-bench-follow-'));
try {
  process.stdout.write(`${describeMachine().join('\n')}\n`);
  for (const [name, measure] of Object.entries(PARTS)) {
    if (options.only?.includes(name) === false) continue;
    const directory = mkdtempSync(join(scratch, `${name}-`));
    const figures = await measure({
      ...options,
      etcd,
      ours: join(BIN, 'etcd'),
      followerFlags: options.flags.split(' ').filter((flag) => flag !== ''),
      directory,
      filled: resolve(options.filled ?? join(scratch, 'filled')),
      firstPort: options.port,
      perSecond: options.rate,
      writes: options.writes ?? Math.min(200_000, options.revisions),
      say,
    });
    rmSync(directory, { recursive: true });
    const rows = figures.map(([label, value]) => [label, figure(value)]);
    process.stdout.write(`\n${markdownTable([name, 'value'], rows)}\n`);
  }
} finally {
  rmSync(scratch, { recursive: true, force: true });
}
