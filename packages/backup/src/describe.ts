/**
 * Formats backup histories (separate sequences of Raft log entries), and their restorable and missing ranges of
 * revisions, as text for error messages and listings.
 */
import type { ForkCause, Moment } from './file-name.js';
import type { BackupHistory, Gap, Span } from './history.js';

export const isoTime = (timeMs: number): string => new Date(timeMs).toISOString();

const describeSpan = ({ from, to }: Span): string =>
  `revisions ${from.revision} to ${to.revision} (${isoTime(from.timeMs)} to ${isoTime(to.timeMs)})`;

export const describeSpans = (spans: readonly Span[]): string =>
  spans.length === 0 ? 'none' : spans.map(describeSpan).join(', ');

const stateText = ({ revision, index }: Moment): string => `revision ${revision} (entry ${index})`;

/**
 * Describes a range of revisions that a backup history cannot restore. `end` is the newest restore point that was
 * backed up.
 */
export function describeGap({ after, before, isLoss }: Gap, end: Moment): string {
  if (after === undefined) {
    return `there is no usable full backup, so nothing up to ${stateText(end)} can be restored`;
  }
  if (before === undefined) {
    return `there is a gap in the log after ${stateText(after)}, so the newest state, ${stateText(end)}, cannot be restored`;
  }
  const between = `between ${stateText(after)} and ${stateText(before)}`;
  return isLoss
    ? `there is a gap in the log ${between}: files are missing or damaged`
    : `the log ${between} was never backed up`;
}

/** Whether files are missing. The other gaps are between two runs, and their log was never backed up. */
export const lacksFiles = ({ after, before, isLoss }: Gap): boolean =>
  isLoss || after === undefined || before === undefined;

const BEGINNINGS: Readonly<Record<ForkCause, string>> = {
  new: 'began with a store that is not known to descend from another history',
  restore: 'began with a restore',
  'force-new-cluster': 'began with --force-new-cluster',
  log: "began because the leader's log did not continue the backup",
  upgrade: 'began with the upgrade from release 0.2.0',
  verification: 'began after a failed restore verification',
};

export function describeOrigin({ origin, isLegacy }: BackupHistory): string {
  if (isLegacy) return 'written by release 0.2.0';
  if (origin === undefined) return 'its origin is not recorded';
  const { cause, parent } = origin;
  if (parent === undefined) return BEGINNINGS[cause];
  return `${BEGINNINGS[cause]}; forked from ${parent.id} at ${stateText(parent.at)}`;
}

/** Describes each backup history on one indented line. */
export const describeHistories = (histories: readonly BackupHistory[]): string =>
  histories
    .map((history) => {
      const cluster = history.cluster === '' ? '' : ` of cluster ${history.cluster}`;
      const spans = history.spans();
      const content = spans.length === 0 ? 'nothing to restore' : describeSpans(spans);
      return `  ${history.id}${cluster}: ${content}; ${describeOrigin(history)}`;
    })
    .join('\n');
