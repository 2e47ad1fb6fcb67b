/** The checks before a restore, which `kvutl snapshot restore` and `--initial-restore-from` share. None of them asks a peer. */
import { errorOf, textOf } from '@kv/base';
import { checkFreeSpace, checkPeerUrls, resultsOf, type CheckResult } from '@kv/base/preflight';
import { bumpAbove } from '@kv/base/revision-bump';
import type { MemberConfig } from '@kv/member';
import { describeUserChange, FEATURE_VERSION, storedAlarmOf } from '@kv/member/offline';
import { freeSpace } from '@kv/mvcc/offline';
import { readRows, type ByteSource } from '@kv/snapshot';
import type { BackupHistory } from './history.js';
import { readLogFile } from './log-file.js';
import type { RestorePoint } from './restore-point.js';
import type { BackupTarget } from './target/target.js';

/** The cluster is down during a restore, so the search for later changes of users reads no more of the log than this. */
const SEARCH_BYTES_MAX: number = 64 * 1024 * 1024;
const SEARCH_FILES_MAX = 200;
const CHANGES_NAMED = 10;

/** A restore gives a cluster a new ID but the same clients, so the histories of all clusters count. */
export function highestRevision(histories: readonly BackupHistory[]): number {
  let most = 0;
  for (const { files } of histories)
    for (const { revision } of files) most = Math.max(most, revision);
  return most;
}

/**
 * A client that has seen a revision which is handed out again takes its cache for current, and its watches miss changes. `flags` returns the
 * arguments that set a bump.
 */
export function checkRevisions(
  highest: number,
  revision: number,
  bump: number,
  flags: (bump: number) => string,
): CheckResult {
  const results = resultsOf('revisions');
  // Such a client resumes its watch at the revision after the highest. That is refused only if it lies below the compacted revision.
  const needed = highest + 2 - revision;
  if (highest <= revision || bump >= needed)
    return results.passed('no revision in the backup is handed out again');
  return results.warning(
    'the backup has later revisions than the restored state, so running clients such as kube-apiserver would serve stale data',
    `restore every member into an empty directory with ${flags(bumpAbove(highest, revision))}. That includes a margin for revisions that the backup lacks`,
  );
}

/** A restore downloads one full backup into `folder`, builds a store from it, and converts that. */
export function checkRestoreSpace({ runs }: BackupHistory, folder: string): CheckResult {
  const sizes = runs.map(({ image }) => image.bytes);
  const [newest = 0] = sizes;
  const neededBytes = Math.min(newest, ...sizes);
  return checkFreeSpace({
    place: folder,
    freeBytes: freeSpace(folder),
    neededBytes,
    advisedBytes: 2 * newest,
  });
}

export function checkFounderUrls({
  initialCluster,
}: Pick<MemberConfig, 'initialCluster'>): readonly CheckResult[] {
  const members = initialCluster.map(({ name, peerUrls }) => ({ label: name, peerUrls }));
  return members
    .map((member) =>
      checkPeerUrls({ ...member, others: members.filter((each) => each !== member) }),
    )
    .filter(({ outcome }) => outcome !== 'passed')
    // The harm is not certain, because all members may run on one machine.
    .map(({ check, cause }) =>
      resultsOf(check).warning(
        cause,
        'unless all members run on one machine, restore them with their addresses in the network in --initial-cluster',
      ),
    );
}

/** The restore itself refuses features of a newer release of this store. A newer etcd shows only in the storage version. */
export function checkStorageVersion(database: ByteSource): CheckResult {
  const results = resultsOf('versions');
  const row = readRows(database, 'meta').find(([key]) => textOf(key) === 'storageVersion');
  const version = row === undefined ? '3.5' : textOf(row[1]);
  const rank = (text: string): number => {
    const [major = 0, minor = 0] = text.split('.').map(Number);
    return 1000 * major + minor;
  };
  if (rank(version) <= rank(FEATURE_VERSION))
    return results.passed("this release knows the backup's storage version");
  return results.warning(
    `the backup has etcd's storage version ${version}, and only the data that ${FEATURE_VERSION} knows are restored`,
    'restore it with the etcd that wrote it, downgrade that cluster, and save a new snapshot',
  );
}

/** As in etcd, alarms are part of the restored state. Clearing them would hide that the data may come from a corrupt member. */
export function checkAlarms(database: ByteSource): CheckResult {
  const results = resultsOf('alarms');
  const alarms = readRows(database, 'alarm').map(([key]) => storedAlarmOf(key).type);
  if (alarms.includes('corrupt')) {
    return results.warning(
      'the backup has the alarm CORRUPT, so the restored cluster will refuse requests, and the data may be those of a damaged member',
      'prefer a backup from before the alarm. Otherwise check the data, and run "kvctl alarm disarm" after the start',
    );
  }
  if (!alarms.includes('nospace')) return results.passed('the backup has no alarm');
  return results.warning(
    'the backup has the alarm NOSPACE, so the restored cluster will refuse writes',
    'after the start, run "kvctl doctor", which says whether room must be made before "kvctl alarm disarm"',
  );
}

/** Searches the log after the restore point for changes of users and roles, which the restore undoes. Never rejects. */
export async function checkLaterUsers(
  target: BackupTarget,
  { files, end }: BackupHistory,
  point: RestorePoint,
): Promise<CheckResult> {
  const results = resultsOf('users');
  const changes = new Set<string>();
  let searched = point.index;
  let readBytes = 0;
  let obstacle = 'it is too long or has a gap';
  const later = files.filter(({ kind, index }) => kind === 'log' && index > point.index);
  try {
    for (const file of later.slice(0, SEARCH_FILES_MAX)) {
      readBytes += file.bytes;
      if (file.first > searched + 1 || readBytes > SEARCH_BYTES_MAX) break;
      for (const entry of (await readLogFile(target, file)).entries) {
        const change = entry.index > searched ? describeUserChange(entry) : undefined;
        if (change !== undefined) changes.add(change);
      }
      searched = file.index;
    }
  } catch (error) {
    // Damage after the restore point may be the very reason for this restore.
    obstacle = errorOf(error).message;
  }
  const isComplete = searched >= (end?.index ?? 0);
  const remedy =
    'repeat the later changes of users, roles and passwords before clients connect, because revoked access works again';
  if (changes.size > 0) {
    const named = [...changes].slice(0, CHANGES_NAMED).join(', ');
    const more = isComplete && changes.size <= CHANGES_NAMED ? '' : ', and possibly more';
    return results.warning(
      `changes of users or roles were requested after the restore point: ${named}${more}`,
      remedy,
    );
  }
  return isComplete
    ? results.passed('the history has no later change of users or roles')
    : results.notChecked(
        `the log after entry ${searched} was not searched for changes of users: ${obstacle}`,
        remedy,
      );
}
