/**
 * Draws the options of a simulation from its seed (swarm testing): the numbers of members and clients, which faults
 * occur and how often, the behaviour of the network and the disks, and the members' configuration. Most seeds have only
 * a few kinds of faults, so that each kind is explored deeply. Some have all of them.
 */
import type { MemberConfig } from '@kv/member';
import type { Pace } from '@kv/member/testing';
import { Chance } from './chance.js';
import type { NetworkConditions } from './network.js';
import { mistakes, type OperatorOptions } from './operator/actions.js';
import { drawPace } from './pace.js';

export const faultKinds = [
  /** Power fails between two events, and later returns. */
  'powerCut',
  /** Power fails in the middle of an event, at a randomly chosen disk operation. */
  'powerCutInWrite',
  /** Power fails in the middle of a store transaction. */
  'powerCutInStore',
  /** Power fails on all machines at once. */
  'blackout',
  /** The process is killed, and later restarted. */
  'kill',
  /** The process is suspended, and later resumed. */
  'pause',
  /** One machine is cut off from all other members. */
  'isolation',
  /** One link, or all links of a machine, are cut in one direction only. */
  'oneWay',
  /** The cluster is partitioned into two halves. */
  'split',
  /** The links of a machine are cut one by one, and restored in a different order. */
  'swizzle',
  /** Clients cannot reach a machine, or do not get its responses. */
  'clientCut',
  'slowDisk',
  'fullDisk',
  /** A write, a sync or a rename fails with an I/O error. */
  'diskError',
  'wallClock',
  /** An operator transfers leadership to another member. */
  'transfer',
  /** A learner that never starts is added, given another peer URL, or removed. */
  'membership',
  /** An operator calls HashKV, Defragment or Status. */
  'maintenance',
  /** An operator adds, promotes, updates, removes and replaces real members. */
  'churn',
  /** Power fails right after a member has sent a vote, and returns almost immediately. */
  'voteCut',
  /** The links of a machine are cut, and senders get "connection refused", as from a firewall that rejects packets. */
  'reject',
  /** The process gets little CPU time: it stalls again and again, in the middle of its queue of events. */
  'starvation',
  /** The store applies backpressure, as SQLite does while its writer thread lags. */
  'slowStore',
  /** One client sends hundreds of requests to one member at once, while the others go on. */
  'burst',
] as const;

/** The faults that damage a disk. They hit only a minority of the members. */
export const damageKinds = [
  /** A member is restarted on an earlier copy of its disk. */
  'rollback',
  /** A bit flips in a member's store or WAL. */
  'bitFlip',
  /** A value in a member's store changes together with its checksums, as through a bug. */
  'alteration',
  /** A member is restarted with an empty disk and its usual flags. */
  'wipe',
] as const;
export type FaultKind = (typeof faultKinds)[number];
export type DamageKind = (typeof damageKinds)[number];

export const isDamage = (kind: FaultKind | DamageKind): kind is DamageKind =>
  damageKinds.some((each) => each === kind);

/**
 * The options for a rolling upgrade: some members start on the older release, and are upgraded one by one, keeping
 * their disks.
 */
export interface Upgrades {
  /** The number of machines that start on the older release. */
  readonly olderMachines: number;
  /** The mean time between two upgrades. */
  readonly everyMs: number;
}

/** The options for access control: each client is a separate user, and roles and permissions change constantly. */
export interface Users {
  /** The mean time between two changes of users or roles. Access control is enabled after the first few. */
  readonly everyMs: number;
}

