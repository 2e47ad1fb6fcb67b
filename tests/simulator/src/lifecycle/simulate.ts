/** One seed of the lifecycle simulation: a cluster is founded, and then lives through a random sequence of steps. */
import type { OperationCounts } from './statistics.js';
import * as accidents from './steps/accidents.js';
import * as backupFolder from './steps/backup-folder.js';
import { breakMember } from './steps/broken-member.js';
import * as encryption from './steps/encryption.js';
import * as offline from './steps/offline.js';
import { recoverCluster, restore } from './steps/restore.js';
import { Scene, type Step } from './steps/scene.js';
import * as traffic from './steps/traffic.js';
import { Violation } from './violation.js';
import type { Defect } from './world/defect.js';
import { World } from './world/world.js';

export type StepName =
  | 'write'
  | 'compact'
  | 'back up'
  | 'crash'
  | 'change the leader'
  | 'cut off the folder'
  | 'wipe the disks'
  | 'copy the disks'
  | 'roll the disks back'
  | 'force a new cluster'
  | 'start a second cluster'
  | 'jump a clock'
  | 'harm a backup file'
  | 'verify'
  | 'list'
  | 'delete a history'
  | 'restore'
  | 'recover a cluster'
  | 'damage a store row'
  | 'convert'
  | 'export and take over'
  | 'change the recipients'
  | 'restore without the key';

export interface LifecycleSettings {
  readonly defect?: Defect;
  /** The steps to choose from, so that a short test reaches a rare one. Default: all. */
  readonly steps?: readonly StepName[];
  /** Receives each line of the trace as it happens. */
  readonly print?: (line: string) => void;
}

export interface LifecycleResult {
  readonly violation: Violation | undefined;
  readonly counts: OperationCounts;
  readonly lines: readonly string[];
  /** The same for every run of a seed. */
  readonly traceHash: string;
}

/** Each step with its weight. Those that start worker threads are rare, because they cost ten times as much as the others. */
const STEPS: Readonly<Record<StepName, readonly [weight: number, step: Step]>> = {
  write: [12, traffic.write],
  compact: [6, traffic.compact],
  'back up': [20, traffic.backUp],
  crash: [16, accidents.crash],
  'change the leader': [6, accidents.changeLeader],
  'cut off the folder': [4, accidents.cutOffFolder],
  'wipe the disks': [4, accidents.wipeDisks],
  'copy the disks': [4, accidents.copyDisks],
  'roll the disks back': [6, accidents.rollBack],
  'force a new cluster': [4, accidents.forceNewCluster],
  'start a second cluster': [4, accidents.startSecondCluster],
  'jump a clock': [6, accidents.jumpClock],
  'harm a backup file': [12, backupFolder.harmBackupFile],
  verify: [8, backupFolder.verify],
  list: [4, backupFolder.list],
  'delete a history': [4, backupFolder.deleteHistory],
  restore: [12, restore],
  'recover a cluster': [6, recoverCluster],
  'damage a store row': [4, offline.damageStore],
  convert: [1, offline.convert],
  'export and take over': [2, offline.exportAndTakeOver],
  'change the recipients': [16, encryption.changeRecipients],
  'restore without the key': [4, encryption.restoreWithoutKey],
};
const NEED_KEYS: readonly StepName[] = ['change the recipients', 'restore without the key'];

const FAVOR = 5;
const STEPS_MIN = 3;
const STEPS_MAX = 9;

export async function simulateLifecycle(
  seed: number,
  { defect, print, steps = Object.keys(STEPS) as StepName[] }: LifecycleSettings = {},
): Promise<LifecycleResult> {
  const world = new World(seed, defect, print);
  let violation: Violation | undefined;
  try {
    const possible = steps.filter((name) => world.keys.areUsed || !NEED_KEYS.includes(name));
    await live(world, possible.length > 0 ? possible : ['write'], seed % 4 < 2);
  } catch (cause) {
    violation =
      cause instanceof Violation ? cause : new Violation('member-exited', String(cause), { cause });
  }
  const { counts, lines, traceHash } = world;
  await world.close();
  return { violation, counts, lines, traceHash };
}

async function live(
  world: World,
  steps: readonly StepName[],
  breaksMember: boolean,
): Promise<void> {
  const { chance, settings } = world;
  const scene = new Scene(world);
  const perform = async (name: StepName): Promise<void> => {
    const [, step] = STEPS[name];
    world.log(name);
    await step(scene);
  };
  world.log(JSON.stringify({ ...settings, founders: settings.founders.length }));
  const first = scene.emptyCluster();
  await first.startAll();
  scene.clusters.push(first);
  await perform('back up');
  // Each seed favors two steps. Faults that need the same step several times would otherwise take very many seeds.
  const favored = [chance.pick(steps), chance.pick(steps)];
  const lots = steps.flatMap((name) =>
    Array.from({ length: STEPS[name][0] * (favored.includes(name) ? FAVOR : 1) }, () => name),
  );
  for (let left = chance.between(STEPS_MIN, STEPS_MAX); left > 0; left--) {
    await perform(chance.pick(lots));
  }
  if (breaksMember) await breakMember(scene);
  // Whatever has happened, the clusters must still serve their state and back it up.
  for (const cluster of scene.clusters) {
    await cluster.check();
    await traffic.writeSome(world, cluster, 1);
    await traffic.awaitBackup(world, cluster);
  }
  await perform('restore');
}
