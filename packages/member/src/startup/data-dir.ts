/**
 * The paths inside a member's data directory. The layout is the same as etcd's, so that existing runbooks and tools
 * work.
 */
import { join } from 'node:path';

export interface DataDir {
  readonly memberDir: string;
  /** The directory that holds the `.snap` files and the database. */
  readonly snapDir: string;
  readonly databasePath: string;
  readonly walDir: string;
}

/**
 * Returns the paths for a data directory. `walDir` is a separate directory for the WAL, or `''` for the default,
 * `member/wal`.
 */
export function dataDirOf(dataDir: string, walDir: string): DataDir {
  const memberDir = join(dataDir, 'member');
  const snapDir = join(memberDir, 'snap');
  return {
    memberDir,
    snapDir,
    databasePath: join(snapDir, 'db'),
    walDir: walDir === '' ? join(memberDir, 'wal') : walDir,
  };
}
