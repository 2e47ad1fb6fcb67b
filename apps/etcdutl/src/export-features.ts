/** Refuses to export a member that etcd could not replace, because its cluster uses a feature that etcd lacks. */
import { findExportObstacle } from '@kv/member';
import type { Backend } from '@kv/mvcc';
import { loadSnapshots, readLog } from '@kv/wal';
import { failure } from './utility.js';

/** `store`, `walDir` and `snapDir` must be a copy of the member's, because opening them may repair them. */
export async function checkFeatures(
  store: Backend,
  walDir: string,
  snapDir: string,
): Promise<void> {
  // etcd starts at the WAL's last snapshot record. The newest snapshot file is never later, so these entries include all that it replays.
  const { snapshots } = await loadSnapshots(snapDir);
  const obstacle = findExportObstacle(store, readLog(walDir, { snapshots }).entries);
  if (obstacle !== undefined) throw failure(`${obstacle}. Nothing was exported`);
}
