/** What happens to running clusters on a bad day: crashes, lost and rolled-back disks, wrong clocks and a twin on the same folder. */
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { Cluster, memberOn, type Machine } from '../world/cluster.js';
import type { World } from '../world/world.js';
import type { DiskCopies, Scene, Step } from './scene.js';
import { awaitBackup, choosePut, writeSome } from './traffic.js';

const HOUR_MS = 3_600_000;
const YEAR_MS: number = 365 * 24 * HOUR_MS;
/** The last one lies in the future of the real clock too, which kvutl reads. */
const CLOCK_ERRORS_MS = [-24 * HOUR_MS, -HOUR_MS, HOUR_MS, YEAR_MS, 100 * YEAR_MS];
const HAND_OVER_MS = 5000;

const namesOf = (machines: readonly Machine[]): string =>
  machines.map(({ name }) => name).join(' ');

export const crash: Step = async (scene) => {
  const { world } = scene;
  const { chance, time, counts } = world;
  const cluster = scene.anyCluster();
  if (chance.happens(0.7)) await writeSome(world, cluster, 2);
  const leader = await cluster.leader();
  const victims = chance.pick([cluster.running, [leader], [chance.pick(cluster.running)]]);
  if (chance.happens(0.3) && world.settings.latencyMsMax > 0) {
    await time.passUntil(() => leader.process?.isBackingUp === true, 5000);
    await time.pass(chance.below(3 * world.settings.latencyMsMax));
  } else if (chance.happens(0.3)) {
    // The client of a write that a crash cuts short gets an error or nothing, and the write may still be applied.
    cluster.send(choosePut(world, cluster.timeline.newest.state), leader).catch(() => undefined);
    await time.settle(chance.below(6));
    counts.count('write', 'interrupted');
  }
  if (victims.includes(leader) && leader.process?.isBackingUp === true) {
    counts.count('back up', 'interrupted');
  }
  world.log(`  kill ${namesOf(victims)}`);
  await cluster.kill(victims);
  await scene.passDowntime();
  if (cluster.running.length > cluster.machines.length / 2) {
    await cluster.check();
    await writeSome(world, cluster, 4);
  }
  await cluster.startAll();
  counts.count('crash', 'succeeded');
};

/** A cluster of one member gets a new term by a clean restart. */
export const changeLeader: Step = async (scene) => {
  const { world } = scene;
  const cluster = scene.anyCluster();
  await writeSome(world, cluster, 1);
  const leader = await cluster.leader();
  if (cluster.machines.length > 1 && world.chance.happens(0.7)) {
    await world.time.finish(memberOn(leader).handOver(HAND_OVER_MS), 'a leadership transfer');
  } else {
    await cluster.stop([leader]);
    await scene.passDowntime();
  }
  await cluster.startAll();
  world.counts.count('change the leader', 'succeeded');
};

/** The backup folder cannot be reached for a while. The members cannot look at it either, whatever else happens to them meanwhile. */
export const cutOffFolder: Step = async (scene) => {
  const { world } = scene;
  world.folder.isReachable = false;
  if (world.chance.happens(0.4)) await rollBack(scene);
  await writeSome(world, scene.anyCluster(), 6);
  await scene.passDowntime();
  world.folder.isReachable = true;
  world.counts.count('cut off the folder', 'succeeded');
};

/** Kills `old`, starts `next` on its machines, and lets it back up, which is when it could harm the backups of `old`. */
async function succeed(scene: Scene, old: Cluster, next: Cluster, isForced = false): Promise<void> {
  const { world } = scene;
  await old.kill();
  await scene.passDowntime();
  for (const machine of next.machines) await next.start(machine, isForced);
  await next.check();
  scene.replace(old, next);
  if (world.chance.happens(0.6)) await writeSome(world, next);
  if (world.folder.isReachable && world.chance.happens(0.6)) await awaitBackup(world, next);
}

export const wipeDisks: Step = async (scene) => {
  await succeed(scene, scene.anyCluster(), scene.emptyCluster());
  scene.world.counts.count('wipe the disks', 'succeeded');
};

