/** `snapshot list` and `snapshot delete`: the histories of a continuous backup. */
import {
  checkHistory,
  deleteHistory,
  describeGap,
  describeOrigin,
  describeSpans,
  encryptionSpansOf,
  historyFor,
  type BackupHistory,
  type Moment,
} from '@kv/backup';
import { ExitCode } from '@kv/ctl';
import { ExitError } from '@kv/ctl/internal';
import { fromText, Progress } from '@kv/ctl/grammar';
import { assertContinuous, historyOf, withBackup } from '../continuous-backup.js';
import { failure, type UtilityCommand } from '../utility.js';

const BAD_FEATURE = 4;

interface Listed {
  readonly history: BackupHistory;
  readonly check: Awaited<ReturnType<typeof checkHistory>>;
  readonly isChecked: boolean;
  /** A history that includes all of this one. */
  readonly continuedBy: string | undefined;
}

const isoTime = (timeMs: number): string => new Date(timeMs).toISOString();
const bytesOf = ({ files }: BackupHistory): number =>
  files.reduce((sum, { bytes }) => sum + bytes, 0);

/** A history without encrypted files has no such part in the listing. */
function encryptionOf(history: BackupHistory): ReturnType<typeof encryptionSpansOf> {
  const spans = encryptionSpansOf(history);
  return spans.some(({ recipients }) => recipients !== undefined) ? spans : [];
}

/**
 * Reads every file and checks its SHA-256, which needs no key. With `--skip-hash-check`, it lists only the names and sizes of the files.
 * Damage is part of the listing and does not change the exit code; `snapshot verify` is the command that fails on it.
 */
export const list: UtilityCommand = async ({ args, flags, io }) => {
  const place = args[0] ?? '';
  const format = flags.string('write-out');
  if (format !== 'simple' && format !== 'json') {
    throw new ExitError(BAD_FEATURE, 'unsupported output format: use simple or json');
  }
  assertContinuous(place, 'snapshot list');
  const listed = await withBackup(place, async ({ target, catalogue: { histories } }) => {
    using progress = new Progress(io);
    const isChecked = !flags.bool('skip-hash-check');
    const found: Listed[] = [];
    for (const history of histories) {
      const continuedBy = histories.find((other) => other.contains(history))?.id;
      const check = await checkHistory(target, history, { includes: () => isChecked, progress });
      found.push({ history, check, isChecked, continuedBy });
    }
    return found;
  });
  const text =
    format === 'json'
      ? JSON.stringify({ histories: listed.map(jsonOf) })
      : listed.map(textOf).join('\n\n');
  io.stdout(fromText(`${text}\n`));
  return ExitCode.success;
};

function textOf({ history, check, isChecked, continuedBy }: Listed): string {
  const { id, cluster, end, files, untilMs } = history;
  const line = (label: string, text: string): string => `  ${`${label}:`.padEnd(14)}${text}`;
  const lines = [
    `history ${id}${cluster === '' ? '' : ` of cluster ${cluster}`}`,
    line('origin', describeOrigin(history)),
    ...(continuedBy === undefined ? [] : [line('continued by', continuedBy)]),
  ];
  if (end === undefined) return [...lines, line('restorable', 'nothing')].join('\n');
  return [
    ...lines,
    line('last written', isoTime(untilMs)),
    line('size', `${bytesOf(history)} bytes in ${files.length} files`),
    ...check.spans.map((span) => line('restorable', describeSpans([span]))),
    ...encryptionOf(history).map(({ recipients, from, to, files: count }) => {
      const part = `${count} ${count === 1 ? 'file' : 'files'} with revisions ${from.revision} to ${to.revision}`;
      return recipients === undefined
        ? line('plain text', part)
        : line('encrypted', `${part}, for the recipients with the id ${recipients}`);
    }),
    ...check.gaps.map((gap) => line('gap', describeGap(gap, end))),
    ...check.damage.map((problem) => line('damage', problem)),
    ...(isChecked ? [] : [line('not checked', 'the files were not read, so some may be damaged')]),
  ].join('\n');
}

/** Revisions and indexes are strings, as they are in the JSON of the API. */
function jsonOf({ history, check, isChecked, continuedBy }: Listed): object {
  const stateOf = (moment: Moment | undefined): object | null =>
    moment === undefined
      ? null
      : {
          revision: String(moment.revision),
          entry: String(moment.index),
          time: isoTime(moment.timeMs),
        };
  const { id, cluster, origin, end, isLegacy } = history;
  const encryption = encryptionOf(history).map(({ recipients = null, from, to, files }) => ({
    recipients,
    from: stateOf(from),
    to: stateOf(to),
    files,
  }));
  return {
    id,
    cluster,
    origin: origin?.cause ?? (isLegacy ? 'legacy' : null),
    parent: origin?.parent?.id ?? null,
    forkedAt: stateOf(origin?.parent?.at),
    continuedBy: continuedBy ?? null,
    newest: stateOf(end && { ...end, timeMs: history.untilMs }),
    bytes: bytesOf(history),
    restorable: check.spans.map(({ from, to }) => ({ from: stateOf(from), to: stateOf(to) })),
    gaps: check.gaps.map(({ after, before, isLoss }) => ({
      after: stateOf(after),
      before: stateOf(before),
      isLoss,
    })),
    damage: isChecked ? check.damage : null,
    ...(encryption.length > 0 && { encryption }),
  };
}

export const remove: UtilityCommand = async (utility) => {
  const { args, flags, io } = utility;
  const place = args[0] ?? '';
  const id = historyOf(utility);
  if (id === undefined) throw failure('--history needs an id that `kvutl snapshot list` shows');
  assertContinuous(place, 'snapshot delete');
  await withBackup(place, async ({ target, catalogue }) => {
    const history = historyFor(target, catalogue, { history: id });
    const isReplaced = catalogue.histories.some(
      (other) =>
        other.untilMs > history.untilMs && other.cluster === history.cluster && other.reachesEnd,
    );
    // A history without a full backup restores nothing. That is also what an interrupted deletion leaves.
    if (!isReplaced && history.runs.length > 0 && !flags.bool('force')) {
      throw failure(
        `the history ${id} is the newest usable backup of its cluster, which may still be writing it. ` +
          'Nothing was deleted. To delete it anyway, stop that cluster and add --force',
      );
    }
    await deleteHistory(target, history);
    io.stdout(`deleted the history ${id}: ${describeSpans(history.spans())}\n`);
  });
  return ExitCode.success;
};
