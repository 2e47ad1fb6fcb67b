/** Ten thousand watchers that wait: what they weigh, what they cost the puts of others, and that each of them is still served. */
import type { Comparison } from '../comparison.js';
import type { LoadGenerator } from '../generators.js';
import { IdleWatchers } from '../idle-watchers.js';
import { fillByTxns } from '../loader.js';
import { residentBytes } from '../measured-member.js';
import { compare, inTurn } from '../rounds.js';
import type { Setting } from '../rounds.js';
import type { Side } from '../side.js';

const WATCHERS = 10_000;
const SECTION = `${WATCHERS.toLocaleString('en-US')} watchers that wait, each on a key of its own`;
const SHAPE = { connections: 100, streams: 1 };

interface Weighed {
  readonly watchers: IdleWatchers;
  readonly grownMiB: number;
}

async function openAndWeigh(side: Side): Promise<Weighed> {
  const before = residentBytes(side.leader);
  const opened = await IdleWatchers.open(side, WATCHERS);
  return { watchers: opened, grownMiB: (residentBytes(side.leader) - before) / 2 ** 20 };
}

/** Writes each watched key once: every watcher must get its event. Resolves with the milliseconds until the last has. */
async function wakeAll(side: Side, opened: IdleWatchers): Promise<number> {
  opened.events = 0;
  const startedMs = performance.now();
  await fillByTxns(side, 0, WATCHERS);
  await opened.until(() => opened.events === WATCHERS, 'watchers got their event');
  return performance.now() - startedMs;
}

const row = (
  name: string,
  unit: string,
  ours: readonly number[],
  theirs: readonly number[],
): Comparison => ({
  section: SECTION,
  name,
  unit,
  better: 'less',
  ours: { values: ours },
  theirs: { values: theirs },
});

/** Both sides run and are warm. */
export async function compareWatchers(
  setting: Setting,
  generator: LoadGenerator,
): Promise<Comparison[]> {
  const { ours, theirs, rounds, say } = setting;
  const mine = await openAndWeigh(ours);
  const others = await openAndWeigh(theirs);
  say(
    `${String(WATCHERS)} watchers: ours ${mine.grownMiB.toFixed(0)} MiB, etcd ${others.grownMiB.toFixed(0)} MiB`,
  );
  try {
    const puts = await compare(
      {
        section: SECTION,
        name: 'put 100x1 of another key',
        unit: 'requests/s',
        guessPerSecond: 10_000,
        run: (side, requests) => generator.put(side, SHAPE, requests),
      },
      setting,
    );
    const wakingMs = { ours: [] as number[], theirs: [] as number[] };
    for (let round = 0; round < rounds; round += 1) {
      for (const side of inTurn(setting, round)) {
        if (side === ours) wakingMs.ours.push(await wakeAll(ours, mine.watchers));
        else wakingMs.theirs.push(await wakeAll(theirs, others.watchers));
      }
    }
    return [
      row('memory that they add', 'MiB', [mine.grownMiB], [others.grownMiB]),
      puts,
      row('one event for each, until all have it', 'ms', wakingMs.ours, wakingMs.theirs),
    ];
  } finally {
    mine.watchers.close();
    others.watchers.close();
  }
}
