/**
 * Carries out an operator's restore request: chooses the backup history (one sequence of Raft log entries) and the
 * entry to restore, and works around damaged files. If the state cannot be restored exactly, it fails with the reason.
 */
import { readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { systemClock } from '@kv/base';
import type { Replay } from '@kv/member';
import type { Entry } from '@kv/raft';
import type { Catalogue } from './catalogue.js';
import {
  chooseHistory,
  describeQuery,
  historyNamed,
  notInHistory,
  type RestoreQuery,
} from './choose-history.js';
import { describeGap, describeHistories, describeSpans, lacksFiles } from './describe.js';
import { isEncrypted } from './encryption-state.js';
import { BackupError, DamagedFile } from './errors.js';
import type { BackupFile } from './file-name.js';
import { counterOf, type BackupHistory, type Goal } from './history.js';
import { assertNoLagAt } from './lags.js';
import { readLogFile } from './log-file.js';
import { restoreMoment, type OpenStore } from './replay-run.js';
import { entryAtTime } from './restore-time.js';
import type { Run } from './runs.js';
import type { BackupTarget } from './target/target.js';

export interface RestoreRequest {
  /** The id of the backup history to restore from. It is needed only if several histories could be meant. */
  readonly history?: string | undefined;
  /** The revision, log index or time to restore. The default is the newest state that was backed up. */
  readonly at?: RestoreQuery | undefined;
}

/**
 * Identifies a restored state exactly: a request for this backup history and this index restores the same data again.
 */
export interface RestorePoint {
  readonly history: string;
  readonly index: number;
  readonly term: number;
  readonly revision: number;
  /** Present if the state was read from encrypted files. */
  readonly wasEncrypted?: true;
}

export interface Restored {
  /** The restored store, still open. After the caller has closed it, its file is at `storeIn(folder)`. */
  readonly replay: Replay;
  readonly point: RestorePoint;
  /** One error message for each damaged file that the restore had to work around. */
  readonly bypassed: readonly string[];
}

/**
 * Returns the history that the request refers to. If that is unclear, throws BackupError `missing`, whose message lists
 * the histories.
 */
export function historyFor(
  { address }: BackupTarget,
  catalogue: Catalogue,
  { history, at }: RestoreRequest,
): BackupHistory {
  if (history !== undefined) return historyNamed(catalogue.histories, history);
  catalogue.assertOneCluster(address);
  return chooseHistory(catalogue.histories, at);
}

/**
 * Builds a store with exactly the requested state in `folder`, which must be empty and which the caller removes. Throws
 * as `restoreMoment` does.
 */
export async function restorePoint(
  target: BackupTarget,
  catalogue: Catalogue,
  request: RestoreRequest,
  folder: string,
  openStore?: OpenStore,
): Promise<Restored> {
  const history = historyFor(target, catalogue, request);
  const goal = await goalOf(target, history, request.at);
  const damaged = new Map<string, string>();
  for (;;) {
    const usable = history.without(new Set(damaged.keys()));
    const run = usable.runTo(goal);
    if (run === undefined) {
      const error = unreachable(history, usable, goal, [...damaged.values()]);
      throw withOtherHistories(error, catalogue, history);
    }
    try {
      await assertOneWriter(target, usable, run, goal);
      const replay = await restoreMoment(target, run, folder, goal, openStore);
      const { consistentIndex, revision } = replay.store;
      const source = isEncrypted(run) ? { wasEncrypted: true as const } : {};
      const point = { history: history.id, ...consistentIndex, revision, ...source };
      return { replay, point, bypassed: [...damaged.values()] };
    } catch (error) {
      if (!(error instanceof DamagedFile)) throw error;
      damaged.set(error.file, error.message);
      for (const name of readdirSync(folder)) rmSync(join(folder, name), { recursive: true });
    }
  }
}

async function goalOf(
  target: BackupTarget,
  history: BackupHistory,
  query: RestoreQuery | undefined,
): Promise<Goal> {
  const { end, files, id } = history;
  if (end === undefined) throw new BackupError('missing', `the history ${id} holds no data`);
  if (query === undefined) return { index: end.index };
  if (!('timeMs' in query)) return query;
  assertNoLagAt(history.lagNotes, query.timeMs);
  const index = await entryAtTime(target, files, query.timeMs, systemClock.wallMs());
  // The time marks in the oldest log file may refer to states from before the oldest full backup, which cannot be
  // restored.
  const oldest = history.spans()[0]?.from.index ?? 0;
  if (index === undefined || index < oldest) throw notInHistory(history, query);
  return { index };
}

function unreachable(
  history: BackupHistory,
  usable: BackupHistory,
  goal: Goal,
  damage: readonly string[],
): BackupError {
  const { end } = history;
  const { key, wanted } = counterOf(goal);
  const gap = usable
    .gaps(end)
    .find(
      ({ after, before }) =>
        (after?.[key] ?? 0) < wanted && wanted <= ((before ?? end)?.[key] ?? 0),
    );
  if (end === undefined || (gap?.isLoss !== true && damage.length === 0)) {
    return notInHistory(usable, goal);
  }
  const cause =
    gap === undefined ? `${describeQuery(goal)} cannot be restored` : describeGap(gap, end);
  const advice =
    gap?.after === undefined
      ? `What can be restored: ${describeSpans(usable.spans())}`
      : `To restore the last state before the gap, and lose the writes after it, add --at entry:${gap.after.index}`;
  const reason = gap !== undefined && lacksFiles(gap) ? 'gap' : undefined;
  return new BackupError('damaged', [...damage, `${cause}. ${advice}`].join('\n'), { reason });
}

/** Adds the other histories that can be restored, so that the operator does not give up on a backup that still holds data. */
function withOtherHistories(
  error: BackupError,
  { histories }: Catalogue,
  chosen: BackupHistory,
): BackupError {
  const others = histories.filter((each) => each.id !== chosen.id && each.spans().length > 0);
  if (error.code !== 'damaged' || others.length === 0) return error;
  const advice = `That is the history ${chosen.id}. With --history, you can restore from these instead:`;
  const message = `${error.message}\n${advice}\n${describeHistories(others)}`;
  return new BackupError('damaged', message, { reason: error.reason });
}

/**
 * Throws if overlapping log files disagree about an entry that the restore has to apply. Files overlap harmlessly when
 * a leader that had just been replaced wrote the same entries as its successor. They also overlap when two clusters
 * that were started from copies of one disk both continued the backup history before noticing each other. The entries
 * then differ, and it is unknown which cluster the operator means.
 */
async function assertOneWriter(
  target: BackupTarget,
  { files, id }: BackupHistory,
  run: Run,
  goal: Goal,
): Promise<void> {
  const logs = files.filter(
    ({ kind, chain, index }) =>
      kind === 'log' && chain === run.image.chain && index > run.image.index,
  );
  const { key, wanted } = counterOf(goal);
  const onPath = new Set(run.logs);
  const others = logs.filter((file) => !onPath.has(file));
  let previous = run.image;
  for (const file of run.logs) {
    if (previous[key] >= wanted) return;
    for (const other of others.filter((each) => overlaps(each, file))) {
      const index = await firstDifference(target, file, other);
      if (index === undefined || ('index' in goal && goal.index < index)) continue;
      throw new BackupError(
        'damaged',
        `two clusters wrote different entries into the history ${id}, from entry ${index} on (${file.name} and ${other.name}). ` +
          `Restore the history that one of them began afterwards, or add --at entry:${index - 1}`,
      );
    }
    previous = file;
  }
}

const overlaps = (a: BackupFile, b: BackupFile): boolean =>
  a.first <= b.index && b.first <= a.index;

async function firstDifference(
  target: BackupTarget,
  a: BackupFile,
  b: BackupFile,
): Promise<number | undefined> {
  const [ofA, ofB] = [await readLogFile(target, a), await readLogFile(target, b)];
  const differs = (entry: Entry): boolean => {
    const other = ofB.entries[entry.index - b.first];
    if (other === undefined) return false;
    return other.term !== entry.term || Buffer.compare(other.data, entry.data) !== 0;
  };
  return ofA.entries.find(differs)?.index;
}
