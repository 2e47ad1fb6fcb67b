/** Does on the workstation what the members will do in a restore, so that a wrong key, history or restore point changes nothing. */
import { existsSync } from 'node:fs';
import { parseIdentities } from '@kv/age';
import {
  Catalogue,
  checkAlarms,
  checkLaterUsers,
  describeHistories,
  highestRevision,
  historiesAfter,
  historyFor,
  openTarget,
  type BackupHistory,
  type RestoreQuery,
} from '@kv/backup';
import { errorOf } from '@kv/base';
import { withBucketSettings } from '../../bucket-settings.js';
import { hasAuthOn } from '../../check-database.js';
import {
  parseRestoreQuery,
  withBackup,
  withRestorePoint,
  type OpenBackup,
} from '../../continuous-backup.js';
import { withJanitor } from '../../janitor.js';
import { ownHistory } from '../../newest-history.js';
import { failure, Hint } from '../../utility.js';
import type { Description } from '../model/description.js';
import type { RestoreTrial, Tried } from './ports.js';

const UNREADABLE =
  'if only the members can read the backup, add --skip-check. If it is elsewhere, name that place with --from.';

async function historiesAt(address: string, hint = UNREADABLE): Promise<readonly BackupHistory[]> {
  const target = await openTarget(address);
  try {
    return new Catalogue(await target.list()).histories;
  } catch (error) {
    throw failure(`cannot read ${address}: ${errorOf(error).message}`, new Hint(hint));
  } finally {
    target.close();
  }
}

/** A backup that is not restored only tells which revisions clients have seen, so one that cannot be read is no obstacle. */
export async function highestRevisionAt(
  address: string | undefined,
  warnings: string[],
): Promise<number> {
  if (address === undefined) return 0;
  try {
    if (!address.startsWith('s3://') && !existsSync(address))
      throw new Error(`this machine does not have ${address}`);
    return highestRevision(await historiesAt(address));
  } catch (error) {
    warnings.push(`${errorOf(error).message}, so the revisions in that backup are not known`);
    return 0;
  }
}

export async function hasBackedUp({
  backup,
  restore,
  etcdId,
  settings,
}: Description): Promise<boolean | undefined> {
  if (backup === undefined || restore === undefined) return undefined;
  return withBucketSettings(settings, async () => {
    const histories = await historiesAt(backup.target);
    if (histories.some(({ cluster }) => cluster === etcdId)) return true;
    // Storage that is not mounted looks empty, and then the source does too.
    const ofSource = restore.snapshot ? histories : await historiesAt(restore.from);
    return ofSource.length > 0 ? false : undefined;
  }).catch(() => undefined);
}

/** Opens a backup with the keys and the credentials of a cluster's folder. */
export function withBackupOf<T>(
  { from, keys, settings }: Pick<RestoreTrial, 'from' | 'keys' | 'settings'>,
  work: (backup: OpenBackup) => Promise<T>,
  ifUnreadable: string = UNREADABLE,
): Promise<T> {
  return withBucketSettings(settings, async () => {
    const isAbsent = !from.startsWith('s3://') && !existsSync(from);
    if (isAbsent || (await historiesAt(from, ifUnreadable)).length === 0)
      throw failure(`this machine finds no backup in ${from}`, new Hint(ifUnreadable));
    const identities = await parseIdentities(new Map([['of the backup', keys]]));
    return withJanitor(() => withBackup(from, work, identities));
  });
}

export const tryRestore = (trial: RestoreTrial): Promise<Tried> =>
  withBackupOf(trial, (backup) => restoreFrom(backup, trial));

function covers(history: BackupHistory, query: RestoreQuery): boolean {
  if (!('timeMs' in query)) return history.runTo(query) !== undefined;
  return (
    query.timeMs <= history.untilMs && history.files.some(({ timeMs }) => timeMs <= query.timeMs)
  );
}

/** A strict founding never begins an empty history beside a backup, so the cluster's newest history is the default. */
export function choose(
  { target, catalogue }: OpenBackup,
  {
    history,
    at = '',
    ownIds,
    isNamed,
  }: Pick<RestoreTrial, 'history' | 'at' | 'ownIds' | 'isNamed'>,
): BackupHistory {
  const { histories } = catalogue;
  const query = parseRestoreQuery(at);
  const chosen = historyFor(target, catalogue, {
    history: history ?? ownHistory(histories, ownIds, isNamed).id,
    at: query,
  });
  if (query === undefined || covers(chosen, query)) return chosen;
  const others = histories.filter((each) => covers(each, query));
  if (others.length === 0) return chosen;
  const flags = others.map(({ id }) => `--history ${id}`).join(' or ');
  throw failure(
    `--at ${at} is not in the history ${chosen.id}, but in:\n${describeHistories(others)}`,
    new Hint(`add ${flags}. An older history also needs --backup with an empty folder or prefix.`),
  );
}

async function restoreFrom(backup: OpenBackup, trial: RestoreTrial): Promise<Tried> {
  const { from, target, formerTarget = from } = trial;
  const { histories } = backup.catalogue;
  const history = choose(backup, trial);
  const later = historiesAfter(history, target === from ? histories : await historiesAt(target));
  if (later.length > 0) {
    throw failure(
      `the members would refuse the history ${history.id}, because ${target} shows that another cluster has run in its place or beside it:\n${describeHistories(later)}`,
      new Hint(
        "to restore that cluster instead, name its history with --history. To give up that cluster's writes, or if it is a clone, add --backup with an empty folder or prefix for the restored cluster.",
      ),
    );
  }
  const warnings = backup.ignored === undefined ? [] : [backup.ignored];
  const former = formerTarget === from ? 0 : await highestRevisionAt(formerTarget, warnings);
  const request = { history: history.id, at: parseRestoreQuery(trial.at ?? '') };
  return withRestorePoint(backup, request, async (database, point, bypassed) => {
    const users = await checkLaterUsers(backup.target, history, point);
    for (const { outcome, cause, remedy } of [users, checkAlarms(database)])
      if (outcome !== 'passed') warnings.push([cause, remedy].filter(Boolean).join('; '));
    warnings.push(
      ...bypassed.map((problem) => `a damaged file was worked around without a loss: ${problem}`),
    );
    return {
      restore: { from, history: history.id, at: `entry:${point.index}` },
      revision: point.revision,
      highestRevision: Math.max(highestRevision(histories), former),
      hasAuth: hasAuthOn(database),
      lines: [
        `A test restore reached revision ${point.revision} of the history ${history.id}. All later writes will be lost. The backup has:`,
        describeHistories(histories),
        ...warnings.map((warning) => `Warning: ${warning}`),
      ],
    };
  });
}
