/** `pnpm --filter @kv/bench pauses`: the longest pauses of a member, as a table. Ends with code 1 if one is above the bound. */
import { Command } from 'commander';
import { describeMachine } from '../machine.js';
import { positive } from '../positive.js';
import { figure, markdownTable } from '../report.js';
import { measurePauses } from './measure.js';

const { keys, rate, bound, port } = new Command('pnpm --filter @kv/bench pauses')
  .description(
    'Times every turn of a member: load, restart, snapshot, space for top, compaction, defragmentation.',
  )
  .option('--keys <number>', 'keys of 32 B with 256 B', positive, 1_000_000)
  .option('--rate <number>', 'puts a second after the load', positive, 5000)
  .option('--bound <ms>', 'a longer turn is a failure', positive, 25)
  .option('--port <number>', 'the first of three', positive, 21_720)
  .parse()
  .opts<Record<'keys' | 'rate' | 'bound' | 'port', number>>();

const HEADER = ['', 'takes s', 'turn ms', 'processor ms', 'collection ms', 'slowest put ms'];
const rows: string[][] = [];
process.stdout.write(`${describeMachine().join('\n')}\n\n`);
for await (const phase of measurePauses({ keys, putsPerSecond: rate, firstPort: port })) {
  const { name, durationMs, turnMs, turnProcessorMs, collectionMs, slowestPutMs } = phase;
  const figures = [durationMs / 1000, turnMs, turnProcessorMs, collectionMs, slowestPutMs];
  rows.push([name, ...figures.map(figure)]);
  if (turnMs <= bound) continue;
  process.stderr.write(`${name}: a turn of ${figure(turnMs)} ms exceeds ${String(bound)} ms\n`);
  process.exitCode = 1;
}
process.stdout.write(`${markdownTable(HEADER, rows)}\n`);