function takeCopies(scene: Scene, cluster: Cluster): DiskCopies {
  const disks = cluster.machines.map(({ name, dataDir }) => ({
    name,
    path: scene.copyOf(dataDir, 'copy'),
  }));
  const copies = { cluster, timeline: cluster.timeline.fork(), disks };
  scene.copies.push(copies);
  scene.world.log(`  copy the disks after entry ${copies.timeline.newest.entry}`);
  return copies;
}

export const copyDisks: Step = async (scene) => {
  const cluster = scene.anyCluster();
  await cluster.check();
  takeCopies(scene, cluster);
};

/** Copies that an earlier step has taken, or new ones after which the cluster has moved on. */
async function oldCopies(scene: Scene): Promise<DiskCopies> {
  const { world } = scene;
  if (scene.copies.length > 0 && world.chance.happens(0.7)) return world.chance.pick(scene.copies);
  const cluster = scene.anyCluster();
  await cluster.check();
  const copies = takeCopies(scene, cluster);
  await writeSome(world, cluster);
  await world.time.pass(world.chance.below(world.settings.backup.intervalMs));
  return copies;
}

/** All members go back together. A single member that forgets what it has acknowledged is outside of Raft's fault model. */
export const rollBack: Step = async (scene) => {
  const { world } = scene;
  const { cluster, timeline, disks } = await oldCopies(scene);
  world.log(`  roll back to entry ${timeline.newest.entry}`);
  const next = new Cluster(world, timeline.fork());
  for (const { name, path } of disks) next.add(name, scene.copyOf(path, name));
  await succeed(scene, scene.successorOf(cluster), next);
  world.counts.count('roll the disks back', 'succeeded');
};

/** One member goes on alone. An old copy of its disk stands for a member that had fallen behind. */
export const forceNewCluster: Step = async (scene) => {
  const { world } = scene;
  const current = scene.anyCluster();
  await current.check();
  const copies = world.chance.happens(0.5) ? await oldCopies(scene) : takeCopies(scene, current);
  const old = scene.successorOf(copies.cluster);
  await old.kill();
  const { name, path } = world.chance.pick(copies.disks);
  world.log(`  force ${name} after entry ${copies.timeline.newest.entry}`);
  const next = new Cluster(
    world,
    copies.timeline.fork(world.folder.model.histories.map((h) => h.id)),
  );
  const dataDir = scene.copyOf(path, name);
  // The disk may have been forced before. A start without the flag, which would have to come first, removes this record.
  rmSync(join(dataDir, 'member', 'force-flag'), { force: true });
  next.add(name, dataDir);
  await succeed(scene, old, next, true);
  world.counts.count('force a new cluster', 'succeeded');
};

export const startSecondCluster: Step = async (scene) => {
  if (scene.clusters.length > 1) return;
  const { world } = scene;
  const cluster = scene.emptyCluster();
  await cluster.startAll();
  scene.clusters.push(cluster);
  await writeSome(world, cluster);
  await awaitBackup(world, cluster);
  world.counts.count('start a second cluster', 'succeeded');
};

function setClocks(world: World, machines: readonly Machine[], errorMs: number): void {
  for (const { clock } of machines) clock.jump(world.time.nowMs + errorMs - clock.wallMs());
  world.log(`  the clock of ${namesOf(machines)} is off by ${errorMs} ms`);
}

/**
 * Clocks are set wrong, and mostly corrected later, either while the members run or while they are down. An error of a few seconds is
 * always corrected while they run: across a restart, no program can tell it from a shorter or longer downtime.
 */
export const jumpClock: Step = async (scene) => {
  const { world } = scene;
  const { chance } = world;
  const cluster = scene.anyCluster();
  const machines = chance.happens(0.5) ? cluster.machines : [await cluster.leader()];
  const isSmall = chance.happens(0.2);
  const set = async (errorMs: number): Promise<void> => {
    if (!isSmall && chance.happens(0.5)) await cluster.kill(machines);
    setClocks(world, machines, errorMs);
    await cluster.startAll();
    await writeSome(world, cluster, 2);
    await awaitBackup(world, cluster);
  };
  await set(chance.pick(isSmall ? [-8000, 8000] : CLOCK_ERRORS_MS));
  if (isSmall || chance.happens(0.8)) await set(0);
  world.counts.count('jump a clock', 'succeeded');
};
