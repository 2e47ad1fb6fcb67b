/** `pnpm --filter @kv/bench follow`: measures a follower of etcd, and prints a table. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Command, InvalidArgumentError } from 'commander';
import { describeMachine } from '../machine.js';
import { findReference, root } from '../reference.js';
import { figure, markdownTable } from '../report.js';
import { measureFollowing } from './measure.js';

function positive(text: string): number {
  if (!/^[1-9]\d*$/.test(text)) throw new InvalidArgumentError('Not a whole number above 0.');
  return Number(text);
}

type Options = Record<'pods' | 'rate' | 'seconds' | 'rounds' | 'revisions' | 'port', number> &
  Record<'flags' | 'dir', string>;

const options = new Command('pnpm --filter @kv/bench follow')
  .description("Measures a follower's lag, what it costs etcd, and its size per million revisions.")
  .option('--pods <number>', 'the size of the cluster whose traffic is written', positive, 5000)
  .option('--rate <number>', 'writes a second, for the lag and the CPU time', positive, 1100)
  .option('--seconds <number>', 'the length of each run at that rate', positive, 30)
  .option('--rounds <number>', 'alternating runs for the CPU time', positive, 3)
  .option(
    '--revisions <number>',
    'writes at saturation, all of which are kept',
    positive,
    5_000_000,
  )
  .option('--flags <flags>', 'further flags of the follower, with spaces between them', '')
  .option('--dir <folder>', 'where the data directories are made', tmpdir())
  .option('--port <number>', 'the first of four', positive, 21_740)
  .parse()
  .opts<Options>();

const say = (line: string): void => {
  process.stderr.write(`${line}\n`);
};

const { etcd } = await findReference(say);
const directory = mkdtempSync(join(options.dir, 'kv-bench-follow-'));
try {
  const figures = await measureFollowing({
    ...options,
    etcd,
    ours: join(root, 'bin', 'etcd'),
    followerFlags: options.flags.split(' ').filter((flag) => flag !== ''),
    directory,
    firstPort: options.port,
    perSecond: options.rate,
    say,
  });
  const rows = figures.map(([name, value]) => [name, figure(value)]);
  const table = markdownTable(['figure', 'value'], rows);
  process.stdout.write(`${describeMachine().join('\n')}\n\n${table}\n`);
} finally {
  rmSync(directory, { recursive: true, force: true });
}
