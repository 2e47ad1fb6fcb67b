/** Restores a backup as the state with which a strict founding begins (`--initial-restore-from`). */
import { createHash } from 'node:crypto';
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { readIdentities } from '@kv/age';
import { hexOf } from '@kv/base';
import { dataPath } from '@kv/base/data-directory';
import type { CheckResult } from '@kv/base/preflight';
import { bumpAbove } from '@kv/base/revision-bump';
import { FileSink, FileSource } from '@kv/bolt';
import type { InitialState } from '@kv/member';
import { foundingClusterId, initialStateFolder, writeInitialState } from '@kv/member/offline';
import { SqliteBackend, StoreContents } from '@kv/mvcc';
import { writeDatabase } from '@kv/snapshot';
import type { Catalogue } from '../catalogue.js';
import { historiesAfter, historyNamed, type RestoreQuery } from '../choose-history.js';
import { describeHistories } from '../describe.js';
import { withIdentities } from '../encrypted-files.js';
import { BackupError } from '../errors.js';
import type { BackupHistory } from '../history.js';
import { lineageOfRestore } from '../lineage.js';
import { storeIn } from '../replay-run.js';
import {
  checkAlarms,
  checkFounderUrls,
  checkLaterUsers,
  checkRestoreSpace,
  checkRevisions,
  checkStorageVersion,
  highestRevision,
} from '../restore-checks.js';
import { restorePoint, type RestorePoint } from '../restore-point.js';
import {
  formatSupersession,
  parseSupersessions,
  readAllSupersessions,
  withSuccessors,
  type Supersession,
} from '../supersession.js';
import { openTarget } from '../target/open-target.js';
import { EarlierHistories } from './earlier-histories.js';

export interface FoundingRestore extends Omit<InitialState, 'backup'> {
  /** The folder or bucket to restore from. */
  readonly address: string;
  readonly history?: string | undefined;
  readonly at?: RestoreQuery | undefined;
  readonly bumpRevision: number;
  /** Whether the bump is repeated until the revision is above those of all histories at `address`. */
  readonly repeatsBump?: boolean;
  /** The path of a file with the private keys of an encrypted backup. */
  readonly identityFile?: string | undefined;
  /** The folder or bucket to which the new cluster will write its own backup. */
  readonly backupAddress?: string | undefined;
  /** The records of supersession in the member's settings. */
  readonly supersedes?: string | undefined;
}

export interface RestoredForFounding {
  /** The result of `writeInitialState`. */
  readonly digest: string;
  readonly point: RestorePoint;
  /** One message for each damaged file that the restore has worked around. */
  readonly bypassed: readonly string[];
  /** The number of revisions that were skipped. */
  readonly bumpRevision?: number;
  /** The caller reports these before it offers the state to the other founders. */
  readonly checks?: readonly CheckResult[];
}

/** Empties the founder's `initialStateFolder`, except for its record of the histories. */
export function beginInitialState(task: FoundingRestore): EarlierHistories {
  const { address, at, config } = task;
  const folder = initialStateFolder(config.dataDir);
  for (const old of ['scratch', 'member'])
    rmSync(join(folder, old), { recursive: true, force: true });
  mkdirSync(folder, { recursive: true });
  const cluster = hexOf(foundingClusterId(config));
  // An address may hold a password, so only a digest is stored.
  const flags = JSON.stringify([cluster, address, task.history, at, task.backupAddress]);
  return new EarlierHistories(folder, cluster, createHash('sha256').update(flags).digest('hex'));
}

