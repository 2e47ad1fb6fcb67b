/** Adapts this member's store, log and Raft state to the interface from which a continuous backup reads. */
import { toIndex } from '@kv/raft';
import { databaseImage } from '@kv/snapshot';
import { DEFAULT_LEADER_PRIORITY } from './ports/member-config.js';
import type { BackupSource } from './ports/backup-source.js';
import { RELAXED_INTERVAL_MS_MAX } from './replication/relaxed-reads.js';
import type { Replica } from './replication/replica.js';
import type { Storage } from './startup/storage.js';
import { linearizableRead } from './pipeline/linearizable-read.js';
import type { StoreHasher } from './tasks/integrity/hashes/store-hash.js';

export function backupSource(
  { store, log, wal, identity, completion }: Storage,
  replica: Replica,
  hasher: StoreHasher,
  laggingSinceMs: () => number | undefined,
  heartbeatIntervalMs: number,
): BackupSource {
  const { appliedIndex, leadership, readIndex, relaxedReads, retention } = replica;
  const confirmLeaderLater = async (signal: AbortSignal): Promise<number> => {
    const round = relaxedReads.next;
    await linearizableRead(relaxedReads.rounds, signal);
    return round.begunMs;
  };
  // The backup only compares the entries from before a forced start. It never copies them, because that start begins a new history.
  const logWith = (index: number): Storage['log'] =>
    completion && index < log.firstIndex() && index <= completion.formerLog.lastIndex()
      ? completion.formerLog
      : log;
  return {
    ...identity,
    position: () => ({
      index: appliedIndex.index,
      term: appliedIndex.term,
      revision: store.revision,
      logBytes: wal.bytesWritten,
    }),
    isLeader: () => leadership.isLeader,
    seldomLeads: replica.priorities.own < DEFAULT_LEADER_PRIORITY,
    laggingSinceMs,
    confirmLeader: (signal) => linearizableRead(readIndex, signal),
    ...(heartbeatIntervalMs <= RELAXED_INTERVAL_MS_MAX && { confirmLeaderLater }),
    entries: (from, to, bytesMax) => {
      const source = logWith(to);
      const isThere = from >= source.firstIndex() && from <= to && to <= appliedIndex.index;
      return isThere ? source.entries(toIndex(from), toIndex(to + 1), bytesMax) : undefined;
    },
    termOf: (index) => logWith(index).term(toIndex(index)),
    keepFrom: (index) => {
      retention.keepForBackup(index === undefined ? undefined : toIndex(index));
    },
    exportImage: (signal) => store.exportImage(signal, databaseImage),
    hashAt: async (revision) => {
      // Ask for the newest revision as 0. If it is given by number and a compaction was made at that revision, the
      // store may return that compaction's KV hash, which describes the data before the compaction.
      const found = await hasher.hashAt(revision === store.revision ? 0 : revision);
      return typeof found === 'string' ? undefined : found;
    },
    indexBytes: () => store.indexBytes,
    assertRoom: (bytes) => store.assertRoom(bytes),
  };
}
