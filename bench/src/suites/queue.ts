/** The work queue of `@kv/client` on one member: beside BullMQ on Redis, and with many workers or jobs beside itself with few. */
import { createRequire } from 'node:module';
import { isInstalled } from '@kv/harness';
import type { Comparison } from '../comparison.js';
import type { Contestant } from '../queue/contestants.js';
import { drain, produce, trickle, type Cost } from '../queue/loads.js';
import { redisVersion } from '../queue/redis.js';
import { compare, inTurn, type Setting } from '../rounds.js';
import { countSyncs } from './durability.js';

const CONCURRENCIES = [1, 16, 128];
const SINGLE_JOBS = 200;
const WARM_UP_JOBS_PER_SECOND = 10_000;
const IDLE_JOBS_PER_SECOND = 100;
const MANY_WORKERS = 64;
/** A round's jobs follow from the last rate. With few jobs, that would measure only the start of the workers, and shrink the next round again. */
const SHARED_JOBS_MIN = 2_000;
const LARGE_BYTES = 10_000;
const MANY_JOBS = 100_000;
const SHORT_QUEUE_JOBS = 1_000;

/** Returns a line for the head of the report, and rejects if a server completes jobs without syncing them. */
export async function checkQueueDurability({ ours, theirs }: Setting<Contestant>): Promise<string> {
  if (!isInstalled('strace'))
    return 'durability beside BullMQ: not checked, strace is not installed';
  const counts: string[] = [];
  for (const contestant of [ours, theirs]) {
    const jobs = (): Promise<unknown> => drain(contestant, { jobCount: SINGLE_JOBS });
    const count = (await countSyncs([contestant.pid], jobs)) / SINGLE_JOBS;
    if (count < 1)
      throw new Error(`${contestant.name} syncs ${count.toFixed(2)} times for each job`);
    counts.push(`${contestant.name} ${count.toFixed(2)}`);
  }
  return `durability beside BullMQ is equal: syncs to disk for each of ${SINGLE_JOBS} single jobs, counted by strace: ${counts.join(', ')}`;
}

export async function compareWithBullMq(setting: Setting<Contestant>): Promise<Comparison[]> {
  const { ours, theirs, rounds, seconds } = setting;
  const { version } = createRequire(import.meta.url)('bullmq/package.json') as { version: string };
  const peer = `BullMQ ${version}`;
  const section = `jobs beside ${peer} on Redis ${redisVersion()}`;
  const jobCount = Math.ceil(WARM_UP_JOBS_PER_SECOND * seconds);
  for (const contestant of [ours, theirs]) await drain(contestant, { jobCount, concurrency: 16 });
  const rows: Comparison[] = [];
  type Load = (contestant: Contestant, jobCount: number) => Promise<{ perSecond: number }>;
  const loads: [name: string, guessPerSecond: number, run: Load][] = [
    ...CONCURRENCIES.map((concurrency): (typeof loads)[number] => [
      `${concurrency} at a time`,
      Math.min(10_000, 1_000 * concurrency),
      (each, jobCount) => drain(each, { jobCount, concurrency }),
    ]),
    [
      `${MANY_WORKERS} competing workers`,
      5_000,
      (each, jobCount) =>
        drain(each, { jobCount: Math.max(jobCount, SHARED_JOBS_MIN), workerCount: MANY_WORKERS }),
    ],
    [
      '10 kB, 16 at a time',
      3_000,
      (each, jobCount) => drain(each, { jobCount, concurrency: 16, valueBytes: LARGE_BYTES }),
    ],
    ['adding, 1 at a time', 1_000, (each, jobCount) => produce(each, jobCount, 1)],
    ['adding, 16 at a time', 5_000, (each, jobCount) => produce(each, jobCount, 16)],
  ];
  for (const [name, guessPerSecond, run] of loads) {
    const workload = { section, name, unit: 'jobs/s', guessPerSecond, run };
    rows.push({ ...(await compare(workload, setting)), peer });
  }
  const delays = new Map([ours, theirs].map((contestant) => [contestant, [] as number[]]));
  for (let round = 0; round < rounds; round++) {
    for (const contestant of inTurn(setting, round)) {
      const { delayMs } = await trickle(contestant, Math.ceil(IDLE_JOBS_PER_SECOND * seconds));
      delays.get(contestant)?.push(delayMs);
    }
  }
  const series = {
    ours: { values: delays.get(ours) ?? [] },
    theirs: { values: delays.get(theirs) ?? [] },
  };
  return [
    ...rows,
    { section, name: 'until an idle worker starts', unit: 'ms', better: 'less', peer, ...series },
  ];
}

/** All workers have a concurrency of 1, and a connection of their own. */
export async function compareQueueCosts({
  ours,
  rounds,
  seconds,
  say,
}: Setting<Contestant>): Promise<Comparison[]> {
  const jobCount = Math.ceil(10_000 * seconds);
  const idleCount = Math.ceil(2 * IDLE_JOBS_PER_SECOND * seconds);
  const short = (): Promise<Cost> => drain(ours, { jobCount: SHORT_QUEUE_JOBS });
  const pairs: [name: string, many: () => Promise<Cost>, few: () => Promise<Cost>][] = [
    [`${MANY_WORKERS} workers`, () => drain(ours, { jobCount, workerCount: MANY_WORKERS }), short],
    [
      `${MANY_JOBS.toLocaleString('en-US')} waiting jobs`,
      () => drain(ours, { jobCount: Math.ceil(jobCount / 2), spareCount: MANY_JOBS }),
      short,
    ],
    [
      `${MANY_WORKERS} idle workers`,
      () => trickle(ours, idleCount, MANY_WORKERS),
      () => trickle(ours, idleCount),
    ],
  ];
  const rows: Comparison[] = [];
  for (const [name, many, few] of pairs) {
    const sides = {
      ours: { load: many, costs: [] as Cost[] },
      theirs: { load: few, costs: [] as Cost[] },
    };
    for (let round = 0; round < rounds; round++) {
      for (const { load, costs } of inTurn(sides, round)) costs.push(await load());
      say(`${name}, round ${round + 1}`);
    }
    for (const [figure, unit] of [
      ['requests', 'requests'],
      ['processorMicros', 'CPU µs'],
    ] as const) {
      rows.push({
        section: 'the cost of a job with many workers or jobs',
        name,
        unit,
        better: 'less',
        peer: 'one worker, short queue',
        ours: { values: sides.ours.costs.map((cost) => cost[figure]) },
        theirs: { values: sides.theirs.costs.map((cost) => cost[figure]) },
      });
    }
  }
  return rows;
}
