/** Visits every state of a scenario, breadth first, so that a violation comes with a shortest way to it. */
import { activeIdAt, clusterMoves, memberAt, notingUse } from './cluster.ts';
import { faultMoves } from './operator.ts';
import { Process } from './process.ts';
import { Hashes } from './fingerprints.ts';
import { Scenario, type Setting } from './scenarios.ts';
import { ADDRESSES, isLasting, hashOfWorld, type Fault, type Move, type World } from './world.ts';

/** The faults that happen at most once in a run. The others are limited only by the sum of all. */
const SINGLE: readonly Fault[] = ['rollback', 'damage', 'fullDisk', 'remove', 'add', 'stranger'];

export interface Bounds {
  readonly faults: number;
  /** If set, faults hit only this address, which allows more of them in the same time. */
  readonly at?: number | undefined;
}

export interface Result {
  readonly states: number;
  /** How often each documented gap was entered. */
  readonly gaps: ReadonlyMap<string, number>;
  /** The labels of the moves that occurred. */
  readonly labels: ReadonlySet<string>;
  /** The broken promise, followed by the moves that lead to it. */
  readonly violation?: readonly string[];
}

interface Trail {
  readonly label: string;
  readonly before: Trail | undefined;
}

type Step = readonly [World, Trail | undefined];

class Search {
  readonly #scenario: Scenario;
  readonly #bounds: Bounds;
  readonly #processes: readonly Process[];
  readonly #healing = new Hashes();

  constructor(setting: Setting, bounds: Bounds) {
    this.#scenario = new Scenario(setting);
    this.#bounds = bounds;
    this.#processes = ADDRESSES.map(
      (at) => new Process(this.#scenario, at, (world) => this.#allows(world, 'loss', at)),
    );
  }

  run(): Result {
    const visited = new Hashes();
    const gaps = new Map<string, number>();
    const labels = new Set<string>();
    const result = (violation?: readonly string[]): Result => ({
      states: visited.size,
      gaps,
      labels,
      ...(violation && { violation }),
    });
    // All states with n faults are visited before any with n + 1.
    for (let entries: Step[] = [[this.#scenario.start, undefined]]; entries.length > 0;) {
      let level = entries.filter(([world]) => visited.add(hashOfWorld(world)));
      const sick = level.find(([world]) => !this.#heals(world));
      if (sick !== undefined)
        return result(['the cluster does not become healthy again', ...labelsOf(sick[1])]);
      const pending = new Hashes();
      entries = [];
      while (level.length > 0) {
        const next: Step[] = [];
        for (const [world, before] of level) {
          for (const { label, to, fault, at } of this.#moves(world)) {
            if (fault !== undefined && !this.#allows(world, fault, at)) continue;
            const trail = { label, before };
            if ('violation' in to) return result([to.violation, ...labelsOf(trail)]);
            labels.add(label);
            if ('gap' in to) gaps.set(to.gap, (gaps.get(to.gap) ?? 0) + 1);
            else if (fault === undefined) {
              const reached = notingUse(to);
              if (visited.add(hashOfWorld(reached))) next.push([reached, trail]);
            } else {
              const reached = notingUse({ ...to, faults: [...to.faults, fault].sort() });
              if (pending.add(hashOfWorld(reached))) entries.push([reached, trail]);
            }
          }
        }
        level = next;
      }
    }
    return result();
  }

  *#moves(world: World): Iterable<Move> {
    for (const process of this.#processes) yield* process.moves(world);
    yield* clusterMoves(this.#scenario, world);
    if (world.faults.length < this.#bounds.faults) yield* faultMoves(this.#scenario, world);
  }

  #allows({ faults }: World, fault: Fault, at: number | undefined): boolean {
    if ((this.#bounds.at ?? at) !== at) return false;
    return (
      faults.length < this.#bounds.faults && !(SINGLE.includes(fault) && faults.includes(fault))
    );
  }

  /**
   * Safety alone would hold for machines that always wait. So if at most one member has lost data and no operator has interfered, a fair
   * run without further faults must end with three voters.
   */
  #heals(start: World): boolean {
    const { autopilot, isRunning, formed } = this.#scenario.setting;
    const others = start.faults.filter((fault) => isLasting(fault) && fault !== 'redeploy');
    // A removed member must return once it is deployed anew.
    const returns =
      others.join() === 'remove' &&
      start.faults.includes('redeploy') &&
      start.slots.every(
        ({ disk }, at) => disk.isSpent !== true || memberAt(start.raft.committed, at),
      );
    const isRepairable =
      others.length === 1 &&
      autopilot &&
      isRunning &&
      formed !== 'grown' &&
      ['wipe', 'rollback', 'damage'].includes(others.join());
    if (others.length > 0 && !isRepairable && !returns) return true;
    let world = start;
    for (const passed = new Set<number>(); ;) {
      if (isHealthy(world)) return true;
      const key = hashOfWorld(world);
      if (passed.has(key)) return false;
      passed.add(key);
      // A run that fails ends the search, so every state that an earlier run has passed does heal.
      if (!this.#healing.add(key)) return true;
      const actors = [
        ...this.#processes.map((process) => (now: World) => process.moves(now)),
        (now: World) => clusterMoves(this.#scenario, now),
      ];
      for (const movesOf of actors) {
        const [move] = [...movesOf(world)].filter(({ fault }) => fault === undefined);
        if (move === undefined) continue;
        if (!('slots' in move.to)) return true;
        world = notingUse(move.to);
      }
    }
  }
}

function isHealthy(world: World): boolean {
  const { members, repairs } = world.raft.committed;
  const ids = ADDRESSES.map((at) => activeIdAt(world, at));
  const voters = members.filter(
    ({ id, isLearner, clientUrls }) => !isLearner && clientUrls.length > 0 && ids.includes(id),
  );
  return voters.length === 3 && repairs.current === undefined;
}

function labelsOf(last: Trail | undefined): readonly string[] {
  const labels = [];
  for (let trail = last; trail; trail = trail.before) labels.unshift(trail.label);
  return labels;
}

export function explore(setting: Setting, bounds: Bounds): Result {
  return new Search(setting, bounds).run();
}
