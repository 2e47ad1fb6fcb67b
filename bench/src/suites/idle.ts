/** The costs of a member that does no work: printing its version and waiting with watchers. */
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { BIN, succeed } from '@kv/harness';
import type { Comparison } from '../comparison.js';
import { besideBaseline, contendersOf } from '../contenders.js';
import type { Contender } from '../contenders.js';
import { IdleWatchers } from '../idle-watchers.js';
import type { Options } from '../options.js';
import { inTurn } from '../rounds.js';
import type { Side } from '../side.js';

const WATCHERS = 1000;
/** Both runtimes release the garbage of their start within this time. */
const SETTLE_MS = 12_000;
/** The kernel counts CPU time in steps of 10 ms, which is 0.05 % of this time. */
const IDLE_MS = 20_000;
const VERSIONS_PER_ROUND = 3;

type IdleOptions = Pick<Options, 'rounds' | 'baseline'>;
const NAMES = { ours: 'ours', theirs: 'theirs' } as const;

function rowOf(name: string, unit: string): Comparison & Values {
  return {
    section: 'starting and idling',
    name,
    unit,
    better: 'less',
    ours: { values: [] },
    theirs: { values: [] },
  };
}

type Values = Record<keyof typeof NAMES, { readonly values: number[] }>;

async function compareVersions(runs: number): Promise<Comparison> {
  const row = rowOf('etcd --version', 'ms');
  const commands = { ours: ['etcd', '--version'], theirs: ['kvctl', 'version'] } as const;
  for (let run = 0; run < runs; run++) {
    for (const which of inTurn(NAMES, run)) {
      const [program, word] = commands[which];
      const startedMs = performance.now();
      await succeed(join(BIN, program), [word], { timeoutMs: 10_000 });
      row[which].values.push(performance.now() - startedMs);
    }
  }
  return { ...row, section: 'printing the version', peer: 'kvctl version' };
}

async function idlePercent(side: Side): Promise<number> {
  const beforeMicros = side.processorMicros();
  await delay(IDLE_MS);
  return (100 * (side.processorMicros() - beforeMicros)) / (1000 * IDLE_MS);
}

/** All sides idle at the same time, because none takes enough of a core to disturb the others. */
async function compareIdling(
  { rounds, baseline }: IdleOptions,
  open: (contender: Contender) => Side,
): Promise<Comparison[]> {
  await using stack = new AsyncDisposableStack();
  const measured = new Map<Contender, { readonly side: Side; readonly values: number[] }>();
  for (const contender of contendersOf({ baseline })) {
    const side = stack.use(open(contender));
    await side.start();
    stack.adopt(await IdleWatchers.open(side, WATCHERS), (watchers) => {
      watchers.close();
    });
    measured.set(contender, { side, values: [] });
  }
  await delay(SETTLE_MS);
  for (let round = 0; round < rounds; round++) {
    await Promise.all(
      [...measured.values()].map(async ({ side, values }) => values.push(await idlePercent(side))),
    );
  }
  const of = (contender: Contender): Comparison['ours'] => ({
    values: measured.get(contender)?.values ?? [],
  });
  const name = `idle with ${WATCHERS.toLocaleString('en-US')} watchers`;
  const row = { ...rowOf(name, '% of a core'), ours: of('ours'), theirs: of('etcd') };
  if (baseline === undefined) return [row];
  return [row, { ...row, ...besideBaseline(row.section), theirs: of('baseline') }];
}

/** `open` returns a side with an empty store that has not been started. */
export async function compareIdleCosts(
  options: IdleOptions,
  open: (contender: Contender) => Side,
): Promise<Comparison[]> {
  const versions = await compareVersions(VERSIONS_PER_ROUND * options.rounds);
  return [versions, ...(await compareIdling(options, open))];
}