/** Fills the founder's `initialStateFolder`, in place of an earlier state. This blocks the event loop, so a member runs it in a worker thread. */
export async function restoreForFounding(task: FoundingRestore): Promise<RestoredForFounding> {
  const { address, at, config, rootHash, identityFile } = task;
  const earlier = beginInitialState(task);
  const folder = initialStateFolder(config.dataDir);
  const scratch = join(folder, 'scratch');
  mkdirSync(scratch);
  const target = await openTarget(address);
  try {
    const stored = await target.list();
    const catalogue = earlier.among(stored);
    const history = chosenIn(catalogue, target.address, task.history);
    await assertNotRestoredYet(history, task.backupAddress, earlier);
    const space = checkRestoreSpace(history, folder);
    if (space.outcome === 'refused') throw new BackupError('missing', space.cause);
    const request = { history: history.id, at };
    const keyed =
      identityFile === undefined
        ? target
        : withIdentities(target, await readIdentities([identityFile]));
    const { replay, point, bypassed } = await restorePoint(keyed, catalogue, request, scratch);
    await replay.store.close();
    using database = new FileSource(await toDatabase(scratch));
    const highest = highestRevision(catalogue.histories);
    const bumpRevision =
      task.repeatsBump === true
        ? bumpAbove(highest, point.revision, task.bumpRevision)
        : task.bumpRevision;
    const checks = [
      space,
      ...checkFounderUrls(config),
      checkStorageVersion(database),
      checkAlarms(database),
      checkRevisions(
        highest,
        point.revision,
        bumpRevision,
        (bump) => `--initial-restore-bump-revision=${bump}, or without that flag`,
      ),
      await checkLaterUsers(keyed, history, point),
    ];
    const digest = await writeInitialState({
      config,
      rootHash,
      backup: { database, bumpRevision },
    });
    const lineage = lineageOfRestore(point);
    writeFileSync(dataPath(folder, `member/${lineage.name}`), lineage.content, { flush: true });
    const record = lateSupersession(task, history, await readAllSupersessions(target, stored));
    if (record !== undefined)
      writeFileSync(dataPath(folder, 'member/supersedes'), `${formatSupersession(record)}\n`, {
        flush: true,
      });
    earlier.record();
    return { digest, point, bypassed, bumpRevision, checks };
  } finally {
    target.close();
    rmSync(scratch, { recursive: true, force: true });
  }
}

/**
 * If the operator's folder was outdated and could not see the backup, the settings supersede only an earlier cluster. The target's records
 * lead from that one to the cluster whose history is restored, which must stop too.
 */
function lateSupersession(
  { config, address, backupAddress, supersedes = '' }: FoundingRestore,
  { cluster }: BackupHistory,
  records: readonly Supersession[],
): Supersession | undefined {
  const by = hexOf(foundingClusterId(config));
  // The settings also keep the records of earlier foundings, even those of a copy that supersedes nothing itself.
  const named = parseSupersessions(supersedes).flatMap((each) =>
    each.by === by ? each.clusterId : [],
  );
  const isMissed = !named.includes(cluster) && withSuccessors(named, records).has(cluster);
  return isMissed && cluster !== by && backupAddress === address
    ? { clusterId: cluster, by }
    : undefined;
}

/** The flags stay set for ever, so they must never come to mean another history, such as the one that the restored cluster begins. */
function chosenIn(
  { histories }: Catalogue,
  address: string,
  id: string | undefined,
): BackupHistory {
  const [only, second] = histories;
  if (only === undefined)
    throw new BackupError(
      'missing',
      `there is no snapshot file and no continuous backup at ${address}`,
    );
  if (id !== undefined) return historyNamed(histories, id);
  if (second === undefined) return only;
  throw new BackupError(
    'missing',
    `${address} has several histories. Choose one with --initial-restore-history:\n${describeHistories(histories)}`,
  );
}

/**
 * A cluster that has lost all its data would otherwise return to the old restore point by itself, and silently drop every write since then.
 * Its own backup shows that it has existed.
 */
async function assertNotRestoredYet(
  restored: BackupHistory,
  backupAddress: string | undefined,
  earlier: EarlierHistories,
): Promise<void> {
  if (backupAddress === undefined) return;
  const target = await openTarget(backupAddress);
  try {
    const { histories } = earlier.among(await target.list());
    const later = historiesAfter(restored, histories);
    if (later.length === 0) return;
    throw new BackupError(
      'missing',
      `the history ${restored.id} is not restored, because --backup-dir shows that another cluster has run in its place. ` +
        `Restore that cluster's history, with "kvutl cluster recover" if it has a cluster's folder. Only if you want to lose its writes, use an empty --backup-dir, which "kvutl cluster restore" takes as --backup:\n${describeHistories(later)}`,
    );
  } finally {
    target.close();
  }
}

/** Converts the restored store to etcd's format, from which every restore starts, and deletes it. Returns the path of the result. */
async function toDatabase(scratch: string): Promise<string> {
  const path = join(scratch, 'database');
  const store = await SqliteBackend.open(storeIn(scratch), { locked: false });
  const sink = new FileSink(path);
  try {
    const steps = writeDatabase(new StoreContents(store), sink);
    while (steps.next().done !== true);
  } finally {
    sink.close();
    await store.close();
  }
  rmSync(storeIn(scratch));
  return path;
}