export interface SimulationOptions {
  readonly seed: number;
  readonly machines: number;
  /** The rolling upgrade to simulate. If absent, all members run the current release. */
  readonly upgrades?: Upgrades;
  /** The changes of users and roles to simulate. If absent, access control stays disabled. */
  readonly users?: Users;
  readonly clients: number;
  /** The number of clients that use locks and elections. The default is 0. */
  readonly lockers?: number;
  /**
   * The mean time between two requests to disable or enable revision times. If absent or 0, there are no such requests.
   */
  readonly featureSwitchEveryMs?: number;
  /** The mean time between two changes of quotas by prefix. If absent or 0, there are no quotas. */
  readonly quotaEveryMs?: number;
  /** The mean time between two ailments of members (`sickness/`). If present, the simulation begins with a trial of availability. */
  readonly outbreakEveryMs?: number;
  /** The leader priority of each machine. If present, the simulation ends by checking that the leadership comes to rest. */
  readonly priorities?: readonly number[];
  readonly watchers: number;
  /** The mean pause between a client's requests. */
  readonly thinkMs: number;
  /** The duration of the phase in which faults are injected. */
  readonly safetyMs: number;
  readonly network: NetworkConditions;
  /** The range of a disk sync's duration, with both ends inclusive. */
  readonly syncMs: readonly [number, number];
  /** The speed of each machine's clock, in local milliseconds per simulated millisecond. */
  readonly clockRates: readonly number[];
  /** How long the work of each machine takes. */
  readonly paces: readonly Pace[];
  /** The mean time between two faults of each kind. Kinds that are not in the map never occur. */
  readonly faultEveryMs: ReadonlyMap<FaultKind, number>;
  /** The same for damage to disks. A caller that overrides `faultEveryMs` gets no damage unless it sets this too. */
  readonly damageEveryMs?: ReadonlyMap<DamageKind, number>;
  /** Whether a majority of the disks is damaged at the very end, to check that `--autopilot` then discards nothing. */
  readonly damagesMajority?: boolean;
  /** Whether more voters than the cluster can spare find damage at the same moment, at the very end. Ignored with `--autopilot`. */
  readonly damagesSimultaneously?: boolean;
  /** Whether a minority of the voters breaks for good at the very end, unless disks are damaged then. */
  readonly breaksMinority?: boolean;
  /** The careless operator, who needs `autopilot` in the configuration. If absent, there is none. */
  readonly operator?: OperatorOptions | undefined;
  /** Whether the founders of a strict founding build an initial state, as for a restore. It is empty, because the checkers begin with an empty store. */
  readonly hasInitialState?: boolean;
  readonly config: Partial<MemberConfig>;
  /**
   * The maximum number of batches that share one commit of the store. It determines how much of the store a killed
   * process loses.
   */
  readonly commitBatchesMax: number;
}

/**
 * The range from which the mean time between faults is drawn, before it is scaled by how many kinds of faults the seed
 * has.
 */
const FAULT_EVERY_MS: readonly [number, number] = [1500, 8000];
const CHURN_EVERY_MS: readonly [number, number] = [300, 3000];
/** A burst has as many requests as the rest of a seed, so bursts are rare. */
const BURST_EVERY_MS: readonly [number, number] = [5000, 15_000];
const UPGRADE_EVERY_MS: readonly [number, number] = [500, 4000];
const USERS_EVERY_MS: readonly [number, number] = [50, 500];
const FEATURE_SWITCH_EVERY_MS: readonly [number, number] = [300, 4000];
const CLOCK_RATES: readonly number[] = [0.8, 0.9, 1, 1, 1.1, 1.2];

export function drawOptions(seed: number, chance: Chance): SimulationOptions {
  // Quotas and a broken minority follow from the seed alone, so that they change no other option.
  const drawn = {
    ...withLoad(drawUndamaged(seed, chance), new Chance(seed, 1)),
    ...(seed % 5 === 2 && { quotaEveryMs: 300 }),
    ...(seed % 19 === 4 && { breaksMinority: true }),
  };
  // Damage is drawn last, so that it does not change the seed's other options.
  if (!chance.happens(0.25)) return drawn;
  const damageEveryMs = new Map([[chance.pick(damageKinds), chance.between(...FAULT_EVERY_MS)]]);
  return { ...drawn, damageEveryMs };
}

/**
 * Turns a seed's options into those of a cluster with `--autopilot` whose disks are damaged often. The careless operator takes the place
 * of the fault `churn`. Faults go on for longer, because a repair takes several seconds.
 */
