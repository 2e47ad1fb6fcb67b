/** The offline operations on the data directory of a member: convert, export and take over, on sound and on damaged input. */
import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { findEngine, openStore, type EngineName } from '@kv/engine';
import type { MemberConfig } from '@kv/member';
import { demand } from '../violation.js';
import type { Cluster, Machine } from '../world/cluster.js';
import type { CommandResult, DamageRow } from '../world/defect.js';
import { separateLogIn, storeIn, walDirOf } from '../world/disk.js';
import type { World } from '../world/world.js';
import { flipBit } from './backup-folder.js';
import { demandCause, kvutl, leavingAlone, runOffline, takeOver } from './commands.js';
import type { Scene, Step } from './scene.js';
import { writeSome } from './traffic.js';

const DAMAGE = /damaged|corrupt|checksum|crc|rows are not those|no state row/i;
const ROWS_MAX = 100;
/** Inside the ids of the member and the cluster, which follow the checksum record at the start of each segment. */
const WAL_METADATA_POSITION = 44;

/** Stops or kills a member, lets `work` change its data directory, and checks that the member then serves the same state. */
async function whileDown(
  scene: Scene,
  work: (machine: Machine, cluster: Cluster) => Promise<void>,
): Promise<void> {
  const { world } = scene;
  const cluster = scene.anyCluster();
  await writeSome(world, cluster, 2);
  const machine = world.chance.pick(cluster.running);
  const isKilled = world.chance.happens(0.5);
  world.log(`  ${isKilled ? 'kill' : 'stop'} ${machine.name}`);
  await (isKilled ? cluster.kill([machine]) : cluster.stop([machine]));
  await work(machine, cluster);
  await scene.passDowntime();
  await cluster.startAll();
}

function convertTo(world: World, dataDir: string, engine: EngineName): Promise<CommandResult> {
  return runOffline(world, {
    name: 'convert',
    changes: [dataDir],
    opensStoreIn: dataDir,
    run: () => kvutl(world, 'convert', `--data-dir=${dataDir}`, `--storage-engine=${engine}`),
  });
}

function exportTo(world: World, dataDir: string, output: string): Promise<CommandResult> {
  return leavingAlone([dataDir], () =>
    runOffline(world, {
      name: 'export',
      changes: [output],
      run: () =>
        kvutl(
          world,
          'export',
          `--data-dir=${dataDir}`,
          `--wal-dir=${walDirOf(dataDir)}`,
          `--output=${output}`,
        ),
    }),
  );
}

function takeOverDirectory(world: World, config: MemberConfig): Promise<CommandResult> {
  return runOffline(world, {
    name: 'take over',
    changes: [config.dataDir],
    run: () => takeOver(world, config),
  });
}

/** The other engines have threads of their own, which no seed controls. So a store is converted back before a member runs on it. */
export const convert: Step = (scene) =>
  whileDown(scene, async ({ dataDir }) => {
    const { world } = scene;
    for (const engine of [world.chance.pick(['leveldb', 'rocksdb'] as const), 'sqlite'] as const) {
      const { code } = await convertTo(world, dataDir, engine);
      demand(code === 0, 'needless-refusal', `a sound store is not converted to ${engine}`);
      demand(findEngine(storeIn(dataDir)) === engine, 'output', `the store is not on ${engine}`);
    }
  });

/** The member leaves for etcd and comes back, without having run there. */
export const exportAndTakeOver: Step = (scene) =>
  whileDown(scene, async (machine, cluster) => {
    const { world } = scene;
    const output = world.newPath(machine.name);
    const exported = await exportTo(world, machine.dataDir, output);
    const wantsTimes = world.settings.member.revisionTimesIntervalMs !== undefined;
    // The feature stays on after the last quota is deleted, and a restore point can lie between turning it on and the first quota.
    const hasQuotas = cluster.timeline.newest.state.quotas.length > 0;
    if (hasQuotas || (world.hasQuotas && exported.stderr.includes('quotas'))) {
      demand(exported.code !== 0, 'undetected-damage', 'etcd would ignore the exported quotas');
      demandCause(exported, /quotas|revision.times/);
      return;
    }
    // The feature waits for all members, so it may still be off in a cluster whose third member has never started.
    if (wantsTimes && (cluster.machines.length !== 2 || exported.code !== 0)) {
      demand(exported.code !== 0, 'undetected-damage', 'etcd cannot apply the exported log');
      demandCause(exported, /revision.times/);
      return;
    }
    demand(exported.code === 0, 'needless-refusal', 'a sound member is not exported');
    const config = { ...cluster.configOf(machine), dataDir: output, walDir: '' };
    if (world.chance.happens(0.5)) {
      await takeOverUnusable(world, { ...config, dataDir: scene.copyOf(output, 'unusable') });
    }
    const walDir = world.chance.happens(0.3) ? separateLogIn(output) : '';
    const { code } = await takeOverDirectory(world, { ...config, walDir });
    demand(code === 0, 'needless-refusal', 'an exported member is not taken over');
    machine.dataDir = output;
    // etcd's files do not record a forced start. A member that descends from a history may continue it again.
    cluster.timeline.abandoned.clear();
  });

