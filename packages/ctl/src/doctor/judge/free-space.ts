/** Checks that each member's disks have room for a snapshot from the leader, or for a repair. */
import { bytesText } from '@kv/base/sizes';
import { everyMetrics, type Cluster } from './cluster.js';
import type { Notes } from './finding.js';
import { capitalized } from './text.js';

/** What a member keeps free for its own writes. It is also the size of two segments of the WAL. */
const RESERVE_BYTES: number = 128 * 1024 * 1024;
/** Less free space inside a store is not worth a defragmentation. */
const UNUSED_BYTES_MIN: number = 8 * 1024 * 1024;

export function checkFreeSpace(cluster: Cluster, notes: Notes): void {
  for (const { label, metrics } of everyMetrics(cluster, notes)) {
    const { disks, sizeBytes, inUseBytes, isEtcd } = metrics;
    if (disks === undefined) {
      notes.gap(`${isEtcd ? 'etcd' : label} does not report its free disk space`);
      continue;
    }
    const { dataFreeBytes = Infinity, walFreeBytes = Infinity, setAsideBytes, saved = [] } = disks;
    const neededBytes = 2 * inUseBytes + RESERVE_BYTES;
    if (dataFreeBytes < neededBytes) {
      const missing = bytesText(neededBytes - dataFreeBytes);
      // Without a quorum, what a repair has set aside may be needed to recover the data.
      const mayDelete = setAsideBytes > 0 && cluster.hasQuorum;
      // Only SQLite reports free pages, and it defragments in place. A learner refuses the command.
      const defrag =
        sizeBytes - inUseBytes >= UNUSED_BYTES_MIN && !metrics.isLearner
          ? `Run \`kvctl defrag\` on this member, which returns about ${bytesText(sizeBytes - inUseBytes)} and needs no room for a copy. The rest of this advice applies if that is not enough. `
          : '';
      notes.find({
        id: 'disk-space-low',
        summary: `${capitalized(label)} has too little free disk space for a snapshot or a repair.`,
        evidence: [
          `${bytesText(dataFreeBytes)} are free on the disk of its data directory`,
          `it needs ${bytesText(neededBytes)}: twice its store of ${bytesText(inUseBytes)}, plus 128 MiB`,
          ...(setAsideBytes > 0 ? [`member/set-aside takes ${bytesText(setAsideBytes)}`] : []),
          ...saved.map(({ folder, bytes }) => `the folder ${folder} takes ${bytesText(bytes)}`),
        ],
        advice:
          defrag +
          (mayDelete
            ? 'Delete the folder member/set-aside in its data directory, and nothing else there. It holds the damaged data that a repair has replaced, which the member does not use.'
            : `Enlarge that disk by at least ${missing}, or free as much on it. Do not delete anything in the data directory.`),
      });
    } else if (walFreeBytes < RESERVE_BYTES) {
      notes.find({
        id: 'disk-space-low',
        summary: `${capitalized(label)} has little free space on the disk of its WAL, and exits when that is full.`,
        evidence: [`${bytesText(walFreeBytes)} are free, and it needs ${bytesText(RESERVE_BYTES)}`],
        advice:
          'Enlarge the disk of its --wal-dir, or free space on it. Do not delete anything in that directory.',
      });
    }
  }
}
