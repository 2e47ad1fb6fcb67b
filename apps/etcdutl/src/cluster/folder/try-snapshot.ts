/**
 * Turns a snapshot in any form, or the backup of another cluster, into the one plain snapshot that the members restore. For a clone, the
 * members thus get neither the key nor the credentials of the original's backup.
 */
import { createHash } from 'node:crypto';
import { rmSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { join } from 'node:path';
import { parseIdentities } from '@kv/age';
import { checkAlarms, describeHistories } from '@kv/backup';
import type { FileSource } from '@kv/bolt';
import { withBucketSettings } from '../../bucket-settings.js';
import { checkDatabaseFile, hasAuthOn } from '../../check-database.js';
import { parseRestoreQuery, withRestorePoint } from '../../continuous-backup.js';
import { DIGEST_BYTES, hasDigest, withDatabase } from '../../database-file.js';
import { withDigest } from '../../digest.js';
import { tellJanitor, withJanitor } from '../../janitor.js';
import { withDecrypted } from '../../unpack.js';
import { failure, Hint } from '../../utility.js';
import { INSTALLED_DIR } from '../model/member-folder.js';
import { backupAccessOf, type BackupAccess } from './backup-access.js';
import { STAGED_SNAPSHOT, type SnapshotTrial, type Tried } from './ports.js';
import { choose, highestRevisionAt, withBackupOf } from './try-restore.js';

type Staged = Omit<Tried, 'highestRevision'>;

const CHUNK_BYTES: number = 1024 * 1024;

/** Checks the database, and writes it with its hash, as `snapshot save` would. */
async function stage(database: FileSource, path: string, source: string): Promise<Staged> {
  const { revision, liveKeys } = await checkDatabaseFile(database);
  const end = database.bytes - (hasDigest(database.bytes) ? DIGEST_BYTES : 0);
  const hash = createHash('sha256');
  await tellJanitor(path);
  rmSync(path, { force: true });
  await using file = await open(path, 'wx', 0o600);
  for (let at = 0; at < end; at += CHUNK_BYTES) {
    const chunk = database.read(at, Math.min(CHUNK_BYTES, end - at));
    hash.update(chunk);
    await file.appendFile(chunk);
  }
  const digest = hash.digest();
  await file.appendFile(digest);
  await file.sync();
  const name = `restore-${digest.toString('hex', 0, 6)}.db`;
  const { cause, remedy } = checkAlarms(database);
  return {
    restore: { from: `${INSTALLED_DIR}/${name}`, snapshot: { name, bytes: end + DIGEST_BYTES } },
    revision,
    hasAuth: hasAuthOn(database),
    lines: [
      `A test restore of ${source} reached revision ${revision}, with ${liveKeys} ${liveKeys === 1 ? 'key' : 'keys'}.`,
      ...(remedy === undefined ? [] : [`Warning: ${cause}; ${remedy}.`]),
    ],
  };
}

async function stageFile(trial: SnapshotTrial, path: string): Promise<Staged> {
  const { from, keys, skipsHashCheck } = trial;
  if (trial.at !== undefined || trial.history !== undefined)
    throw failure(`${from} is a snapshot, which has only one state; leave out --at and --history`);
  const identities = keys ? await parseIdentities(new Map([['of the snapshot', keys]])) : undefined;
  const staged = await withDecrypted(from, identities, (file) =>
    withDigest(file, skipsHashCheck, async (digest) => {
      await digest.passed();
      return withDatabase(file, (database) => stage(database, path, from));
    }),
  );
  const unknown =
    'All later writes will be lost. A snapshot does not show later changes of users, roles and passwords, so repeat those.';
  return { ...staged, lines: [...staged.lines, unknown] };
}

function stageClone(trial: SnapshotTrial, original: BackupAccess, path: string): Promise<Staged> {
  const { target: from, settings, ownIds } = original;
  const viaSnapshot =
    'save a snapshot of that cluster with `kvctl snapshot save`, and name that file.';
  if (from === undefined)
    throw failure(`the cluster in ${trial.from} has no backup`, new Hint(viaSnapshot));
  if (from === trial.target) {
    throw failure(
      `both clusters would write their backup to ${from}`,
      new Hint(
        "add --backup with an empty folder or prefix. To restore a cluster's own backup, leave out --from.",
      ),
    );
  }
  return withBackupOf(
    { from, keys: `${original.keys ?? ''}\n${trial.keys ?? ''}`, settings },
    async (backup) => {
      const history = choose(backup, { ...trial, ownIds, isNamed: false });
      const request = { history: history.id, at: parseRestoreQuery(trial.at ?? '') };
      const staged = await withRestorePoint(backup, request, (database) =>
        stage(database, path, trial.from),
      );
      const shared = `The clone has the users and passwords of ${trial.from}, but its own CA and backup. It is made from:`;
      return { ...staged, lines: [...staged.lines, shared, describeHistories([history])] };
    },
    viaSnapshot,
  );
}

/** Leaves the snapshot in the folder `dir`, as `STAGED_SNAPSHOT`. */
export async function trySnapshot(dir: string, trial: SnapshotTrial): Promise<Tried> {
  const path = join(dir, STAGED_SNAPSHOT);
  const original = await backupAccessOf(trial.from);
  const staged = await withJanitor(() =>
    original ? stageClone(trial, original, path) : stageFile(trial, path),
  );
  const warnings = trial.formerTarget
    ? []
    : ['without a backup, the revisions after the last command on this folder are not known'];
  const highestRevision = await withBucketSettings(trial.settings, () =>
    highestRevisionAt(trial.formerTarget, warnings),
  );
  const lines = [...staged.lines, ...warnings.map((warning) => `Warning: ${warning}.`)];
  return { ...staged, highestRevision, lines };
}