export function withAutopilot(options: SimulationOptions, chance: Chance): SimulationOptions {
  const kinds = chance.shuffled(damageKinds).slice(0, chance.between(1, damageKinds.length));
  return {
    ...options,
    machines: Math.max(3, options.machines),
    safetyMs: options.safetyMs + 10_000,
    faultEveryMs: new Map([...options.faultEveryMs].filter(([kind]) => kind !== 'churn')),
    damageEveryMs: new Map(kinds.map((kind) => [kind, chance.between(1000, 3000) * kinds.length])),
    damagesMajority: chance.happens(0.2),
    config: { ...options.config, autopilot: true, strictFounding: chance.happens(0.3) },
    operator: {
      mistakes: chance.shuffled(mistakes).slice(0, chance.pick([2, 3, 5, mistakes.length])),
      everyMs: chance.between(500, 4000),
      foundsAlone: chance.happens(0.3),
      hasBackup: chance.happens(0.3),
    },
  };
}

/** Turns a seed's options into those of a cluster with sick members. Most have `--step-aside`, and half of them have no other faults. */
export function withSickness(options: SimulationOptions, chance: Chance): SimulationOptions {
  return {
    ...options,
    machines: Math.max(3, options.machines),
    safetyMs: chance.between(5000, 12_000),
    outbreakEveryMs: chance.between(1000, 4000),
    ...(chance.happens(0.5) && { faultEveryMs: new Map() }),
    config: { ...options.config, stepAside: chance.happens(0.8) },
  };
}

/** Gives the members of a seed random leader priorities, and a probation so short that handovers happen among the faults. */
export function withPriorities(options: SimulationOptions, chance: Chance): SimulationOptions {
  const machines = Math.max(3, options.machines);
  return {
    ...options,
    machines,
    priorities: Array.from({ length: machines }, () => chance.between(0, 3) - 1),
    config: { ...options.config, leaderProbationMs: chance.pick([300, 1000]) },
  };
}

export function withFaults(
  options: SimulationOptions,
  added: Iterable<readonly [FaultKind | DamageKind, number]>,
): SimulationOptions {
  const faultEveryMs = new Map(options.faultEveryMs);
  const damageEveryMs = new Map(options.damageEveryMs);
  for (const [kind, everyMs] of added) {
    if (isDamage(kind)) damageEveryMs.set(kind, everyMs);
    else faultEveryMs.set(kind, everyMs);
  }
  return { ...options, faultEveryMs, damageEveryMs };
}

type Unloaded = Omit<SimulationOptions, 'paces'>;

/** Adds the speed of the machines, and the faults that make them busy. Half of the clusters have machines of equal speed. */
function withLoad(options: Unloaded, chance: Chance): SimulationOptions {
  const paces = Array.from({ length: chance.pick([1, options.machines]) }, () => drawPace(chance));
  const faultEveryMs = new Map(options.faultEveryMs);
  if (chance.happens(0.35)) faultEveryMs.set('starvation', chance.between(...FAULT_EVERY_MS));
  if (chance.happens(0.25)) faultEveryMs.set('slowStore', chance.between(...FAULT_EVERY_MS));
  if (chance.happens(0.1)) faultEveryMs.set('burst', chance.between(...BURST_EVERY_MS));
  return { ...options, paces, faultEveryMs };
}

function drawUndamaged(seed: number, chance: Chance): Unloaded {
  const cluster = drawCluster(seed, chance);
  const drawn = chance.happens(0.3) ? { ...cluster, lockers: chance.between(2, 4) } : cluster;
  // This is drawn after the rest, so that it does not change the seed's other options.
  if (!chance.happens(drawn.upgrades === undefined ? 0.25 : 0.6)) return drawn;
  return { ...drawn, featureSwitchEveryMs: chance.between(...FEATURE_SWITCH_EVERY_MS) };
}

