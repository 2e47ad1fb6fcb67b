/** A model of backups and snapshots, in which a state is only a revision and the site that has written it. */
import { highestRevision, historiesAfter, type BackupHistory } from '@kv/backup';
import type { RestoreTrial, SnapshotTrial, Tried } from '../cluster/folder/ports.js';
import { INSTALLED_DIR } from '../cluster/model/member-folder.js';
import { ownHistory } from '../newest-history.js';
import { failure } from '../utility.js';

export interface Contents {
  /** Such as `prod` or `staging`. */
  readonly site: string;
  readonly revision: number;
}

export interface History extends Contents {
  readonly id: string;
  readonly cluster: string;
  readonly parent?: string | undefined;
  readonly fromMs: number;
  readonly untilMs: number;
}

/** The histories by their targets. */
export type Backups = Map<string, readonly History[]>;

export const asBackupHistory = (history: History): BackupHistory =>
  ({
    ...history,
    files: [{ timeMs: history.fromMs, revision: history.revision }],
    origin: history.parent
      ? { cause: 'restore', parent: { id: history.parent, at: {} } }
      : undefined,
    spans: () => [],
    contains: () => false,
  }) as unknown as BackupHistory;

const historiesAt = (backups: Backups, target: string = ''): BackupHistory[] =>
  (backups.get(target) ?? []).map(asBackupHistory);

/** Makes the choices of the real test restore. The restore point is written as if entries and revisions had the same numbers. */
export function tryModelRestore(backups: Backups, trial: RestoreTrial): Tried {
  const { from, target, formerTarget, ownIds, isNamed } = trial;
  const histories = historiesAt(backups, from);
  const id = trial.history ?? ownHistory(histories, ownIds, isNamed).id;
  const chosen = histories.find((each) => each.id === id);
  if (chosen === undefined) throw failure(`the backup has no history ${id}`);
  if (historiesAfter(chosen, target === from ? histories : historiesAt(backups, target)).length > 0)
    throw failure('another cluster has run in its place or beside it');
  const revision = Number(trial.at ?? highestRevision([chosen]));
  return {
    restore: { from, history: id, at: `entry:${revision}` },
    revision,
    highestRevision: highestRevision([...histories, ...historiesAt(backups, formerTarget)]),
    hasAuth: true,
    lines: [],
  };
}

/** In the model, `trial.from` is the JSON of the snapshot's contents. */
export function tryModelSnapshot(backups: Backups, trial: SnapshotTrial): Tried {
  const {
    site,
    revision,
    hasAuth = true,
  } = JSON.parse(trial.from) as Contents & { hasAuth?: boolean };
  const name = `restore-${site}${revision}.db`;
  return {
    restore: { from: `${INSTALLED_DIR}/${name}`, snapshot: { name, bytes: trial.from.length } },
    revision,
    highestRevision: highestRevision(historiesAt(backups, trial.formerTarget)),
    hasAuth,
    lines: [],
  };
}
