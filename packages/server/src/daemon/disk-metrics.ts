/** Metrics about the disks that hold the store and the WAL. They are measured at each scrape. */
import { lstatSync, readdirSync, statfsSync, statSync, type StatsFs } from 'node:fs';
import { join } from 'node:path';
import { dataPath, walPath } from '@kv/base/data-directory';
import { availableBytes } from '@kv/base/files';
import type { MemberConfig } from '@kv/member';
import { sampledFamily } from '../http/exposition.js';
import type { PrometheusMetrics } from '../http/prometheus.js';

/** The name and description of each metric, and its value, which is infinite for a file system without such a limit. */
const OF_DISKS: readonly (readonly [string, string, (stats: StatsFs) => number])[] = [
  [
    'kv_disk_free_bytes',
    'Bytes that the member may still write to the disk of its store (data) and to that of its WAL (wal).',
    availableBytes,
  ],
  [
    'kv_disk_free_inodes',
    'Files that can still be created on each disk. Absent if its file system has no such limit.',
    ({ files, ffree }) => (files > 0 ? ffree : Infinity),
  ],
  [
    'kv_disk_limit_inodes',
    'Files that each disk can hold.',
    ({ files }) => (files > 0 ? files : Infinity),
  ],
];

function measured(folder: string, valueOf: (stats: StatsFs) => number): number {
  try {
    return valueOf(statfsSync(folder));
  } catch {
    // The folder does not exist yet, or no longer.
    return Infinity;
  }
}

/** Counts allocated blocks, because WAL segments may be sparse. */
function bytesBelow(folder: string): number {
  try {
    return readdirSync(folder, { recursive: true, encoding: 'utf8' })
      .map((name) => lstatSync(join(folder, name), { throwIfNoEntry: false })?.blocks ?? 0)
      .reduce((sum, blocks) => sum + 512 * blocks, 0);
  } catch {
    return 0;
  }
}

/** Measures a folder whose files never change, and whose number has no bound. It is read again only when a file has come or gone. */
function sizeOfCollection(folder: string): () => number {
  let known = { changedNs: -1n, bytes: 0 };
  return () => {
    try {
      const changedNs = statSync(folder, { bigint: true }).mtimeNs;
      if (changedNs !== known.changedNs) known = { changedNs, bytes: bytesBelow(folder) };
      return known.bytes;
    } catch {
      return 0;
    }
  };
}

export function diskMetrics(
  metrics: PrometheusMetrics,
  { dataDir, walDir }: Pick<MemberConfig, 'dataDir' | 'walDir'>,
): void {
  const folders = { data: dataPath(dataDir, 'member/snap'), wal: walPath(dataDir, walDir) };
  for (const [name, help, valueOf] of OF_DISKS) {
    metrics.register(
      sampledFamily(name, help, ['disk'], () =>
        Object.entries(folders)
          .map(([disk, folder]) => [measured(folder, valueOf), disk] as const)
          .filter(([value]) => Number.isFinite(value)),
      ),
    );
  }
  const keptBytes = sizeOfCollection(dataPath(dataDir, 'kept'));
  metrics.register(
    sampledFamily(
      'kv_disk_saved_bytes',
      "Bytes in the folders that only the operator deletes: a follower's earlier stores (kept), and etcd's files from before a takeover (member.etcd).",
      ['folder'],
      () => [
        [keptBytes(), 'kept'],
        [bytesBelow(dataPath(dataDir, 'member.etcd')), 'member.etcd'],
      ],
    ),
  );
  metrics.gaugeOf(
    'kv_disk_set_aside_bytes',
    'Bytes in the folder member/set-aside, where a repair keeps the damaged data that it has replaced.',
    () => bytesBelow(dataPath(dataDir, 'member/set-aside')),
  );
}