function drawCluster(seed: number, chance: Chance): Unloaded {
  const machines = chance.pick([1, 3, 3, 3, 3, 5]);
  const drifts = chance.happens(0.3);
  const options = {
    seed,
    machines,
    clients: chance.between(2, 5),
    watchers: chance.between(1, 3),
    thinkMs: chance.between(30, 150),
    safetyMs: chance.between(8000, 20_000),
    network: drawNetwork(chance),
    syncMs: chance.pick<readonly [number, number]>([
      [1, 2],
      [1, 10],
      [5, 40],
    ]),
    clockRates: Array.from({ length: machines }, () => (drifts ? chance.pick(CLOCK_RATES) : 1)),
    faultEveryMs: drawFaults(chance),
    // The window follows from the seed alone, so that it changes no other choice.
    config: { ...drawConfig(chance), commitWindowMs: seed % 4 === 3 ? 40 : 0 },
  };
  // The following options are drawn after the others, so that they do not change the seed's earlier choices.
  const faultEveryMs = new Map(options.faultEveryMs);
  if (chance.happens(0.35)) faultEveryMs.set('churn', chance.between(...CHURN_EVERY_MS));
  if (chance.happens(0.15)) faultEveryMs.set('voteCut', chance.between(...FAULT_EVERY_MS));
  const damage = chance.happens(0.2) ? chance.pick([0.1, 0.5]) : 0;
  const commitBatchesMax = chance.pick([1, 3, 64]);
  if (chance.happens(0.25)) faultEveryMs.set('reject', chance.between(...FAULT_EVERY_MS));
  const network = { ...options.network, damage };
  const drawn = { ...options, faultEveryMs, network, commitBatchesMax };
  if (!chance.happens(0.25)) {
    if (!chance.happens(0.25)) return drawn;
    return { ...drawn, users: { everyMs: chance.between(...USERS_EVERY_MS) } };
  }
  const everyMs = chance.between(...UPGRADE_EVERY_MS);
  const revisionTimesIntervalMs = chance.pick([200, 1000]);
  const config = { ...options.config, revisionTimesIntervalMs };
  return { ...drawn, config, upgrades: { olderMachines: chance.between(0, machines), everyMs } };
}

function drawNetwork(chance: Chance): NetworkConditions {
  const lossy = chance.happens(0.4);
  return {
    loss: lossy ? chance.pick([0.01, 0.05, 0.2]) : 0,
    duplication: chance.happens(0.3) ? chance.pick([0.01, 0.1]) : 0,
    delayMs: chance.pick<readonly [number, number]>([
      [0.2, 1],
      [0.5, 10],
      [5, 60],
    ]),
    straggling: chance.happens(0.3) ? chance.pick([0.002, 0.02]) : 0,
    reordering: chance.happens(0.4),
    damage: 0,
  };
}

/** The kinds of faults that are drawn separately, so that they do not change the seed's other choices. */
const DRAWN_LATER: ReadonlySet<FaultKind> = new Set([
  'churn',
  'voteCut',
  'reject',
  'starvation',
  'slowStore',
  'burst',
]);

function drawFaults(chance: Chance): ReadonlyMap<FaultKind, number> {
  // One seed in ten has none of these faults, and one in five has all of them.
  const share = chance.pick([0, 0.15, 0.15, 0.3, 0.3, 0.3, 0.5, 0.5, 1, 1]);
  const drawn = new Map<FaultKind, number>();
  for (const kind of faultKinds) {
    if (DRAWN_LATER.has(kind)) continue;
    const everyMs = chance.between(...FAULT_EVERY_MS);
    if (chance.happens(share)) drawn.set(kind, everyMs * (0.5 + share * 3));
  }
  return drawn;
}

function drawConfig(chance: Chance): Partial<MemberConfig> {
  return {
    snapshotCount: chance.pick([10, 20, 100, 10_000]),
    // A member that is further behind than this needs a snapshot.
    snapshotCatchupEntries: chance.pick([5, 20, 5000]),
    maxWals: chance.pick([1, 5]),
    maxSnapshots: chance.pick([1, 5]),
    compactionBatchLimit: chance.pick([3, 1000]),
    preVote: chance.happens(0.8),
    initialElectionTickAdvance: chance.happens(0.8),
    leaseCheckpointIntervalMs: chance.happens(0.5) ? 1000 : 300_000,
    watchProgressNotifyIntervalMs: chance.pick([200, 2000]),
    // The strict check refuses membership changes after recent disconnections, which under many faults means always. So
    // it is off in most seeds.
    strictReconfigCheck: chance.happens(0.3),
  };
}
