/** The checks that only `snapshot restore` makes, and the report of all. `@kv/backup` has those that the daemon makes too. */
import { statSync } from 'node:fs';
import type { Catalogue } from '@kv/backup';
import { hexOf } from '@kv/base';
import { enforce, PreflightError, resultsOf, type CheckResult } from '@kv/base/preflight';
import { shellWord } from '@kv/base/shell';
import type { ByteSource } from '@kv/bolt';
import type { Io } from '@kv/ctl';
import type { MemberConfig } from '@kv/member';
import { foundingClusterId } from '@kv/member/offline';
import { readRows } from '@kv/snapshot';
import { failure, Hint, logTo } from './utility.js';

/** Logs what has not passed, and throws if a check refuses the restore. */
export function report(io: Io, results: readonly CheckResult[]): void {
  try {
    enforce('restore', results, {
      log: (level, message, fields) => {
        if (level === 'warn') logTo(io, level, message, fields);
      },
    });
  } catch (error) {
    throw error instanceof PreflightError
      ? failure(error.message, new Hint(`${error.hint}.`))
      : error;
  }
}

export function checkToken({ histories }: Catalogue, config: MemberConfig): CheckResult {
  const results = resultsOf('cluster-id');
  const id = hexOf(foundingClusterId(config));
  if (!histories.some(({ cluster }) => cluster === id))
    return results.passed(`no cluster in the backup has the ID ${id}`);
  return results.warning(
    `a cluster in the backup already has the ID ${id}, so that ID does not keep its members out of the restored cluster`,
    'unless this is a trial or a late member of that cluster, restore every member with a new --initial-cluster-token',
  );
}

/** Only their owner can read the restored files. `uid` is undefined on Windows. */
export function checkOwner(dataDir: string, uid: number | undefined): CheckResult {
  const results = resultsOf('owner');
  const owner = statSync(dataDir, { throwIfNoEntry: false })?.uid ?? 0;
  if (uid === undefined || owner === uid || owner === 0)
    return results.passed('the owner of the data directory can read the files');
  return results.warning(
    `${dataDir} belongs to the user ${owner}, who cannot read the files that the user ${uid} restores`,
    `if the member runs as that user, run "chown -R ${owner} ${shellWord(`${dataDir}/.`)}" before you start it`,
  );
}

/** A single snapshot does not show what its cluster did afterwards. */
export function* checkSingleSnapshot(
  database: ByteSource,
  bumpRevision: number,
): Iterable<CheckResult> {
  yield resultsOf('revisions').notChecked(
    'a single snapshot does not show which later revisions clients have seen',
    bumpRevision === 0
      ? 'restart all clients, because revisions and fencing tokens will repeat, or restore every member without --bump-revision=0'
      : `a second restore of this file repeats the revisions of the first. If a cluster has been restored since the file was saved, restore every member with --bump-revision=${2 * bumpRevision} --mark-compacted, and add ${bumpRevision} for each further restore`,
  );
  if (readRows(database, 'authUsers').length > 0) {
    yield resultsOf('users').notChecked(
      'a single snapshot does not show later changes of users, roles and passwords',
      'repeat them before clients connect, because revoked access works again',
    );
  }
}
