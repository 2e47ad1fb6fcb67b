/** The faults of the suite `clients`. */
import { setTimeout as delay } from 'node:timers/promises';
import type { Cluster, Member, PacketNetwork } from '@kv/harness';

export interface Scene {
  readonly cluster: Cluster;
  readonly network: PacketNetwork;
  /** The member on which the clients begin, and its address. */
  readonly target: Member;
  readonly address: string;
}

export interface Fault {
  /** Begins the fault. After `seconds`, the round heals disks and links, and starts the members that do not run. */
  readonly begin: (scene: Scene) => Promise<void> | void;
  readonly seconds: number;
  /** The fault recurs at this interval. */
  readonly periodMs?: number;
  /** The role of the target. The default is a follower. */
  readonly hitsLeader?: boolean;
  /** Whether the cluster cannot serve during the fault, so that the time until service counts from its end. */
  readonly isClusterWide?: true;
  /** Whether clients also connect through the DNS name and through HAProxy. */
  readonly hasAllRoutes?: true;
  /** The TTL of a lease that is granted at the start and never renewed. */
  readonly abandonedSeconds?: number;
}

const LOSS_PERCENT = 30;
const PAUSE_MS = 700;
const ABANDONED_SECONDS = 15;
/** This is a little shorter than the abandoned lease's TTL, so that every TTL has a whole pause. */
const PAUSE_INTERVAL_MS = 14_000;
const PAUSES = 4;

function stall({ target }: Scene): void {
  target.disk.stall();
}

function cut({ network, address }: Scene): void {
  network.isolate(address);
}

function lose({ network, address }: Scene): void {
  network.lose(address, LOSS_PERCENT);
}

function cutAll({ network }: Scene): void {
  for (const { address } of network.hosts) network.isolate(address);
}

async function pauseLeaders({ cluster }: Scene): Promise<void> {
  const pauses = Array.from({ length: PAUSES }, async (_, n) => {
    await delay(n * PAUSE_INTERVAL_MS);
    const leader = await cluster.leader();
    leader.pause();
    await delay(PAUSE_MS);
    leader.resume();
  });
  await Promise.all(pauses);
}

async function killOthers({ cluster, target }: Scene): Promise<void> {
  await Promise.all(cluster.members.filter((each) => each !== target).map((each) => each.kill()));
}

const onBothRoles = (name: string, fault: Fault): Record<string, Fault> => ({
  [`follower-${name}`]: fault,
  [`leader-${name}`]: { ...fault, hitsLeader: true },
});

export const FAULTS: Readonly<Record<string, Fault>> = {
  'no-fault': { begin: () => undefined, seconds: 2, hasAllRoutes: true },
  ...onBothRoles('short-stall', { begin: stall, seconds: 5 }),
  ...onBothRoles('long-stall', { begin: stall, seconds: 30, hasAllRoutes: true }),
  ...onBothRoles('cut-off', { begin: cut, seconds: 30, hasAllRoutes: true }),
  ...onBothRoles('lossy', { begin: lose, seconds: 60 }),
  pauses: {
    begin: pauseLeaders,
    seconds: 50,
    periodMs: PAUSE_INTERVAL_MS,
    hitsLeader: true,
    abandonedSeconds: ABANDONED_SECONDS,
  },
  'all-cut-3s': { begin: cutAll, seconds: 3, isClusterWide: true },
  'all-cut-30s': { begin: cutAll, seconds: 30, isClusterWide: true },
  'lost-quorum': { begin: killOthers, seconds: 180, isClusterWide: true },
};
