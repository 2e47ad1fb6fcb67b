/** Runs the rounds of a soak. Every sample is taken at the same point of a round and under the same leader, so that samples are comparable. */
import { setTimeout as sleep } from 'node:timers/promises';
import { eventually, type Member } from '@kv/harness';
import { ACTIVITIES } from './activities.js';
import { ALLOWANCES, filesBelow, measure, seriesOf, sumOf, type Sample } from './measures.js';
import { createCluster, startSite } from './site.js';

export const ROUND_MS = 30_000;
/** Fewer rounds give no trend. */
export const ROUNDS_MIN = 15;
/** A planted leak exceeds each allowance by this factor, however long the run is. */
const LEAK_FACTOR = 4;

/** The work that members do by themselves, and a series that is above zero once they have done it. */
const BACKGROUND = {
  compaction: 'etcd_debugging_mvcc_db_compaction_keys_total',
  backup: 'kv_backup_last_success_timestamp_seconds{work="backup"}',
  'restore verification': 'kv_backup_last_success_timestamp_seconds{work="trial"}',
};

export interface Settings {
  readonly rounds: number;
  /** Whether the rounds follow each other without a pause. */
  readonly isShort: boolean;
  readonly hasLeak: boolean;
}

export interface Outcome {
  /** For each round, when it ended, and the samples by the name of their process. */
  readonly rounds: readonly {
    readonly atMs: number;
    readonly samples: Readonly<Record<string, Sample>>;
  }[];
  /** The reasons why the run proves nothing. */
  readonly problems: readonly string[];
}

function leakPerRound(rounds: number): Sample {
  return Object.fromEntries(
    Object.entries(ALLOWANCES).map(([name, allowance]) => [
      name,
      (LEAK_FACTOR * allowance) / (rounds / 2),
    ]),
  );
}

function assertRunning(members: readonly Member[]): void {
  const gone = members.find(({ isRunning }) => !isRunning);
  if (gone) throw new Error(`${gone.name} has exited:\n${gone.process.stderr.slice(-4000)}`);
}

export async function soak(settings: Settings, log: (line: string) => void): Promise<Outcome> {
  const { isShort, hasLeak } = settings;
  await using cluster = await createCluster();
  const follower = await startSite(cluster, hasLeak ? leakPerRound(settings.rounds) : undefined);
  const all = [...cluster.members, follower];
  const activities = ACTIVITIES.filter(({ every }) => every === 1 || !isShort).map((each) => ({
    ...each,
    runs: 0,
    failures: 0,
  }));
  const rounds: Outcome['rounds'][number][] = [];
  const problems: string[] = [];
  const startMs = performance.now();
  const elapsedMs = (): number => performance.now() - startMs;
  try {
    // On a busy machine, a run has fewer rounds instead of taking longer.
    for (
      let n = 0;
      n < settings.rounds && (n < ROUNDS_MIN || elapsedMs() < settings.rounds * ROUND_MS);
      n++
    ) {
      const round = {
        cluster,
        follower,
        member: cluster.member(n % 3),
        name: `round-${String(n).padStart(6, '0')}`,
      };
      await cluster.lead(cluster.member(0));
      for (const activity of activities.filter(({ every }) => n % every === 0)) {
        activity.runs += 1;
        await activity.run(round).catch((error: unknown) => {
          activity.failures += 1;
          log(`round ${n + 1}: ${activity.name} failed: ${String(error)}`);
        });
        assertRunning(all);
      }
      if (!isShort) await sleep(Math.max(0, (n + 1) * ROUND_MS - elapsedMs()));
      assertRunning(all);
      const samples = Object.fromEntries(
        await Promise.all(all.map(async (member) => [member.name, await measure(member)] as const)),
      );
      samples['all'] = {
        'backup files': await eventually(() => filesBelow(cluster.path('backups'))),
      };
      rounds.push({ atMs: elapsedMs(), samples });
      log(
        `round ${n + 1} of ${settings.rounds}: heaps of ${all.map(({ name }) => samples[name]?.heap?.toFixed(1)).join(', ')} MiB`,
      );
    }
    await cluster.expectAgreement();
    const series = (await Promise.all(cluster.members.map(seriesOf))).flat();
    for (const [work, prefix] of isShort ? [] : Object.entries(BACKGROUND)) {
      if (sumOf(series, prefix) <= 0) problems.push(`no ${work} took place`);
    }
  } catch (error) {
    // The samples so far are still worth a report.
    problems.push(String(error));
    log(cluster.logs());
  }
  // A request may time out on a busy machine, but work that mostly fails has not been tested.
  for (const { name, runs, failures } of activities) {
    if (failures > runs / 2) problems.push(`${name} failed in ${failures} of ${runs} rounds`);
  }
  return { rounds, problems };
}
