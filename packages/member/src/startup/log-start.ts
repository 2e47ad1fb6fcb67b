/**
 * Reads the snapshot file at which a recovered log begins. The file is needed because the WAL's snapshot record lacks
 * the snapshot's data, where etcd keeps its v2 store.
 */
import { join } from 'node:path';
import type { Entry, Snapshot } from '@kv/raft';
import { readSnapshotFile, snapshotFileName, type FileSystem, type Recovered } from '@kv/wal';

export interface LogStart {
  /** The snapshot at which the log begins, or undefined if the log begins with entry 1. */
  readonly snapshot: Snapshot | undefined;
  /** The log entries after the snapshot. */
  readonly entries: readonly Entry[];
}

/**
 * Returns the snapshot at which the recovered log begins, and the entries after it. Throws WalError if the snapshot
 * file cannot be read.
 */
export function logStartOf(
  { snapshot, entries }: Recovered,
  snapDir: string,
  fileSystem: FileSystem,
): LogStart {
  if (snapshot.index === 0) return { snapshot: undefined, entries };
  const path = join(snapDir, snapshotFileName(snapshot));
  return { snapshot: readSnapshotFile(path, fileSystem), entries };
}