/** A takeover that cannot finish must notice that before it changes anything, so that etcd still starts. */
async function takeOverUnusable(world: World, config: MemberConfig): Promise<void> {
  const hasLostLog = world.chance.happens(0.5);
  const walDir = join(config.dataDir, 'member', 'wal');
  if (hasLostLog) rmSync(walDir, { recursive: true });
  else {
    // The member must read the header of the newest segment, and cannot take damage there for a torn write.
    const segments = readdirSync(walDir).filter((name) => name.endsWith('.wal'));
    const path = join(walDir, segments.sort().at(-1) ?? '');
    writeFileSync(path, flipBit(readFileSync(path), WAL_METADATA_POSITION, 0));
  }
  world.log(hasLostLog ? '  delete the log of a copy' : '  flip a bit in the log of a copy');
  const result = await takeOverDirectory(world, config);
  demand(result.code !== 0, 'undetected-damage', 'a member without a usable log is taken over');
  demandCause(result, hasLostLog ? /log|wal/i : DAMAGE);
}

/** Works below the layer that keeps the checksums, as a bad disk does. */
const damageRow: DamageRow = async (store, { bucket, key }, value) => {
  const backend = await openStore(store);
  try {
    backend.begin();
    if (value === undefined) backend.deleteRow(bucket, key);
    else backend.writeRow(bucket, key, value);
    backend.commit();
  } finally {
    await backend.close();
  }
};

/** Drops a random row of a closed store, or flips one of its bits. */
async function damageAnyRow(world: World, store: string): Promise<void> {
  const { chance, defect } = world;
  const backend = await openStore(store);
  const bucket = chance.pick(backend.bucketNames());
  const { key, value } = chance.pick(backend.scanRows(bucket, undefined, ROWS_MAX));
  await backend.close();
  const flipped = flipBit(value, chance.below(value.length), chance.below(8));
  const isDropped = chance.happens(0.4);
  const name = JSON.stringify(Buffer.from(key).toString('latin1'));
  world.log(`  ${isDropped ? 'drop' : 'flip a bit of'} row ${name} of bucket ${bucket}`);
  const damage = defect?.damageRow?.(damageRow) ?? damageRow;
  await damage(store, { bucket, key }, isDropped ? undefined : flipped);
}

/** Every command that reads a store must refuse one with a damaged row. The damage is done to a copy, so that the cluster goes on. */
export const damageStore: Step = async (scene) => {
  const { world } = scene;
  const cluster = scene.anyCluster();
  const machine = world.chance.pick(cluster.machines);
  // A running member may not have committed anything yet, and an empty store has nothing to lose.
  await cluster.stop([machine]);
  const dataDir = scene.copyOf(machine.dataDir, 'damaged');
  await cluster.startAll();
  await damageAnyRow(world, storeIn(dataDir));
  world.counts.count('damage a store row', 'succeeded');
  const output = world.newPath('output');
  const source = [storeIn(dataDir), '--skip-hash-check'];
  const readers = [
    () => exportTo(world, dataDir, output),
    () => convertTo(world, dataDir, 'leveldb'),
    () => leavingAlone([dataDir], () => kvutl(world, 'snapshot', 'verify', ...source)),
    () =>
      runOffline(world, {
        name: 'restore a store file',
        changes: [dataDir, output],
        run: () => kvutl(world, 'snapshot', 'restore', ...source, `--data-dir=${output}`),
      }),
  ];
  const result = await world.chance.pick(readers)();
  demand(result.code !== 0, 'undetected-damage', 'the command accepts a store with a damaged row');
  demandCause(result, DAMAGE);
};
