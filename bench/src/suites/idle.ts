/** The costs of a member that does no work: printing its version and waiting with watchers. */
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { BIN, succeed } from '@kv/harness';
import type { Comparison } from '../comparison.js';
import { IdleWatchers } from '../idle-watchers.js';
import { inTurn } from '../rounds.js';
import type { Setting } from '../rounds.js';
import type { Side } from '../side.js';

const WATCHERS = 1000;
/** Both runtimes release the garbage of their start within this time. */
const SETTLE_MS = 12_000;
/** The kernel counts CPU time in steps of 10 ms, which is 0.05 % of this time. */
const IDLE_MS = 20_000;
const VERSIONS_PER_ROUND = 3;

type Sides = Pick<Setting, 'ours' | 'theirs'>;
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

type Values = Record<keyof Sides, { readonly values: number[] }>;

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

/** Both sides idle at the same time, because neither takes enough of a core to disturb the other. */
async function compareIdling(open: () => Sides, rounds: number): Promise<Comparison> {
  const row = rowOf(`idle with ${WATCHERS.toLocaleString('en-US')} watchers`, '% of a core');
  const sides = open();
  await using ours = sides.ours;
  await using theirs = sides.theirs;
  using watchers = new DisposableStack();
  for (const side of [ours, theirs]) {
    await side.start();
    watchers.adopt(await IdleWatchers.open(side, WATCHERS), (opened) => {
      opened.close();
    });
  }
  await delay(SETTLE_MS);
  for (let round = 0; round < rounds; round++) {
    const [mine, other] = await Promise.all([idlePercent(ours), idlePercent(theirs)]);
    row.ours.values.push(mine);
    row.theirs.values.push(other);
  }
  return row;
}

/** `open` creates both sides anew, without starting them. */
export async function compareIdleCosts(open: () => Sides, rounds: number): Promise<Comparison[]> {
  return [await compareVersions(VERSIONS_PER_ROUND * rounds), await compareIdling(open, rounds)];
}
