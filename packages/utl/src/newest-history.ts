/** Chooses the history that a cluster's folder means if the operator names none. */
import type { BackupHistory } from '@kv/backup';

/** Old members that come back after a restore may write last, so a cluster from which another was restored does not count. */
export function newestHistory(histories: readonly BackupHistory[]): BackupHistory | undefined {
  const superseded = histories.flatMap(({ cluster, origin }) => {
    const parent = histories.find(({ id }) => id === origin?.parent?.id);
    if (parent === undefined) return [];
    return parent.cluster === cluster
      ? [parent]
      : histories.filter((each) => each.cluster === parent.cluster);
  });
  return histories
    .filter((each) => !superseded.includes(each))
    .sort((a, b) => b.untilMs - a.untilMs)[0];
}
