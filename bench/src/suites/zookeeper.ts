/** Small puts and reads on one member, beside a standalone ZooKeeper server. */
import { isInstalled } from '@kv/harness';
import type { Comparison } from '../comparison.js';
import { compare } from '../rounds.js';
import type { Setting } from '../rounds.js';
import { inFlight, shapeName } from '../shape.js';
import type { Shape } from '../shape.js';
import { load } from '../zookeeper/contestants.js';
import type { Contestant, Verb } from '../zookeeper/contestants.js';
import { countSyncs } from './durability.js';

const SINGLE_PUTS = 200;
/** Both servers compile their code while they run, and the JVM needs tens of thousands of requests for that. */
const WARM_UP = { shape: { connections: 10, streams: 10 }, requestsPerSecond: 40_000 };
/** From this many requests in flight, the CPU time of a put gets a row of its own. */
const CPU_ROW_IN_FLIGHT = 100;

/** Returns a line for the head of the report, and rejects if a server responds to puts without syncing them. */
export async function checkZooKeeperDurability({
  ours,
  theirs,
}: Setting<Contestant>): Promise<string> {
  if (!isInstalled('strace'))
    return 'durability beside ZooKeeper: not checked, strace is not installed';
  const counts: string[] = [];
  for (const contestant of [ours, theirs]) {
    const puts = (): Promise<unknown> =>
      load(contestant, 'put', { connections: 1, streams: 1 }, SINGLE_PUTS);
    const count = (await countSyncs([contestant.pid], puts)) / SINGLE_PUTS;
    if (count < 1)
      throw new Error(`${contestant.name} syncs ${count.toFixed(2)} times for each put`);
    counts.push(`${contestant.name} ${count.toFixed(2)}`);
  }
  return `durability beside ZooKeeper is equal: syncs to disk for each of ${SINGLE_PUTS} single puts, counted by strace: ${counts.join(', ')}`;
}

function cpuRowOf(puts: Comparison): Comparison {
  return {
    ...puts,
    name: `${puts.name}: CPU per put`,
    unit: 'µs',
    better: 'less',
    ours: { values: puts.ours.processorMicros ?? [] },
    theirs: { values: puts.theirs.processorMicros ?? [] },
  };
}

export async function compareWithZooKeeper(
  setting: Setting<Contestant>,
  shapes: readonly Shape[],
  version: string,
): Promise<Comparison[]> {
  const peer = `ZooKeeper ${version}`;
  const rows: Comparison[] = [];
  for (const verb of ['put', 'get'] satisfies Verb[]) {
    for (const contestant of [setting.ours, setting.theirs]) {
      await load(
        contestant,
        verb,
        WARM_UP.shape,
        Math.ceil(WARM_UP.requestsPerSecond * setting.seconds),
      );
    }
    for (const shape of shapes) {
      const workload = {
        section: `small requests beside ${peer}`,
        name: `${verb} ${shapeName(shape)}`,
        unit: 'requests/s',
        guessPerSecond: Math.min(10_000, 1000 * inFlight(shape)),
        run: (contestant: Contestant, requests: number) => load(contestant, verb, shape, requests),
      };
      const row = { ...(await compare(workload, setting)), peer };
      rows.push(row);
      if (verb === 'put' && inFlight(shape) >= CPU_ROW_IN_FLIGHT) rows.push(cpuRowOf(row));
    }
  }
  return rows;
}
