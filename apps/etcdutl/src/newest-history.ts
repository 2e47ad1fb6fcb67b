/** Chooses the history that a cluster's folder means if the operator names none. */
import { describeHistories, type BackupHistory } from '@kv/backup';
import { failure, Hint } from './utility.js';

const isRestoredAfter = ({ origin, files }: BackupHistory, other: BackupHistory): boolean =>
  origin?.cause === 'restore' && (files[0]?.timeMs ?? 0) > other.untilMs;

/**
 * Old members that come back after a restore may write last, so a cluster from which another was restored does not count. It counts again from
 * a later restore that reuses its ID, as the restore of a snapshot file with the folder's token does.
 */
function currentHistories(histories: readonly BackupHistory[]): BackupHistory[] {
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
    .sort((a, b) => b.untilMs - a.untilMs);
}

export const newestHistory = (histories: readonly BackupHistory[]): BackupHistory | undefined =>
  currentHistories(histories)[0];

const beganMs = ({ files }: BackupHistory): number => files[0]?.timeMs ?? Infinity;

/**
 * Returns the newest history of the cluster with one of these IDs. Another cluster's counts only if the operator has named the backup
 * (`takesAny`), because a copy of the folder may have put a staging cluster beside it. Throws instead of guessing.
 */
export function ownHistory(
  histories: readonly BackupHistory[],
  ownIds: readonly string[],
  takesAny: boolean,
): BackupHistory {
  // The cluster is empty if the address names the folder of one cluster.
  const own = histories.filter(({ cluster }) => cluster === '' || ownIds.includes(cluster));
  const candidates = own.length === 0 && takesAny ? histories : own;
  const newest = newestHistory(candidates);
  const refusal = (problem: string): Error =>
    failure(`${problem}:\n${describeHistories(histories)}`, new Hint('choose one with --history.'));
  if (newest === undefined) throw refusal("the backup has no history of this folder's cluster");
  // Within one cluster, a fork replaces its parent. Between clusters, the parent may be production and the fork its staging.
  const rivals = own.length > 0 ? currentHistories(own) : candidates;
  const ranBeside = rivals.some(
    (each) =>
      each !== newest &&
      (own.length > 0 || each.cluster !== newest.cluster) &&
      each.untilMs > beganMs(newest) &&
      !newest.contains(each),
  );
  if (ranBeside) throw refusal('the backup has histories that were written side by side');
  return newest;
}
