/**
 * The core of a restore verification: restores a revision from the backup into a scratch store and hashes it. Only an
 * actual restore proves that a backup is usable.
 */
import type { MvccStore, Revision } from '@kv/mvcc';
import type { BackedUpHash } from '@kv/member';
import { Catalogue } from '../catalogue.js';
import { notInHistory } from '../choose-history.js';
import { BackupError } from '../errors.js';
import type { BackupFile } from '../file-name.js';
import type { BackupHistory } from '../history.js';
import { restoreMoment } from '../replay-run.js';
import { historyFor } from '../restore-point.js';
import type { BackupTarget } from '../target/target.js';
import { checkHistory } from '../check-files.js';

export interface TrialTask {
  /** The id of the history to restore from. It is needed if the backup has several. */
  readonly history?: string;
  readonly revision: number;
  /**
   * The revision up to which the member has compacted its store. The scratch store is compacted to it too, so that both
   * hashes cover the same revisions.
   */
  readonly compactRevision: number;
  /** A folder without data, for the scratch store. The caller cleans it up afterwards. */
  readonly folder: string;
  /** Whether the files are only checked against their digests, because a restore would need a key. The resulting hash is then 0. */
  readonly isKeyless?: boolean;
}

export interface TrialResult extends BackedUpHash {
  /** One message for each damaged file or lost range of log entries in the backup that did not prevent this restore. */
  readonly problems: readonly string[];
}

/**
 * Restores the requested revision, computes its HashKV, and checks all other files of its backup history (the sequence
 * of log entries that it belongs to). Throws BackupError `damaged` or `missing` if the revision cannot be restored.
 * This blocks the event loop for a long time, so a member runs it in a worker thread.
 */
export async function runTrial(target: BackupTarget, task: TrialTask): Promise<TrialResult> {
  const catalogue = new Catalogue(await target.list());
  const at = { revision: task.revision };
  const history = historyFor(target, catalogue, { history: task.history, at });
  if (task.isKeyless === true) return checkWithoutKey(target, history, task);
  const run = history.runTo(at);
  if (run === undefined) throw notInHistory(history, at);
  // Unlike an operator's restore, a verification does not work around damaged files. It must fail, so that the leader
  // writes a new full backup.
  await using replay = await restoreMoment(target, run, task.folder, at);
  const { store } = replay;
  if (task.compactRevision > store.compactRevision) compact(store, task.compactRevision);
  const { problems } = await checkHistory(target, history);
  return { ...hashOf(store, task.revision), problems };
}

async function checkWithoutKey(
  target: BackupTarget,
  history: BackupHistory,
  { revision, compactRevision }: TrialTask,
): Promise<TrialResult> {
  const { problems, spans } = await checkHistory(target, history);
  const newest = history.runs[0];
  const isHit = ({ name }: BackupFile): boolean => problems.some((text) => text.startsWith(name));
  // As in a restore verification, damage to the newest run is an error, so that the leader writes a new full backup.
  const isUsable =
    newest !== undefined &&
    ![newest.image, ...newest.logs].some(isHit) &&
    spans.some(({ to }) => to.revision >= revision);
  if (problems.length > 0 && !isUsable) throw new BackupError('damaged', problems.join('; '));
  return { hash: 0, compactRevision, problems };
}

function compact(store: MvccStore, revision: number): void {
  const txn = store.begin();
  txn.compact(revision as Revision);
  txn.end();
}

function hashOf(store: MvccStore, revision: number): BackedUpHash {
  const task = store.hashKv(revision);
  // The restored store cannot compute HashKV at this revision, although the member could. Return the hash 0 as a
  // placeholder, so that the caller does not count the verification as a success.
  if (!('step' in task)) return { hash: 0, compactRevision: store.compactRevision };
  for (;;) {
    const hash = task.step();
    if (hash !== undefined) return hash;
  }
}
