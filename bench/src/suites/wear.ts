/**
 * What a rare write costs the disk of three members with the production recipe. Each side has a file system of its own, whose device counts
 * the bytes, because the counters of a process overstate them. The sides run at the same time, since the figures do not depend on speed.
 */
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { BIN, mountLoopDisk, succeed, type Cluster, type LoopDisk } from '@kv/harness';
import { PATIENT_FLAGS, portsFrom, startProductionCluster } from '@kv/harness/kubernetes';
import type { Comparison } from '../comparison.js';
import { besideBaseline, contendersOf, type Contender } from '../contenders.js';
import { etcdFlags, recipeFlags } from '../control-plane/recipe.js';
import { rowsOf, type FigureRow } from '../figures.js';
import { familyIdsOf } from '../proc.js';
import { figure } from '../report.js';
import type { ControlPlaneSetting } from './control-plane.js';
import { countSyncs } from './durability.js';

const SECTION = 'one write in ten seconds on three members';
const INTERVAL_MS = 10_000;
/** A round covers two periods of the backup and of the idempotency keys. */
const WRITES_PER_ROUND = 6;
const DISK_MEBIBYTES = 1024;

type Wear = Readonly<Record<'kilobytes' | 'syncs', number>>;

const ROWS: readonly FigureRow<keyof Wear>[] = [
  ['kilobytes', 'written to the device for each write', 'kB'],
  ['syncs', 'syncs for each write', 'calls'],
];

/** kvctl sends an idempotency key where the cluster takes one, as `@kv/client` does. */
async function putRarely(cluster: Cluster, count: number): Promise<void> {
  const { authorityFile, certFile, keyFile } = cluster.authority.issue('root');
  const connection = [
    `--endpoints=${cluster.clientUrls.join()}`,
    `--cacert=${authorityFile}`,
    `--cert=${certFile}`,
    `--key=${keyFile}`,
  ];
  for (let n = 0; n < count; n++) {
    const put = succeed(join(BIN, 'kvctl'), [...connection, 'put', 'rare', String(n)]);
    await Promise.all([put, delay(INTERVAL_MS)]);
  }
}

async function measureRound(cluster: Cluster, disk: LoopDisk): Promise<Wear> {
  const pids = cluster.members.flatMap(({ process }) => familyIdsOf(process.pid));
  const before = disk.writtenBytes();
  const syncs = await countSyncs(pids, () => putRarely(cluster, WRITES_PER_ROUND));
  const kilobytes = (disk.writtenBytes() - before) / 1000;
  return { kilobytes: kilobytes / WRITES_PER_ROUND, syncs: syncs / WRITES_PER_ROUND };
}

export async function compareWear({
  options,
  daemonOf,
  say,
}: ControlPlaneSetting): Promise<Comparison[]> {
  await using stack = new AsyncDisposableStack();
  const ports = portsFrom(options.firstPort);
  const sides = new Map<Contender, { cluster: Cluster; disk: LoopDisk; rounds: Wear[] }>();
  for (const contender of [...contendersOf({ baseline: options.baseline }), 'bare'] as const) {
    const disk = stack.use(mountLoopDisk(DISK_MEBIBYTES));
    if (disk === undefined) throw new Error('a loop device needs Linux and root');
    const { executable: program, flags } = daemonOf(contender);
    const recipe = contender === 'bare' ? etcdFlags : recipeFlags;
    const memberFlags = [...PATIENT_FLAGS, ...flags];
    const started = startProductionCluster({ ports, program, memberFlags, recipe }, disk.path);
    sides.set(contender, { cluster: stack.use(await started), disk, rounds: [] });
  }
  // The first full backup and the first entries of the features fall into this time.
  await Promise.all(sides.values().map(({ cluster }) => putRarely(cluster, 2)));
  for (let round = 1; round <= options.rounds; round++) {
    await Promise.all(
      sides.entries().map(async ([contender, { cluster, disk, rounds }]) => {
        const wear = await measureRound(cluster, disk);
        rounds.push(wear);
        say(
          `wear, round ${round}, ${contender}: ${figure(wear.kilobytes)} kB, ${figure(wear.syncs)} syncs`,
        );
      }),
    );
  }
  const of = (contender: Contender): Wear[] => sides.get(contender)?.rounds ?? [];
  return [
    { section: SECTION, ours: of('ours'), theirs: of('etcd') },
    { section: `${SECTION}, with only etcd's features`, ours: of('bare'), theirs: of('etcd') },
    { ...besideBaseline(SECTION), ours: of('ours'), theirs: of('baseline') },
  ]
    .filter(({ theirs }) => theirs.length > 0)
    .flatMap((rounds) => rowsOf(ROWS, rounds));
}
