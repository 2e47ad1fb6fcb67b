/** Chooses the history that a cluster's folder means if the operator names none. */
import type { BackupHistory } from '@kv/backup';

const isRestoredAfter = ({ origin, files }: BackupHistory, other: BackupHistory): boolean =>
  origin?.cause === 'restore' && (files[0]?.timeMs ?? 0) > other.untilMs;

/**
 * Old members that come back after a restore may write last, so a cluster from which another was restored does not count. It counts again from
 * a later restore that reuses its ID, as the restore of a snapshot file with the folder's token does.
 */
export function newestHistory(histories: readonly BackupHistory[]): BackupHistory | undefined {
  const parentOf = ({ origin }: BackupHistory): BackupHistory | undefined =>
    histories.find(({ id }) => id === origin?.parent?.id);
  const superseded = histories.flatMap((child) => {
    const parent = parentOf(child);
    if (parent === undefined) return [];
    if (parent.cluster === child.cluster) return [parent];
    const later = new Set(
      histories.filter((each) => each !== parent && isRestoredAfter(each, child)),
    );
    // The loop also visits what it adds, and so finds all descendants.
    for (const ancestor of later)
      for (const each of histories) if (parentOf(each) === ancestor) later.add(each);
    return histories.filter((each) => each.cluster === parent.cluster && !later.has(each));
  });
  return histories
    .filter((each) => !superseded.includes(each))
    .sort((a, b) => b.untilMs - a.untilMs)[0];
}
