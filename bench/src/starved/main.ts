/** `pnpm --filter @kv/bench starved`: elections and failed requests under a CPU limit. Exits with code 1 if ours has more of either than etcd. */
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { Authority, BIN, tlsArgs } from '@kv/harness';
import { Command } from 'commander';
import { describeMachine } from '../machine.js';
import { positive } from '../positive.js';
import { findReference } from '../reference.js';
import { figure, markdownTable } from '../report.js';
import { quantile } from '../statistics.js';
import { measureStarved, type Contestant, type StarvedRun } from './measure.js';

type Options = Record<'limit' | 'period' | 'rate' | 'seconds' | 'rounds' | 'port', number> &
  Partial<Record<'baseline' | 'only' | 'logs', string>> & { readonly stepAside?: true };

const options = new Command('pnpm --filter @kv/bench starved')
  .description('Counts elections and failed requests of three members under a CPU limit.')
  .option('--limit <millicores>', 'the CPU limit of each member', positive, 40)
  .option('--period <ms>', 'the period for which the limit is enforced', positive, 100)
  .option('--rate <number>', 'requests a second', positive, 20)
  .option('--seconds <number>', 'the length of a run', positive, 120)
  .option('--rounds <number>', 'alternating runs of each side', positive, 3)
  .option('--baseline <program>', 'also measures this bin/etcd of another build')
  .option('--only <sides>', 'some of ours, etcd and baseline, with commas between them')
  .option(
    '--step-aside',
    'gives our members that flag, and fails if one hands over or sends its clients away',
  )
  .option('--logs <folder>', "keeps the members' logs there")
  .option('--port <number>', 'the first of six', positive, 21_730)
  .parse()
  .opts<Options>();

const say = (line: string): void => {
  process.stderr.write(`${line}\n`);
};

const { baseline, only, logs } = options;
const contestants: Contestant[] = [
  {
    name: 'ours',
    executable: join(BIN, 'etcd'),
    flags: ['--autopilot', ...(options.stepAside ? ['--step-aside'] : [])],
  },
  { name: 'etcd', executable: (await findReference(say)).etcd, flags: [] },
  ...(baseline === undefined
    ? []
    : [{ name: 'baseline', executable: resolve(baseline), flags: ['--autopilot'] }]),
].filter(({ name }) => only?.split(',').includes(name) ?? true);

const starvation = {
  quotaMs: (options.limit * options.period) / 1000,
  periodMs: options.period,
  durationMs: options.seconds * 1000,
  perSecond: options.rate,
  firstPort: options.port,
};

const failedOf = ({ failures }: StarvedRun): number =>
  [...failures.values()].reduce((a, b) => a + b, 0);

const HEADER = [
  'side',
  'run',
  'elections',
  'leader lost',
  'handovers',
  'suspicions',
  'stepped aside',
  'failed',
  'requests',
  'p50 ms',
  'p99 ms',
  'millicores',
  'throttled %',
  'longest stop ms',
];

function rowOf(name: string, round: number, run: StarvedRun): string[] {
  const { elections, requests, latenciesMs, millicores, throttledShare, longestStopMs } = run;
  const latencies = [quantile(latenciesMs, 0.5), quantile(latenciesMs, 0.99)];
  return [
    name,
    ...[
      round,
      elections,
      run.leadersLost,
      run.handovers,
      run.replacements,
      run.stepsAside,
      failedOf(run),
      requests,
    ].map(String),
    ...[...latencies, millicores, 100 * throttledShare, longestStopMs].map(figure),
  ];
}

const interrupt = new AbortController();
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
  process.once(signal, () => {
    interrupt.abort(new Error('the benchmark was interrupted'));
  });
}

const runs: { readonly name: string; readonly round: number; readonly run: StarvedRun }[] = [];
const dir = mkdtempSync(join(tmpdir(), 'kv-bench-'));
process.stdout.write(`${describeMachine().join('\n')}\n\n`);
try {
  // kubeadm makes RSA keys of 2,048 bits. With `--auto-tls`, etcd would use a slower key than ours.
  const files = new Authority(dir, { keyType: 'RSA' }).issue('member');
  const tls = [
    '--auto-tls=false',
    '--peer-auto-tls=false',
    ...tlsArgs({ client: files, peer: files }),
  ];
  if (logs !== undefined) mkdirSync(logs, { recursive: true });
  for (let round = 1; round <= options.rounds; round++) {
    const first = (round - 1) % contestants.length;
    for (const each of [...contestants.slice(first), ...contestants.slice(0, first)]) {
      const { name } = each;
      const flags = [...each.flags, ...tls];
      if (logs !== undefined)
        flags.push(`--log-outputs=stderr,${resolve(logs, `${name}-${round}.log`)}`);
      const run = await measureStarved({ ...each, flags }, starvation, interrupt.signal);
      runs.push({ name, round, run });
      say(rowOf(name, round, run).join(' '));
      for (const [why, count] of run.failures) say(`  ${count} x ${why}`);
    }
  }
} finally {
  rmSync(dir, { recursive: true, force: true });
}
const rows = runs.map(({ name, round, run }) => rowOf(name, round, run));
process.stdout.write(`${markdownTable(HEADER, rows)}\n`);

const total = (side: string, of: (run: StarvedRun) => number): number =>
  runs.reduce((sum, { name, run }) => sum + (name === side ? of(run) : 0), 0);
const isWorse = [failedOf, ({ elections }: StarvedRun): number => elections].some(
  (of) => total('ours', of) > total('etcd', of),
);
if (options.stepAside && total('ours', (run) => run.handovers + run.stepsAside) > 0) {
  say('a member took the CPU limit for sickness');
  process.exitCode = 1;
}
if (isWorse && contestants.some(({ name }) => name === 'etcd')) {
  say('ours had more elections or more failed requests than etcd');
  process.exitCode = 1;
}
