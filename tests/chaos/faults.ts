/** The faults that are injected while the clients run. They occur one at a time, each for a limited period. */
import type { ChaosCluster, ChaosMember } from './chaos-cluster.js';
import { pause } from './clients.js';
import type { Random } from './random.js';

interface Fault {
  readonly name: string;
  /** The smallest cluster size for which this fault makes sense. */
  readonly sizeMin?: number;
  /** Starts the fault, and returns a function that ends it. */
  readonly begin: (cluster: ChaosCluster, random: Random) => Promise<() => void> | (() => void);
}

const nothing = (): void => undefined;

const faults: readonly Fault[] = [
  {
    name: 'kill one',
    begin: async ({ members }, random) => {
      const victim = random.pick(members);
      await victim.kill();
      return () => {
        victim.start();
      };
    },
  },
  {
    name: 'crash loop',
    begin: async ({ members }, random) => {
      const victim = random.pick(members);
      for (let round = 0; round < 3; round += 1) {
        await victim.kill();
        victim.start();
        await pause(random.between(20, 200));
      }
      await victim.kill();
      return () => {
        victim.start();
      };
    },
  },
  {
    name: 'power cut',
    begin: async ({ members }) => {
      await Promise.all(members.map((member) => member.kill()));
      for (const member of members) member.start();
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
      const victim = random.pick(cluster.members);
      return parted(cluster, (from, to) => (from === victim.index) !== (to === victim.index));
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
      const victim = random.pick(cluster.members);
      return parted(cluster, (_, to) => to === victim.index);
    },
  },
  {
    name: 'one hears and does not send',
    begin: (cluster, random) => {
      const victim = random.pick(cluster.members);
      return parted(cluster, (from) => from === victim.index);
    },
  },
  {
    name: 'bridge',
    sizeMin: 5,
    begin: (cluster, random) => {
      const bridge = random.pick(cluster.members).index;
      const others = cluster.members.filter(({ index }) => index !== bridge);
      const left = new Set(others.slice(0, others.length / 2).map(({ index }) => index));
      return parted(
        cluster,
        (from, to) => from !== bridge && to !== bridge && left.has(from) !== left.has(to),
      );
    },
  },
];

function paused(victims: readonly ChaosMember[]): () => void {
  for (const victim of victims) victim.pause();
  return () => {
    for (const victim of victims) victim.resume();
  };
}

function parted(
  { members, network }: ChaosCluster,
  isCut: (from: number, to: number) => boolean,
): () => void {
  for (const { index: from } of members) {
    for (const { index: to } of members) if (from !== to && isCut(from, to)) network.cut(from, to);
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
  cluster: ChaosCluster,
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
