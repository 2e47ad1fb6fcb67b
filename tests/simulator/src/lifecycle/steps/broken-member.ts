/** The ending of some seeds: one of three members loses its links for good, and the backup must go on without it. */
import type { Break } from '../world/cluster.js';
import type { Step } from './scene.js';
import { awaitBackup, writeSome } from './traffic.js';

const BREAKS: readonly Break[] = ['alone', 'deaf', 'mute'];
const ROUNDS = 3;

export const breakMember: Step = async (scene) => {
  const { world } = scene;
  const { chance } = world;
  const cluster = scene.clusters.find(({ running }) => running.length === 3);
  if (cluster === undefined) return;
  await writeSome(world, cluster, 1);
  // The leader is the one that writes the backup, and it does not know at once that it has been replaced.
  const machine = chance.happens(0.7) ? await cluster.leader() : chance.pick(cluster.running);
  const kind = chance.pick(BREAKS);
  world.log(`${machine.name} is ${kind} for good`);
  cluster.breakLinks(machine, kind);
  for (let round = 0; round < ROUNDS; round++) {
    await writeSome(world, cluster, 2);
    await awaitBackup(world, cluster);
  }
  world.counts.count('break a member for good', 'succeeded');
};
