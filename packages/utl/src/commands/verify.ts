/** `snapshot verify`: whether a member could be made of a backup. Nothing is left out: what restoring would read is read, and compared. */
import { join } from 'node:path';
import { checkHistory, describeSpans, historyFor } from '@kv/backup';
import { BoltReader, checkDatabase, type ByteSource } from '@kv/bolt';
import { ExitCode } from '@kv/ctl';
import { fromText, Progress } from '@kv/ctl/grammar';
import { MvccStore, SqliteBackend } from '@kv/mvcc';
import { readDatabase } from '@kv/snapshot';
import {
  assertContinuous,
  historyOf,
  isContinuous,
  withBackup,
  withRestorePoint,
  type OpenBackup,
} from '../continuous-backup.js';
import { withDatabase } from '../database-file.js';
import { withScratch } from '../scratch.js';
import { withDigest } from '../digest.js';
import { placeToImport } from '../space.js';
import { withUnpacked } from '../unpack.js';
import { failure, type UtilityCommand } from '../utility.js';

export const verify: UtilityCommand = async (utility) => {
  const { args, flags, io } = utility;
  const [path = ''] = args;
  const history = historyOf(utility);
  if (history !== undefined) assertContinuous(path, '--history');
  if (isContinuous(path)) {
    const found = await withBackup(path, (backup) => checkBackup(backup, history));
    io.stdout(fromText(`${path} is intact: ${found}\n`));
    return ExitCode.success;
  }
  using progress = new Progress(io);
  const { revision, liveKeys } = await withUnpacked(path, (file) =>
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
  io.stdout(fromText(`${path} is intact: revision ${revision}, ${liveKeys} keys\n`));
  return ExitCode.success;
};

/** A continuous backup is intact if no file is damaged or missing, and a restore gives the newest state that was backed up. */
async function checkBackup(backup: OpenBackup, id: string | undefined): Promise<string> {
  const { target, catalogue } = backup;
  const history = historyFor(target, catalogue, { history: id });
  const problems: string[] = [];
  for (const each of id === undefined ? catalogue.histories : [history]) {
    const check = await checkHistory(target, each);
    problems.push(...check.problems);
    if (check.problems.length === 0) continue;
    const advice = each === history ? '' : `. A restore uses the history ${history.id} instead`;
    problems.push(
      `the history ${each.id} is not intact. It can restore: ${describeSpans(check.spans)}${advice}`,
    );
  }
  if (problems.length > 0) throw failure(problems.join('\n'));
  const request = { history: history.id };
  const { liveKeys } = await withRestorePoint(backup, request, (database, _, bypassed) => {
    if (bypassed.length > 0) throw failure(bypassed.join('\n'));
    return checkDatabaseFile(database);
  });
  return `${describeSpans(history.spans())}, ${liveKeys} keys`;
}

async function checkDatabaseFile(
  database: ByteSource,
): Promise<{ readonly revision: number; readonly liveKeys: number }> {
  const problems = checkDatabase(new BoltReader(database));
  if (problems.length > 0) throw failure(problems.join('\n'));
  return withScratch(async (folder) => {
    const backend = await SqliteBackend.open(join(folder, 'db'), { locked: false, isDraft: true });
    await readDatabase(database, backend, { keepsTables: true });
    await using store = await MvccStore.open(backend);
    const wrong = [...store.verify(), ...unknownLeases(store)];
    if (wrong.length > 0) throw failure(wrong.join('\n'));
    return { revision: store.revision, liveKeys: store.counts.liveKeys };
  }, placeToImport(database));
}

/** Keys that end with a lease that is not there would stay for ever. */
function unknownLeases(store: MvccStore): readonly string[] {
  const known = new Set(
    Array.from(store.bucket('lease').entries(), ([id]) => Buffer.from(id).readBigInt64BE()),
  );
  const missing = new Set([...store.takeRecoveredLeases().values()].filter((id) => !known.has(id)));
  return Array.from(missing, (id) => `lease ${id.toString(16)} has keys but does not exist`);
}
