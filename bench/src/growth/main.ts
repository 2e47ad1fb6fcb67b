/**
 * `pnpm --filter @kv/bench growth`: the requests, the bytes and the CPU time of `@kv/client` for each recipe and iterator, at a usual size and at
 * ten times that, and the cost of an operation when many clients want the same key. Exits with 1 if a figure is above its limit.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import type * as library from '@kv/client';
import { BIN, Member } from '@kv/harness';
import { wireTransport } from '@kv/rpc/client';
import { Command } from 'commander';
import { describeMachine } from '../machine.js';
import { startMeasured } from '../measured-member.js';
import { positive } from '../positive.js';
import { markdownTable } from '../report.js';
import { GROWTH_MAX, jobs, type Job } from './jobs.js';
import { costOf, REQUESTS_MAX, rivalries, rivalryOf, type Cost, type Store } from './measure.js';

const options = new Command('pnpm --filter @kv/bench growth')
  .description(
    "Measures how the client's costs grow with the size of a job, and with the number of clients.",
  )
  .option('--only <pattern>', 'the rows whose names match this regular expression', '')
  .option(
    '--rounds <number>',
    'rounds of each job at each size, of which the cheapest counts',
    positive,
    5,
  )
  .option(
    '--scale <number>',
    'multiplies both sizes, to tell a step in a cost from a curve',
    positive,
    1,
  )
  .option('--seconds <number>', 'the duration of each row with many clients', positive, 5)
  .option('--client <file>', 'measures the client of another build, given by its dist/index.js')
  .option('--port <number>', 'the first of two', positive, 21_760)
  .parse()
  .opts<
    Record<'rounds' | 'scale' | 'seconds' | 'port', number> & { only: string; client?: string }
  >();

const { Client } = (await import(
  options.client === undefined ? '@kv/client' : pathToFileURL(resolve(options.client)).href
)) as typeof library;
const isChosen = (name: string): boolean => new RegExp(options.only).test(name);
const directory = mkdtempSync(join(tmpdir(), 'kv-bench-'));
const member = await Member.create({
  program: join(BIN, 'etcd'),
  dataDir: join(directory, 'member'),
  clientUrl: `http://127.0.0.1:${options.port}`,
  peerUrl: `http://127.0.0.1:${options.port + 1}`,
  cwd: directory,
  env: { HOME: directory },
});
// The member is killed on exit, which a signal's default action would skip.
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => process.exit(1));
process.once('exit', () => {
  member.processes.at(-1)?.kill('SIGKILL');
  rmSync(directory, { recursive: true, force: true, maxRetries: 5 });
});
await startMeasured(member);

const settings = { endpoints: [member.clientUrl], timeoutMs: 60_000 };
const store: Store = {
  admin: await Client.open(settings),
  connect: (traffic) => Client.open({ ...settings, transport: traffic.counting(wireTransport) }),
  drive: (work) => work,
};
const FIGURES = ['requests', 'bytes', 'cpuMs'] as const;

/** Returns each figure of the cheapest round, because other work on the machine and code that is not compiled yet only add to a cost. */
function cheapest(rounds: readonly Cost[]): Cost {
  const of = (figure: keyof Cost): number => Math.min(...rounds.map((cost) => cost[figure]));
  return { requests: of('requests'), bytes: of('bytes'), cpuMs: of('cpuMs') };
}

/** The sizes alternate, so that neither has the advantage of warmer code or a quieter machine. A round does the same work at both. */
async function costsOf(job: Job, size: number): Promise<Record<'usual' | 'large', Cost>> {
  const [usual, large]: [Cost[], Cost[]] = [[], []];
  for (let round = 0; round < options.rounds; round++) {
    large.push(await costOf(store, job, 10 * size));
    usual.push(await costOf(store, job, size, 10));
  }
  return { usual: cheapest(usual), large: cheapest(large) };
}

const problems: string[] = [];
const growthRows: string[][] = [];
for (const [name, job] of Object.entries(jobs).filter(([name]) => isChosen(name))) {
  const size = options.scale * job.usualSize;
  const { usual, large } = await costsOf(job, size);
  const cells = FIGURES.flatMap((figure) => {
    const growth = large[figure] / usual[figure];
    if (growth > GROWTH_MAX) problems.push(`${name}: ${figure} grow ${growth.toFixed(1)} times`);
    return [usual[figure].toFixed(0), growth.toFixed(1)];
  });
  growthRows.push([name, `${size} ${job.unit}`, ...cells]);
}
const rivalryRows: string[][] = [];
for (const clientCount of [16, 64]) {
  for (const [operation, act] of Object.entries(rivalries)) {
    const name = `${clientCount} clients, ${operation}`;
    if (!isChosen(name)) continue;
    const { requests, perSecond, leastShare } = await rivalryOf(
      store,
      act,
      clientCount,
      1_000 * options.seconds,
    );
    if (requests > REQUESTS_MAX) problems.push(`${name}: ${requests.toFixed(1)} requests each`);
    rivalryRows.push([name, requests.toFixed(1), perSecond.toFixed(0), leastShare.toFixed(2)]);
  }
}
await store.admin.close();
await member.kill();

if (growthRows.length + rivalryRows.length === 0)
  problems.push(`--only ${options.only} matches no row`);
const parts = [
  describeMachine().join('\n'),
  markdownTable(
    ['job', 'usual size', 'requests', 'growth', 'bytes', 'growth', 'CPU ms', 'growth'],
    growthRows,
  ),
  markdownTable(['one key', 'requests each', 'a second', 'least share'], rivalryRows),
  ...problems,
];
process.stdout.write(`${parts.join('\n\n')}\n`);
process.exitCode = problems.length > 0 ? 1 : 0;
