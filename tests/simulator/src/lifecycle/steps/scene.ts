/** What the steps of a seed work on: the clusters that exist now, and the copies of disks that they can be rolled back to. */
import { cpSync } from 'node:fs';
import { EMPTY_STATE } from '../model/state.js';
import { Timeline } from '../model/timeline.js';
import { Cluster } from '../world/cluster.js';
import type { World } from '../world/world.js';

/** The disks of all members of a cluster at one instant, as a hypervisor copies them. */
export interface DiskCopies {
  readonly cluster: Cluster;
  readonly timeline: Timeline;
  readonly disks: readonly { readonly name: string; readonly path: string }[];
}

/** Between two steps, every cluster runs and has a leader. */
export class Scene {
  readonly world: World;
  readonly clusters: Cluster[] = [];
  readonly copies: DiskCopies[] = [];
  /** The cluster that has taken the place of each one that is gone. */
  readonly #successors = new Map<Cluster, Cluster>();

  constructor(world: World) {
    this.world = world;
  }

  anyCluster(): Cluster {
    return this.world.chance.pick(this.clusters);
  }

  /** A cluster with the usual flags and empty disks. It is not started. */
  emptyCluster(): Cluster {
    const { world } = this;
    const cluster = new Cluster(world, Timeline.startingWith(EMPTY_STATE, world.time.nowMs));
    for (const { name } of world.settings.founders) cluster.add(name, world.newPath(name));
    return cluster;
  }

  /** `old` must not be running any more. */
  replace(old: Cluster, next: Cluster): void {
    this.clusters[this.clusters.indexOf(old)] = next;
    this.#successors.set(old, next);
  }

  /** The cluster that now runs on the machines of this one. */
  successorOf(cluster: Cluster): Cluster {
    const next = this.#successors.get(cluster);
    return next === undefined ? cluster : this.successorOf(next);
  }

  copyOf(directory: string, name: string): string {
    const path = this.world.newPath(name);
    cpSync(directory, path, { recursive: true });
    return path;
  }

  /** Downtime is longer than the precision of a restore by time, so that a write that is dated at the restart shows. */
  passDowntime(): Promise<void> {
    return this.world.time.pass(this.world.chance.between(500, 6000));
  }
}

export type Step = (scene: Scene) => Promise<void>;
