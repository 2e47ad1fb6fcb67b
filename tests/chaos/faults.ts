/** The faults that are injected while the clients run. They occur one at a time, each for a limited period. */
import { deepStrictEqual } from 'node:assert';
import { eventually, type Cluster, type Member } from '@kv/harness';
import { pause } from './clients.js';
import type { Random } from './random.js';

interface Fault {
  readonly name: string;
  /** The smallest cluster size for which this fault makes sense. */
  readonly sizeMin?: number;
  /** Starts the fault, and returns a function that ends it. */
  readonly begin: (cluster: Cluster, random: Random) => Promise<() => void> | (() => void);
}

const nothing = (): void => undefined;
const indexesOf = ({ members }: Cluster): readonly number[] => [...members.keys()];

const faults: readonly Fault[] = [
  {
    name: 'kill one',
    begin: async ({ members }, random) => {
      const victim = random.pick(members);
      await victim.kill();
      return () => {
        victim.launch();
      };
    },
  },
  {
    name: 'crash loop',
    begin: async ({ members }, random) => {
      const victim = random.pick(members);
      for (let round = 0; round < 3; round += 1) {
        await victim.kill();
        victim.launch();
        await pause(random.between(20, 200));
      }
      await victim.kill();
      return () => {
        victim.launch();
      };
    },
  },
  {
    name: 'power cut',
    begin: async ({ members }) => {
      await Promise.all(members.map((member) => member.kill()));
      for (const member of members) member.launch();
      return nothing;
    },
  },
  {
    name: 'pause one',
    begin: ({ members }, random) => paused([random.pick(members)]),
  },
  {
    name: 'pause a minority',
    begin: ({ members }, random) => {
      const first = random.between(0, members.length - 1);
      const count = Math.ceil(members.length / 2) - 1;
      return paused(
        members.filter((_, n) => (n - first + members.length) % members.length < count),
      );
    },
  },
  {
    name: 'one alone',
    begin: (cluster, random) => {
      const victim = random.pick(indexesOf(cluster));
      return parted(cluster, (from, to) => (from === victim) !== (to === victim));
    },
  },
  {
    name: 'halves',
    begin: (cluster, random) => {
      const border = random.between(1, cluster.members.length - 1);
      return parted(cluster, (from, to) => from < border !== to < border);
    },
  },
  {
    name: 'one sends and does not hear',
    begin: (cluster, random) => {
      const victim = random.pick(indexesOf(cluster));
      return parted(cluster, (_, to) => to === victim);
    },
  },
  {
    name: 'one hears and does not send',
    begin: (cluster, random) => {
      const victim = random.pick(indexesOf(cluster));
      return parted(cluster, (from) => from === victim);
    },
  },
  {
    name: 'bridge',
    sizeMin: 5,
    begin: (cluster, random) => {
      const bridge = random.pick(indexesOf(cluster));
      const others = indexesOf(cluster).filter((index) => index !== bridge);
      const left = new Set(others.slice(0, others.length / 2));
      return parted(
        cluster,
        (from, to) => from !== bridge && to !== bridge && left.has(from) !== left.has(to),
      );
    },
  },
];

function paused(victims: readonly Member[]): () => void {
  for (const victim of victims) victim.pause();
  return () => {
    for (const victim of victims) victim.resume();
  };
}

function parted(
  { members, network }: Cluster,
  isCut: (from: number, to: number) => boolean,
): () => void {
  for (const [from, sender] of members.entries()) {
    for (const [to, receiver] of members.entries())
      if (from !== to && isCut(from, to)) network.cut(sender, receiver);
  }
  return () => {
    network.heal();
  };
}

/**
 * Injects faults, with recovery periods between them, until `isOver` returns true. Returns how often each fault
 * occurred.
 */
export async function disturb(
  cluster: Cluster,
  random: Random,
  isOver: () => boolean,
): Promise<ReadonlyMap<string, number>> {
  const possible = faults.filter(({ sizeMin = 0 }) => cluster.members.length >= sizeMin);
  const counts = new Map<string, number>();
  while (!isOver()) {
    const fault = random.pick(possible);
    counts.set(fault.name, (counts.get(fault.name) ?? 0) + 1);
    const end = await fault.begin(cluster, random);
    await pause(random.between(200, 3_000));
    end();
    await pause(random.between(300, 2_500));
  }
  return counts;
}

/** Ends all faults, waits until all members have the same latest revision and the same data, and returns that revision. */
export function settle({ members, network }: Cluster): Promise<number> {
  network.heal();
  for (const member of members) {
    member.resume();
    if (!member.isRunning) member.launch();
  }
  return eventually(async () => {
    // A linearizable read makes each member catch up.
    await Promise.all(members.map(({ client }) => client.revision()));
    const [first, ...others] = await Promise.all(members.map(({ client }) => client.hash()));
    for (const other of others) deepStrictEqual(other, first);
    return Number(first?.revision);
  });
}
