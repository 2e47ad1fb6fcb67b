/** The steps of an ordinary day: clients write, the store is compacted, and the leader backs up. */
import { exceedsQuota, keysOf, revisionOf, type State, type Write } from '../model/state.js';
import { demand } from '../violation.js';
import type { Cluster } from '../world/cluster.js';
import { SECRET } from '../world/keys.js';
import type { World } from '../world/world.js';
import type { Step } from './scene.js';

const KEYS = ['w', 'x', 'y', 'z'];
/** A seed with quotas has these keys instead, below two nested prefixes. */
const TENANT_KEYS = ['w', 'w/1', 'w/2', 'w/3', 'x'];
const PREFIXES = ['w', 'w/'];
/** Large, so that the bytes of an id do not occur in another log entry by chance. */
const FIRST_LEASE = 7_000_000_000;
/** A full backup that has failed is tried again after five intervals. */
const BACKUP_INTERVALS_MAX = 10;

export function choosePut(world: World, state: State): Write {
  const { chance } = world;
  const lease = state.leases.length > 0 && chance.happens(0.3) ? chance.pick(state.leases) : 0;
  const value = `${world.keys.areUsed ? SECRET : ''}v${world.serial()}`;
  return { type: 'put', key: chance.pick(world.hasQuotas ? TENANT_KEYS : KEYS), value, lease };
}

function chooseWrite(world: World, cluster: Cluster): Write {
  const { chance } = world;
  const { state } = cluster.timeline.newest;
  // The first user or quota is refused until every member has said that it knows about them.
  const isComplete = cluster.running.length !== 2;
  if (world.hasQuotas && isComplete && chance.happens(state.quotas.length === 0 ? 0.5 : 0.1)) {
    const prefix = chance.pick(PREFIXES);
    const isDeleted = state.quotas.some((quota) => quota.prefix === prefix) && chance.happens(0.3);
    if (isDeleted) return { type: 'delete-quota', prefix };
    return { type: 'set-quota', prefix, keysMax: chance.between(1, 2) };
  }
  if (chance.happens(0.6)) return choosePut(world, state);
  const { leases, users } = state;
  const keys = keysOf(state);
  const choices: Write[] = [{ type: 'grant', lease: FIRST_LEASE + world.serial() }];
  if (isComplete) choices.push({ type: 'add-user', user: `user-${world.serial()}` });
  if (keys.length > 0) choices.push({ type: 'delete', key: chance.pick(keys).key });
  if (leases.length > 0) choices.push({ type: 'revoke', lease: chance.pick(leases) });
  if (isComplete && users.length > 0)
    choices.push({ type: 'delete-user', user: chance.pick(users) });
  return chance.pick(choices);
}

async function perform(world: World, cluster: Cluster, write: Write): Promise<void> {
  const isRefused = exceedsQuota(cluster.timeline.newest.state, write);
  await cluster.write(write);
  const { entry, state } = cluster.timeline.newest;
  world.log(`  ${Object.values(write).join(' ')}: entry ${entry}, revision ${revisionOf(state)}`);
  const operations: Partial<Record<Write['type'], string>> = {
    compact: 'compact',
    'set-quota': 'set a quota',
  };
  world.counts.count(operations[write.type] ?? 'write', isRefused ? 'refused' : 'succeeded');
}

/** Makes one to `countMax` writes. No time passes after the last one, so it is not backed up yet. */
export async function writeSome(world: World, cluster: Cluster, countMax = 3): Promise<void> {
  for (let left = world.chance.between(1, countMax); left > 0; left--) {
    await world.time.pass(world.chance.pick([0, 1, 300, 1200, 2500]));
    await perform(world, cluster, chooseWrite(world, cluster));
  }
}

/** Waits until the newest state of the cluster is in the backup folder, which it must be within a few intervals. */
export async function awaitBackup(world: World, { timeline }: Cluster): Promise<void> {
  const isBackedUp = (): boolean =>
    world.folder.model.histories.some(
      ({ files }) =>
        files.some(({ kind }) => kind === 'full') &&
        files.some(({ point }) => point === timeline.newest),
    );
  const patienceMs = BACKUP_INTERVALS_MAX * world.settings.backup.intervalMs;
  const isDone = await world.time.passUntil(isBackedUp, patienceMs);
  demand(isDone, 'progress', `entry ${timeline.newest.entry} was not backed up`);
  world.counts.count('back up', 'succeeded');
}

export const write: Step = (scene) => writeSome(scene.world, scene.anyCluster());

export const compact: Step = async (scene) => {
  const { world } = scene;
  const cluster = scene.anyCluster();
  const { state } = cluster.timeline.newest;
  if (state.compactRevision === revisionOf(state)) return;
  const revision = world.chance.between(state.compactRevision + 1, revisionOf(state));
  await perform(world, cluster, { type: 'compact', revision });
};

export const backUp: Step = async (scene) => {
  const { world } = scene;
  const cluster = scene.anyCluster();
  for (let rounds = world.chance.between(1, 3); rounds > 0; rounds--) {
    await writeSome(world, cluster, 2);
    await awaitBackup(world, cluster);
  }
  await world.time.pass(world.chance.below(world.settings.backup.intervalMs));
};
