/** `snapshot verify`: whether a member could be made of a backup. Nothing is left out: what restoring would read is read, and compared. */
import { isAgeFile, type Identities } from '@kv/age';
import {
  BackupError,
  checkHistory,
  describeSpans,
  historyFor,
  recordVerification,
} from '@kv/backup';
import { errorOf, systemClock } from '@kv/base';
import { ExitCode, type Io } from '@kv/ctl';
import { fromText, Progress } from '@kv/ctl/grammar';
import { checkDatabaseFile } from '../check-database.js';
import {
  assertContinuous,
  historyOf,
  isContinuous,
  withBackup,
  withRestorePoint,
  type OpenBackup,
} from '../continuous-backup.js';
import { withDatabase } from '../database-file.js';
import { withDigest } from '../digest.js';
import { withIdentityFlag } from '../identity.js';
import { withDecrypted } from '../unpack.js';
import { newestHistory, ownHistory } from '../newest-history.js';
import { failure, logTo, type Utility, type UtilityCommand } from '../utility.js';

export const verify: UtilityCommand = (utility) =>
  withIdentityFlag(utility, (identities) => verifyWith(utility, identities));

async function verifyWith(utility: Utility, identities: Identities | undefined): Promise<ExitCode> {
  const { args, flags, io } = utility;
  const [path = ''] = args;
  const history = historyOf(utility);
  if (history !== undefined) assertContinuous(path, '--history');
  if (isContinuous(path)) {
    const found = await withBackup(
      path,
      (backup) => checkBackup(io, backup, history ?? defaultHistory(utility, backup)),
      identities,
    );
    io.stdout(fromText(`${path} is intact: ${found}\n`));
    return ExitCode.success;
  }
  using progress = new Progress(io);
  const { revision, liveKeys } = await withDecrypted(path, identities, (file) =>
    withDigest(file, flags.bool('skip-hash-check'), async (digest) => {
      const found = await withDatabase(
        file,
        (database) => checkDatabaseFile(digest.guard(database)),
        progress,
      );
      await digest.passed();
      return found;
    }),
  );
  if (identities !== undefined && !isAgeFile(path)) {
    logTo(io, 'warn', 'the snapshot is not encrypted, so --identity was not used', { path });
  }
  io.stdout(fromText(`${path} is intact: revision ${revision}, ${liveKeys} keys\n`));
  return ExitCode.success;
}

/** A cluster's daily check must keep working after a restore. Commands that return data still make the user choose. */
function defaultHistory(
  { io, isClusterBackup, ownIds }: Utility,
  { catalogue: { histories } }: OpenBackup,
): string | undefined {
  if (isClusterBackup !== true) return undefined;
  const chosen = ownIds ? ownHistory(histories, ownIds, false) : newestHistory(histories);
  if (chosen === undefined || histories.length === 1) return undefined;
  logTo(io, 'info', 'checking only the newest history', { history: chosen.id });
  const later = histories.filter(({ untilMs }) => untilMs > chosen.untilMs).map(({ id }) => id);
  if (later.length > 0) {
    logTo(io, 'warn', 'another cluster has written to this backup more recently', {
      histories: later,
      hint: 'give a clone a target of its own. If this cluster was restored since, use the current copy of its folder',
    });
  }
  return chosen.id;
}

/** A continuous backup is intact if no file is damaged or missing, and a restore gives the newest state that was backed up. */
async function checkBackup(io: Io, backup: OpenBackup, id: string | undefined): Promise<string> {
  const { target, catalogue } = backup;
  const history = historyFor(target, catalogue, { history: id });
  const problems: string[] = [];
  let unopened = 0;
  let reason: BackupError['reason'];
  for (const each of id === undefined ? catalogue.histories : [history]) {
    using progress = new Progress(io);
    const check = await checkHistory(target, each, { progress });
    problems.push(...check.problems);
    if (check.gaps.some(({ isLoss }) => isLoss)) reason = 'gap';
    unopened += check.unopened?.length ?? 0;
    if (check.problems.length === 0) continue;
    const advice = each === history ? '' : `. A restore uses the history ${history.id} instead`;
    problems.push(
      `the history ${each.id} is not intact. It can restore: ${describeSpans(check.spans)}${advice}`,
    );
  }
  if (problems.length > 0) throw new BackupError('damaged', problems.join('\n'), { reason });
  const request = { history: history.id };
  const { liveKeys } = await withRestorePoint(backup, request, (database, _, bypassed) => {
    if (bypassed.length > 0) throw failure(bypassed.join('\n'));
    return checkDatabaseFile(database);
  });
  if (unopened > 0) {
    logTo(io, 'warn', 'older files match their digests, but no given identity opens them', {
      files: unopened,
      hint: '`kvutl snapshot list` shows which revisions were encrypted for other recipients',
    });
  }
  // The backup is intact even if this user may only read it.
  await recordVerification(target, history, systemClock.wallMs()).catch((error: unknown) => {
    logTo(
      io,
      'warn',
      'cannot record this verification in the backup, so the members do not know of it',
      {
        error: errorOf(error).message,
      },
    );
  });
  const limit =
    unopened > 0 ? `; the earlier revisions need another key, for ${unopened} files` : '';
  return `${describeSpans(history.spans())}, ${liveKeys} keys${limit}`;
}
