/**
 * Completes a forced start whose removals are in the WAL. It skips revisions, because the removed voters may have acknowledged writes that
 * this member lacks. No log entry can say that, since etcd and older releases would not know it. So the store is changed directly, and the
 * log is cut at that point.
 *
 * 1. The kept entries are applied first, so that they get the revisions which clients have seen.
 * 2. One transaction applies the removals and skips the revisions. So the store has skipped if and only if it has applied the removals.
 * 3. The store is synced, and a snapshot is recorded in the WAL. From now on, no program replays the log across the skip.
 *
 * The member writes no further entry before step 3 is done. So a WAL that ends with the removals shows that a crash has interrupted this,
 * and the next start continues, with or without the flag.
 */
import { randomInt } from 'node:crypto';
import type { Logger } from '@kv/base';
import { bumpAbove } from '@kv/base/revision-bump';
import { MvccStore } from '@kv/mvcc';
import { findIdentityRow } from '@kv/mvcc/internal';
import { toIndex, type Entry } from '@kv/raft';
import { saveSnapshotFile, StableLog, type FileSystem, type Recovered, type Wal } from '@kv/wal';
import type { MemberConfig } from '../ports/member-config.js';
import { KEPT_BYTES_MIN } from '../snapshots/log-retention.js';
import type { ReplicatedState } from '../state/applier.js';
import { confStateOf } from '../state/conf-state.js';
import { loadReplicatedState } from '../state/replicated-state.js';
import { forcedRemovalIn } from './force-new.js';
import { applierOf, BATCH_ENTRIES_MAX } from './replay.js';

export interface CompletionPorts {
  readonly fileSystem: FileSystem;
  readonly logger: Logger;
  /** See `MemberPorts.highestRevision`. */
  readonly highestRevision: () => Promise<number>;
}

export interface Completion {
  /** The member continues with this state, because a store hands out the leases of its keys only once. */
  readonly state: ReplicatedState;
  /** The last entries before the cut. By them, the backup finds the point at which its new history leaves the old one. */
  readonly formerLog: StableLog;
}

/** Returns the removals of a forced start that is not complete, or an empty list. */
export function unfinishedRemovals(
  store: MvccStore,
  { entries, hardState }: Recovered,
): readonly Entry[] {
  const { forcedIndex } = findIdentityRow(store);
  if (entries.at(-1)?.index !== forcedIndex || hardState?.commit !== forcedIndex) return [];
  return entries.slice(1 + entries.findLastIndex((entry) => forcedRemovalIn(entry) === undefined));
}

/** Does nothing, and resolves with undefined, unless the log ends with the removals of a forced start. */
export async function completeForcedStart(
  config: MemberConfig,
  {
    store,
    wal,
    snapDir,
  }: { readonly store: MvccStore; readonly wal: Wal; readonly snapDir: string },
  recovered: Recovered,
  { fileSystem, logger, highestRevision }: CompletionPorts,
): Promise<Completion | undefined> {
  const removals = unfinishedRemovals(store, recovered);
  const last = removals.at(-1);
  if (last === undefined) return undefined;
  const state = loadReplicatedState(store, config, randomInt(2 ** 32));
  const applier = applierOf(state);
  const kept = recovered.entries.slice(0, -removals.length);
  for (let at = 0; at < kept.length; at += BATCH_ENTRIES_MAX) {
    applier.apply(kept.slice(at, at + BATCH_ENTRIES_MAX));
  }

  // A member that was the only voter has every acknowledged write.
  const { voters } = confStateOf(state.membership.members());
  const removesVoter = removals.some((entry) => voters.some((id) => id === forcedRemovalIn(entry)));
  const { revision } = store;
  const bump = removesVoter
    ? (config.forceNewClusterBumpRevision ?? bumpAbove(await highestRevision(), revision))
    : 0;
  applier.apply(removals, (txn) => {
    if (bump > 0) MvccStore.skipRevisions(txn, bump);
  });
  if (bump > 0) {
    logger.log('warn', 'skipped revisions, because the removed members may have used them', {
      'previous-revision': revision,
      revision: store.revision,
      hint: 'the history is compacted, so watchers start over, and "kvctl undo" cannot go back to an earlier revision. A backup or a copy of the data directory still has that history',
    });
  }

  await store.checkpoint();
  const confState = confStateOf(state.membership.members());
  const meta = { index: last.index, term: last.term, confState };
  await saveSnapshotFile(snapDir, { meta, data: new Uint8Array(0) }, fileSystem);
  await wal.saveSnapshot(meta);
  return { state, formerLog: tailOf(recovered) };
}

function tailOf(recovered: Recovered): StableLog {
  const { entries, snapshot, abridged } = recovered;
  let bytes = 0;
  // Entries without data count too, so that their number is bounded.
  const before = entries.findLast(({ data }) => (bytes += 32 + data.length) > KEPT_BYTES_MIN);
  const index = toIndex(Math.max(before?.index ?? 0, (abridged ?? snapshot).index));
  return StableLog.fromRecovered({ ...recovered, abridged: { index, bytes: 0 } });
}
