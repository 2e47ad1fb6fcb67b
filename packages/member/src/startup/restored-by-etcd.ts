/**
 * Recognizes a data directory that etcdutl has restored, and to which no entry has been applied since. Its database is the starting state
 * of its cluster, so a takeover records its fingerprint as our own restore does. Without one, the member would form a cluster with members
 * that were restored from another snapshot, or by kvutl, which skips revisions by default.
 */
import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { utf8 } from '@kv/base';
import { toIndex } from '@kv/raft';
import { readConsistentIndex, readRowsOfFile, type StoreChanges } from '@kv/snapshot';
import { readSnapshotFile, snapshotFileName } from '@kv/wal';
import { confStateToJson } from '../state/conf-state.js';
import { FIRST_TERM } from './founding.js';

const foundingSnapshot = (snapDir: string, index: number): string =>
  join(snapDir, snapshotFileName({ index: toIndex(index), term: FIRST_TERM }));

/** Only the entries that list the founders have the first term, and only a restore takes a snapshot there. */
export const isRestoredAt = (snapDir: string, index: number): boolean =>
  existsSync(foundingSnapshot(snapDir, index));

/** Returns the changes for the import of `database`, which is `member/snap/db` of etcd. Throws BoltError or WalError. */
export function changesIfJustRestored(database: string): StoreChanges {
  const [snapDir, index] = [dirname(database), readConsistentIndex(database)];
  if (!isRestoredAt(snapDir, index)) return {};
  const { confState } = readSnapshotFile(foundingSnapshot(snapDir, index)).meta;
  // The rest equals what `foundOn` asks for, so that both tools give one snapshot the same fingerprint. The keys are ids in hexadecimal
  // without leading zeros, and `foundOn` lists the founders by id.
  const members = readRowsOfFile(database, 'members').toSorted(([a], [b]) => a.length - b.length);
  return {
    buckets: { members, members_removed: [] },
    confState: utf8(confStateToJson(confState)),
    consistentIndex: index,
    term: FIRST_TERM,
    isStartingState: true,
    keepsBumpRecord: true,
  };
}
