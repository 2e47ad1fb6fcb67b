/**
 * Finds the log entry to restore for a given time. The result is either exact or refused: the restored state includes
 * every write that was acknowledged more than a second before that time, and no write that began after it.
 *
 * A time mark proves this for the times that it covers. No mark covers a time at which no member could reach a quorum,
 * or whose marks were lost in a crash. A mark is only as correct as the clock that made it, so a time is also refused
 * if other marks contradict the chosen one.
 */
import { isoTime } from './describe.js';
import { BackupError } from './errors.js';
import { isLegacyFolder, type BackupFile } from './file-name.js';
import { readLogFile, type Mark } from './log-file.js';
import type { BackupTarget } from './target/target.js';

const PRECISION_MS = 1000;
/** How far the clock of the restoring machine may be behind those of the members. */
const CLOCK_SKEW_MS = 60_000;
/**
 * A restarted member is expected to see a new term within this time. In a legacy history, the time marks up to
 * this long after the requested time are searched for signs of a restart.
 */
const ELECTION_MS = 10_000;

/**
 * Returns the index of the log entry that was the newest at `timeMs`, or undefined if that time lies before or after
 * the backup history. `files` are the files of that history, sorted by index. `nowMs` is the current time: time marks
 * dated after it are known to be wrong, so they cannot contradict others. Throws BackupError `missing` if the entry
 * cannot be determined to within a second.
 */
export async function entryAtTime(
  target: BackupTarget,
  files: readonly BackupFile[],
  timeMs: number,
  nowMs: number,
): Promise<number | undefined> {
  const dated = files.filter(({ kind }) => kind !== 'ok');
  if (!dated.some((file) => timeMs <= file.timeMs)) return undefined;
  const futureMs = Math.max(nowMs, timeMs) + CLOCK_SKEW_MS;
  const marked = dated.filter(({ sinceMs }) => sinceMs !== undefined);
  const isLegacy = files.some(({ chain }) => isLegacyFolder(chain));
  if (isLegacy) return legacyEntryAt(target, dated, timeMs, futureMs);

  const chosen = await newestMarkBy(target, marked, timeMs);
  if (chosen === undefined) return undefined;
  // Look for a contradiction first, because the refusal below offers the chosen revision. A mark that was made while the
  // clock was set back has an early date, although its revision may have been written after the requested time.
  const coveredMs = Math.min(timeMs, Math.max(chosen.timeMs, chosen.untilMs) + PRECISION_MS);
  for (const file of marked) {
    const mayContradict =
      file.first - 1 < chosen.index && file.timeMs > coveredMs && (file.sinceMs ?? 0) <= futureMs;
    if (!mayContradict) continue;
    const isContradicted = (await marksOf(target, file)).some(
      ({ index, untilMs }) => index < chosen.index && coveredMs < untilMs && untilMs <= futureMs,
    );
    if (isContradicted) throw contradicted(timeMs);
  }
  if (timeMs > chosen.untilMs + PRECISION_MS) {
    throw imprecise(
      timeMs,
      chosen,
      'the cluster was down, crashed before it had backed up that time, or had a wrong clock, or files are missing',
    );
  }
  return chosen.index;
}

/** Returns the time mark with the highest index among those that were made at or before `timeMs`. */
async function newestMarkBy(
  target: BackupTarget,
  files: readonly BackupFile[],
  timeMs: number,
): Promise<Mark | undefined> {
  let best: Mark | undefined;
  for (const file of files.toReversed()) {
    if (best !== undefined && file.index < best.index) break;
    if ((file.sinceMs ?? 0) > timeMs) continue;
    for (const mark of await marksOf(target, file)) {
      if (mark.timeMs > timeMs) continue;
      const lead = best === undefined ? 1 : mark.index - best.index || mark.untilMs - best.untilMs;
      if (lead > 0) best = mark;
    }
  }
  return best;
}

async function marksOf(target: BackupTarget, file: BackupFile): Promise<readonly Mark[]> {
  if (file.kind === 'log') return (await readLogFile(target, file)).marks;
  const { index, revision, sinceMs = file.timeMs, timeMs } = file;
  return [{ index, revision, timeMs: sinceMs, untilMs: timeMs }];
}

/**
 * Finds the entry for a time in a legacy history, whose writer recorded only when it first saw an entry.
 * Writes that it had not backed up before a crash got the time of the restart, and after a start with a clock that ran
 * ahead, all writes got that clock's time. Both cases are recognized from the marks that follow the requested time, and
 * are refused.
 */
async function legacyEntryAt(
  target: BackupTarget,
  files: readonly BackupFile[],
  timeMs: number,
  futureMs: number,
): Promise<number | undefined> {
  const start = files.findLast((file) => file.timeMs <= timeMs);
  if (start === undefined) return undefined;
  const chain = files.filter((file) => file.chain === start.chain);
  if (!chain.some((file) => timeMs <= file.timeMs)) return undefined;
  let last: Pick<BackupFile, 'index' | 'term' | 'revision' | 'timeMs'> = start;
  let nextMs: number | undefined;
  for (const file of chain) {
    if (file.kind !== 'log' || file.index <= last.index) continue;
    if (nextMs === undefined && file.first > last.index + 1) {
      throw imprecise(timeMs, last, 'files are missing');
    }
    const { marks, entries } = await readLogFile(target, file);
    for (const mark of marks.filter(({ index }) => index > last.index)) {
      const term = entries[mark.index - file.first]?.term ?? 0;
      if (mark.timeMs <= timeMs) {
        last = { ...mark, term };
        continue;
      }
      nextMs ??= mark.timeMs;
      if (mark.timeMs > nextMs + ELECTION_MS) return last.index;
      const isAfterRestart = term !== last.term && mark.revision > last.revision;
      if (mark.timeMs > futureMs || (isAfterRestart && timeMs > last.timeMs + PRECISION_MS)) {
        throw imprecise(timeMs, last, 'release 0.2.0 may have given the next writes a wrong date');
      }
    }
  }
  return last.index;
}

function imprecise(
  timeMs: number,
  near: Pick<Mark, 'revision' | 'timeMs'> & Partial<Mark>,
  reason: string,
): BackupError {
  const knownMs = Math.min(timeMs, Math.max(near.timeMs, near.untilMs ?? 0));
  return new BackupError(
    'missing',
    `the backup cannot tell to a second what the store held at ${isoTime(timeMs)}: ${reason}. ` +
      `It has revision ${near.revision} as of ${isoTime(knownMs)}. Give --at a revision, or another time`,
  );
}

/** Names no revision, because it is unknown which of the contradicting marks has the wrong date. */
function contradicted(timeMs: number): BackupError {
  return new BackupError(
    'missing',
    `the backup cannot tell to a second what the store held at ${isoTime(timeMs)}: a clock was set back, ` +
      'so the recorded times contradict each other. Give --at a revision whose keys you have checked with `kvutl snapshot dump`',
  );
}
