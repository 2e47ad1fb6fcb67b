/** Does on the workstation what the members will do in a restore, so that a wrong key, history or restore point changes nothing. */
import { existsSync } from 'node:fs';
import { parseIdentities } from '@kv/age';
import {
  bumpAbove,
  Catalogue,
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
import {
  parseRestoreQuery,
  withBackup,
  withRestorePoint,
  type OpenBackup,
} from '../../continuous-backup.js';
import { withJanitor } from '../../janitor.js';
import { newestHistory } from '../../newest-history.js';
import { failure, Hint } from '../../utility.js';
import type { Description } from './description.js';
import type { Ports, RestoreTrial } from './ports.js';

type Outcome = ReturnType<Ports['tryRestore']>;

const BUMP_STEP = 1_000_000_000;
const UNREADABLE =
  'if only the members can read the backup, add --skip-check. If it is elsewhere, name that place with --from.';

async function historiesAt(address: string): Promise<readonly BackupHistory[]> {
  const target = await openTarget(address);
  try {
    return new Catalogue(await target.list()).histories;
  } catch (error) {
    throw failure(`cannot read ${address}: ${errorOf(error).message}`, new Hint(UNREADABLE));
  } finally {
    target.close();
  }
}

/** The S3 client reads only the environment. Credentials that the operator has there take precedence over those of the members. */
function useBucketSettings(settings: RestoreTrial['settings']): void {
  const hasOwn = 'AWS_ACCESS_KEY_ID' in process.env || 'AWS_PROFILE' in process.env;
  for (const [name, value] of Object.entries(settings)) {
    const isCredential = /^AWS_(ACCESS_KEY_ID|SECRET_ACCESS_KEY|SESSION_TOKEN)$/.test(name);
    if (isCredential ? !hasOwn : /^AWS_(REGION|ENDPOINT_URL)/.test(name))
      process.env[name] ??= value;
  }
}

export async function hasBackedUp({
  backup,
  restore,
  etcdId,
  settings,
}: Description): Promise<boolean | undefined> {
  if (backup === undefined || restore === undefined) return undefined;
  useBucketSettings(settings);
  try {
    if ((await historiesAt(backup.target)).some(({ cluster }) => cluster === etcdId)) return true;
    // Storage that is not mounted looks empty, and then the source does too.
    return (await historiesAt(restore.from)).length > 0 ? false : undefined;
  } catch {
    return undefined;
  }
}

export async function tryRestore(trial: RestoreTrial): Outcome {
  const { from, keys, settings } = trial;
  useBucketSettings(settings);
  const isAbsent = !from.startsWith('s3://') && !existsSync(from);
  if (isAbsent || (await historiesAt(from)).length === 0) {
    throw failure(`this machine finds no backup in ${from}`, new Hint(UNREADABLE));
  }
  const identities = await parseIdentities(new Map([['of the backup', keys]]));
  return withJanitor(() => withBackup(from, (backup) => restoreFrom(backup, trial), identities));
}

function covers(history: BackupHistory, query: RestoreQuery): boolean {
  if (!('timeMs' in query)) return history.runTo(query) !== undefined;
  return (
    query.timeMs <= history.untilMs && history.files.some(({ timeMs }) => timeMs <= query.timeMs)
  );
}

/** A strict founding never begins an empty history beside a backup, so the newest history is the default. */
function choose(
  { target, catalogue }: OpenBackup,
  { history, at = '' }: RestoreTrial,
): BackupHistory {
  const { histories } = catalogue;
  const query = parseRestoreQuery(at);
  const chosen = historyFor(target, catalogue, {
    history: history ?? newestHistory(histories)?.id,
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

async function restoreFrom(backup: OpenBackup, trial: RestoreTrial): Outcome {
  const { from, target, formerTarget = from } = trial;
  const { histories } = backup.catalogue;
  const history = choose(backup, trial);
  const later = historiesAfter(history, target === from ? histories : await historiesAt(target));
  if (later.length > 0) {
    throw failure(
      `the members would refuse the history ${history.id}, because ${target} shows that another cluster has run in its place:\n${describeHistories(later)}`,
      new Hint(
        "to restore that cluster instead, name its history with --history. To give up that cluster's writes, add --backup with an empty folder or prefix for the restored cluster.",
      ),
    );
  }
  const warnings: string[] = [];
  const former =
    formerTarget === from
      ? []
      : await historiesAt(formerTarget).catch((error: unknown) => {
          warnings.push(
            `${errorOf(error).message}. Revisions may be used again, so restart all clients`,
          );
          return [];
        });
  const request = { history: history.id, at: parseRestoreQuery(trial.at ?? '') };
  return withRestorePoint(backup, request, async (_, point, bypassed) => {
    const users = await checkLaterUsers(backup.target, history, point);
    if (users.outcome !== 'passed')
      warnings.push([users.cause, users.remedy].filter(Boolean).join('; '));
    warnings.push(
      ...bypassed.map((problem) => `a damaged file was worked around without a loss: ${problem}`),
    );
    const bumpRevision = bumpAbove(
      highestRevision([...histories, ...former]),
      point.revision,
      BUMP_STEP,
    );
    return {
      restore: { from, history: history.id, at: `entry:${point.index}`, bumpRevision },
      lines: [
        `A test restore reached revision ${point.revision} of the history ${history.id}. All later writes will be lost. The backup has:`,
        describeHistories(histories),
        ...warnings.map((warning) => `Warning: ${warning}`),
      ],
    };
  });
}
