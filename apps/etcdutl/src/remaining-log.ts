/** Reads a member's WAL without changing any of its files. */
import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { readLog, readSnapshotFile, type Recovered } from '@kv/wal';

/** A log whose start was purged, or was replaced by the leader's snapshot, can be read only from one of the member's snapshots. */
export function readRemainingLog(directory: string, snapDir: string): Recovered {
  try {
    return readLog(directory);
  } catch (error) {
    if (!existsSync(snapDir)) throw error;
    // `loadSnapshots` would rename and remove files, and the member may be running.
    const names = readdirSync(snapDir).filter((name) => name.endsWith('.snap'));
    const snapshots = names.flatMap((name) => {
      try {
        return [readSnapshotFile(join(snapDir, name)).meta];
      } catch {
        return [];
      }
    });
    return readLog(directory, { snapshots: snapshots.sort((a, b) => b.index - a.index) });
  }
}
