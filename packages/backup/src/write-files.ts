/** Writes log files to the backup target. A file becomes visible only when it is complete. */
import type { Clock } from '@kv/base';
import type { BackupSource } from '@kv/member';
import type { AppliedMark } from './applied-marks.js';
import { writeData, type DataWriterParts } from './encrypted-files.js';
import { logName, type EntryId } from './file-name.js';
import { encodeEntries, encodeTrailer } from './log-file.js';

/** How many bytes of log entries are copied and hashed in one event-loop iteration. */
const SLICE_BYTES: number = 256 * 1024;

export interface LogWriterParts extends DataWriterParts {
  readonly source: BackupSource;
  readonly clock: Pick<Clock, 'soon'>;
}

/**
 * The contents of one log file: the entries after `base` up to `end`, and the time marks of these entries and of
 * `base`.
 */
export interface LogPart {
  readonly base: EntryId;
  readonly end: AppliedMark;
  readonly marks: readonly AppliedMark[];
}

export async function writeLog(
  parts: LogWriterParts,
  folder: string,
  part: LogPart,
  signal: AbortSignal,
): Promise<void> {
  const { base, end, marks } = part;
  // The clock may have been set back, so the first time mark is not necessarily the earliest.
  const sinceMs = marks.reduce((min, { timeMs }) => Math.min(min, timeMs), Infinity);
  const timeMs = marks.reduce((max, mark) => Math.max(max, mark.timeMs, mark.untilMs), 0);
  const name = logName(folder, { ...end, timeMs }, sinceMs, base.index + 1);
  await writeData(parts, name, logContent(parts, part), signal);
}

async function* logContent(
  { source, clock }: LogWriterParts,
  { base, end, marks }: LogPart,
): AsyncGenerator<Uint8Array> {
  for (let next = base.index + 1; next <= end.index;) {
    const entries = source.entries(next, end.index, SLICE_BYTES);
    if (entries === undefined) throw new Error(`the log no longer has entry ${next}`);
    next += entries.length;
    yield encodeEntries(entries);
    await new Promise<void>((resolve) => {
      clock.soon(resolve);
    });
  }
  yield encodeTrailer(marks, base);
}
