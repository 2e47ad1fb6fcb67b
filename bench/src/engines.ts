/** `pnpm --filter @kv/bench engines`: what each storage engine is good for, as a table. Usage below. */
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { BIN } from '@kv/harness';
import { describeMachine } from './machine.js';
import { findReference } from './reference.js';
import { Side } from './side.js';
import { measureEngine, measureHuge, type EngineFigures } from './suites/engines.js';

const USAGE = `Measures one member on each storage engine, one after the other, and prints a table.

  --engines sqlite,rocksdb,leveldb   which; etcd is the reference
  --keys 1000000                     small keys to load
  --huge 0                           instead: so many GiB in values of 100 kB
  --seconds 200                      no more of these are begun after this time
  --results FILE                     keeps figures there, and prints those of earlier runs as well
  --port 42300                       the first of two
`;

const { values } = parseArgs({
  options: {
    engines: { type: 'string', default: 'sqlite,rocksdb,leveldb' },
    keys: { type: 'string', default: '1000000' },
    huge: { type: 'string', default: '0' },
    seconds: { type: 'string', default: '200' },
    results: { type: 'string' },
    port: { type: 'string', default: '42300' },
    help: { type: 'boolean', default: false },
  },
});

type Results = Record<string, EngineFigures>;

async function openSide(engine: string): Promise<Side> {
  const quota = '--quota-backend-bytes=68719476736';
  const common = { name: engine, members: 1, firstPort: Number(values.port) };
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
  const file = values.results;
  const isKept = file !== undefined && existsSync(file);
  const results = isKept ? (JSON.parse(readFileSync(file, 'utf8')) as Results) : {};
  for (const engine of values.engines.split(',')) {
    await using side = await openSide(engine);
    const gibibytes = Number(values.huge);
    results[engine] = await (gibibytes > 0
      ? measureHuge(side, gibibytes, Number(values.seconds) * 1000)
      : measureEngine(side, Number(values.keys)));
    if (file !== undefined) writeFileSync(file, `${JSON.stringify(results, null, 2)}\n`);
  }
  process.stdout.write(`${describeMachine().join('\n')}\n\n${table(results)}\n`);
}

if (values.help) process.stdout.write(USAGE);
else await main();
