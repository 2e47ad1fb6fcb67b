/** Metrics about the disks that hold the store and the WAL. They are measured at each scrape. */
import { lstatSync, readdirSync, statfsSync } from 'node:fs';
import { join } from 'node:path';
import { availableBytes } from '@kv/base/files';
import type { MemberConfig } from '@kv/member';
import { sampledFamily } from '../http/exposition.js';
import type { PrometheusMetrics } from '../http/prometheus.js';

/** Returns undefined for a file system that reports no size. */
function freeBytesOf(folder: string): number | undefined {
  try {
    const free = availableBytes(statfsSync(folder));
    return Number.isFinite(free) ? free : undefined;
  } catch {
    // The folder does not exist yet, or no longer.
    return undefined;
  }
}

/** Counts allocated blocks, because WAL segments are sparse. */
function bytesBelow(folder: string): number {
  try {
    return readdirSync(folder, { recursive: true, encoding: 'utf8' })
      .map((name) => lstatSync(join(folder, name), { throwIfNoEntry: false })?.blocks ?? 0)
      .reduce((sum, blocks) => sum + 512 * blocks, 0);
  } catch {
    return 0;
  }
}

export function diskMetrics(
  metrics: PrometheusMetrics,
  { dataDir, walDir }: Pick<MemberConfig, 'dataDir' | 'walDir'>,
): void {
  const memberDir = join(dataDir, 'member');
  const folders = {
    data: join(memberDir, 'snap'),
    wal: walDir === '' ? join(memberDir, 'wal') : walDir,
  };
  metrics.register(
    sampledFamily(
      'kv_disk_free_bytes',
      'Bytes that the member may still write to the disk of its store (data) and to that of its WAL (wal).',
      ['disk'],
      () =>
        Object.entries(folders).flatMap(([disk, folder]) => {
          const free = freeBytesOf(folder);
          return free === undefined ? [] : [[free, disk] as const];
        }),
    ),
  );
  metrics.gaugeOf(
    'kv_disk_set_aside_bytes',
    'Bytes in the folder member/set-aside, where a repair keeps the damaged data that it has replaced.',
    () => bytesBelow(join(memberDir, 'set-aside')),
  );
}
