/** `pnpm --filter @kv/bench engines`: what each storage engine is good for, as a table. */
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { BIN } from '@kv/harness';
import { Command, InvalidArgumentError } from 'commander';
import { describeMachine } from './machine.js';
import { positive } from './positive.js';
import { findReference } from './reference.js';
import { Side } from './side.js';
import { measureEngine, type EngineFigures } from './suites/engines.js';

const ENGINES = ['sqlite', 'rocksdb', 'leveldb', 'etcd'];

function engineList(text: string): string[] {
  const names = text.split(',');
  const unknown = names.find((name) => !ENGINES.includes(name));
  if (unknown === undefined) return names;
  throw new InvalidArgumentError(`"${unknown}" is not one of ${ENGINES.join(', ')}.`);
}

const options = new Command('pnpm --filter @kv/bench engines')
  .description(
    'Measures one member on each storage engine, one after the other, and prints a table.',
  )
  .option('--engines <list>', 'which ones; etcd is the reference', engineList, ENGINES.slice(0, -1))
  .option('--keys <number>', 'small keys to load', positive, 1_000_000)
  .option('--results <file>', 'keeps the figures there, and prints those of earlier runs as well')
  .option('--port <number>', 'the first of two', positive, 42_300)
  .parse()
  .opts<{ engines: string[]; keys: number; results?: string; port: number }>();

type Results = Record<string, EngineFigures>;

async function openSide(engine: string): Promise<Side> {
  const quota = '--quota-backend-bytes=68719476736';
  const common = { name: engine, members: 1, firstPort: options.port };
  if (engine === 'etcd') {
    const reference = await findReference(() => undefined);
    return new Side({ ...common, executable: reference.etcd, flags: [quota] });
  }
  const flags = [quota, `--storage-engine=${engine}`];
  return new Side({ ...common, executable: join(BIN, 'etcd'), flags });
}

function table(results: Results): string {
  const engines = Object.keys(results);
  const names = [...new Set(engines.flatMap((engine) => Object.keys(results[engine] ?? {})))];
  const row = (cells: readonly string[]): string => `| ${cells.join(' | ')} |`;
  const text = (value: number | undefined): string =>
    value === undefined ? '' : value.toLocaleString('en-US', { maximumSignificantDigits: 3 });
  return [
    row(['', ...engines]),
    row(['---', ...engines.map(() => '---:')]),
    ...names.map((name) => row([name, ...engines.map((engine) => text(results[engine]?.[name]))])),
  ].join('\n');
}

async function main(): Promise<void> {
  const file = options.results;
  const isKept = file !== undefined && existsSync(file);
  const results = isKept ? (JSON.parse(readFileSync(file, 'utf8')) as Results) : {};
  for (const engine of options.engines) {
    await using side = await openSide(engine);
    results[engine] = await measureEngine(side, options.keys);
    if (file !== undefined) writeFileSync(file, `${JSON.stringify(results, null, 2)}\n`);
  }
  process.stdout.write(`${describeMachine().join('\n')}\n\n${table(results)}\n`);
}

await main();
