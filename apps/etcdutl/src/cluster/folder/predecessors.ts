/** Remembers the clusters that restores and recoveries have replaced, so that the writes on their disks can be found later. */
import type { Description, Predecessor, Restore } from '../model/description.js';
import { etcdIdOf } from './check.js';

/** Returns the predecessors of the cluster that replaces `old` by this restore. */
export async function withPredecessor(
  old: Description,
  { recovered, snapshot, meansNewest, startRevision, bumpRevision = 0, backedUpRevision }: Restore,
  timeMs: number,
): Promise<readonly Predecessor[]> {
  const etcdId = old.etcdId ?? (await etcdIdOf(old.members, old.token));
  // The operator's snapshot may be of any cluster.
  const isOwn = recovered === undefined ? snapshot === undefined : recovered.etcdId === etcdId;
  const isDeliberate = recovered === undefined && meansNewest !== true;
  const predecessor: Predecessor = {
    etcdId,
    timeMs,
    members: old.members,
    // The copy may be that of a deposed leader. After its commit index, the other disks may have other writes at the same revisions.
    forkRevision:
      isOwn && startRevision !== undefined
        ? (recovered?.committed.revision ?? startRevision - bumpRevision)
        : undefined,
    givenUpRevision: isDeliberate
      ? Math.max(backedUpRevision ?? 0, old.highestRevision ?? 0)
      : undefined,
  };
  return [...(old.predecessors ?? []), predecessor];
}
