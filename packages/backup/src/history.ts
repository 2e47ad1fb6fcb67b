/**
 * A _backup history_ is one sequence of Raft log entries, like a timeline in PostgreSQL. Within a history, an index or
 * a revision always denotes the same state. This file works out from file names alone which histories a backup has, and
 * what each can restore.
 */
import { bisect } from './bisect.js';
import {
  historyIdOf,
  isEncryptionNote,
  isLagNote,
  isLegacyFolder,
  isSameEntry,
  type AnyNote,
  type BackupFile,
  type EncryptionNote,
  type ForkCause,
  type LagNote,
  type Moment,
  type Note,
} from './file-name.js';
import { runsOf, type Run } from './runs.js';

/**
 * A state to restore: either the first state that had this revision, or the state after the log entry with this index.
 */
export type Goal = { readonly revision: number } | { readonly index: number };

/**
 * Returns the field of a backup file that a restore goal is compared with (`revision` or `index`), and the value to
 * reach.
 */
export const counterOf = (goal: Goal): { key: 'revision' | 'index'; wanted: number } =>
  'revision' in goal
    ? { key: 'revision', wanted: goal.revision }
    : { key: 'index', wanted: goal.index };

/** A range of log entries in a backup history. The state after each of them, from `from` to `to`, can be restored. */
export interface Span {
  readonly from: Moment;
  readonly to: Moment;
}

/** A gap in a backup history: the states between the restore points `after` and `before` cannot be restored. */
export interface Gap {
  /** The last restorable state before the gap; undefined if the history has no full backup. */
  readonly after: Moment | undefined;
  /** The first restorable state after the gap; undefined if the gap reaches the end of the backup history. */
  readonly before: Moment | undefined;
  /**
   * True if the files for this gap were written and then lost. False if they were never written, because the leader had
   * already discarded those entries when it could reach the target again.
   */
  readonly isLoss: boolean;
}

export interface Origin {
  readonly cause: ForkCause;
  /** The backup history that this one forked from, and the last restore point that they share. */
  readonly parent: { readonly id: string; readonly at: Moment } | undefined;
}

export class BackupHistory {
  readonly id: string;
  /** The folder that holds the newest files of this backup history. */
  readonly folder: string;
  readonly cluster: string;
  /** Whether this backup history has the legacy format, in which a folder's name has no id. Such a history is read, but never added to. */
  readonly isLegacy: boolean;
  /** The files of this backup history, sorted by the index of their last log entry. */
  readonly files: readonly BackupFile[];
  readonly notes: readonly Note[];
  readonly encryptionNotes: readonly EncryptionNote[];
  /** The beginnings and ends of a follower's lags, in the order in which they were recorded. */
  readonly lagNotes: readonly LagNote[];
  readonly runs: readonly Run[];

  constructor(folder: string, files: readonly BackupFile[], notes: readonly AnyNote[]) {
    this.id = historyIdOf(folder);
    this.folder = folder;
    this.cluster = (files[0] ?? notes[0])?.cluster ?? '';
    this.isLegacy = isLegacyFolder(folder);
    this.files = files.toSorted((a, b) => a.index - b.index || a.timeMs - b.timeMs);
    this.notes = notes.filter((note) => !isEncryptionNote(note) && !isLagNote(note));
    this.encryptionNotes = notes.filter(isEncryptionNote);
    this.lagNotes = notes
      .filter(isLagNote)
      .sort((a, b) => a.index - b.index || a.timeMs - b.timeMs);
    this.runs = runsOf(this.files);
  }

  /** The newest restore point that was backed up, whether or not it can still be restored. */
  get end(): BackupFile | undefined {
    return this.files.at(-1);
  }

  /** The last time at which the backup history was known to be up to date. */
  get untilMs(): number {
    const last = this.files.findLast(({ kind }) => kind !== 'ok');
    return last?.timeMs ?? 0;
  }

  /**
   * Whether the newest backed-up log entry can be restored, judging by the file names alone. The contents of the files
   * are not checked.
   */
  get reachesEnd(): boolean {
    return this.runs[0] !== undefined && this.runs[0].end.index === this.end?.index;
  }

  get origin(): Origin | undefined {
    const note = this.notes.find((each) => each.kind === 'origin');
    if (note === undefined) return undefined;
    const parent = note.parent === undefined ? undefined : { id: note.parent, at: note };
    return { cause: note.cause, parent };
  }

  /** Whether a leader has confirmed that every entry of `other` is also an entry of this backup history. */
  contains({ id, end }: BackupHistory): boolean {
    return (
      end !== undefined &&
      this.end !== undefined &&
      this.notes.some(
        (note) => note.kind === 'contains' && note.other === id && isSameEntry(note, end),
      )
    );
  }

  /**
   * Returns the run (a full backup and the log files after it) that reaches the requested revision or log index with
   * the least log to apply.
   */
  runTo(goal: Goal): Run | undefined {
    const { key, wanted } = counterOf(goal);
    return this.runs
      .filter(({ image, end }) => image[key] <= wanted && wanted <= end[key])
      .sort((a, b) => b.image.index - a.image.index)[0];
  }

  /** Returns a view of this backup history without the named files, for example because they are damaged. */
  without(names: ReadonlySet<string>): BackupHistory {
    if (names.size === 0) return this;
    const files = this.files.filter(({ name }) => !names.has(name));
    const { notes, encryptionNotes, lagNotes } = this;
    return new BackupHistory(this.folder, files, [...notes, ...encryptionNotes, ...lagNotes]);
  }

  /**
   * Returns the ranges of log entries that can be restored, oldest first. Each end of a range has an index, a revision
   * and a time.
   */
  spans(): readonly Span[] {
    const spans: Span[] = [];
    for (const run of this.runs.toSorted(
      (a, b) => a.image.index - b.image.index || a.image.timeMs - b.image.timeMs,
    )) {
      const to = { ...run.end, timeMs: run.untilMs };
      const last = spans.at(-1);
      if (last === undefined || run.image.index > last.to.index + 1) {
        spans.push({ from: run.image, to });
      } else if (to.index >= last.to.index) spans[spans.length - 1] = { from: last.from, to };
    }
    return spans;
  }

  /**
   * Returns the ranges of log entries that cannot be restored, oldest first. `end` is the restore point that the backup
   * history should reach.
   */
  gaps(end: Moment | undefined = this.end): readonly Gap[] {
    if (end === undefined) return [];
    const spans = this.spans();
    const gaps = spans.slice(1).map(({ from: before }, n): Gap => {
      const after = spans[n]?.to;
      return { after, before, isLoss: this.#hadLogBetween(after?.index ?? 0, before.index) };
    });
    const after = spans.at(-1)?.to;
    if (after?.index === end.index) return gaps;
    return [...gaps, { after, before: undefined, isLoss: true }];
  }

  /**
   * Whether log files once existed for the gap between these two indexes. A leader either writes the log without gaps
   * or leaves a `resumed` note (the legacy format began a new folder instead). So if the same folder has a later log or
   * idle file and there is no such note, the files in between were lost.
   */
  #hadLogBetween(after: number, before: number): boolean {
    const isResumed = this.notes.some(
      ({ kind, index }) => kind === 'resumed' && after < index && index <= before,
    );
    if (isResumed) return false;
    const { files } = this;
    const next = bisect(files.length, (n) => (files[n]?.index ?? 0) <= after);
    for (let n = next; n < files.length; n++) {
      const { kind, chain } = files[n] ?? {};
      if ((kind === 'log' || kind === 'idle') && chain === files[next - 1]?.chain) return true;
    }
    return false;
  }
}

/** Groups files into backup histories, sorted by the names of their folders. */
export function historiesOf(
  files: readonly BackupFile[],
  notes: readonly AnyNote[],
): readonly BackupHistory[] {
  const filesIn = Map.groupBy(files, ({ chain }) => chain);
  const notesIn = Map.groupBy(notes, ({ chain }) => chain);
  const histories: BackupHistory[] = [];
  for (const folder of [...new Set([...filesIn.keys(), ...notesIn.keys()])].sort()) {
    const history = new BackupHistory(folder, filesIn.get(folder) ?? [], notesIn.get(folder) ?? []);
    const last = histories.at(-1);
    if (last !== undefined && followsLegacy(last, history)) {
      histories[histories.length - 1] = new BackupHistory(
        folder,
        [...last.files, ...history.files],
        [],
      );
    } else histories.push(history);
  }
  return histories;
}

/**
 * Whether two legacy folders form one backup history. Their writer began a new folder whenever it could not
 * continue the log, and did not record why. Its folders are joined unless the index, term or revision decreases from
 * one to the next, which proves that the store was restored or replaced.
 */
function followsLegacy(earlier: BackupHistory, later: BackupHistory): boolean {
  const { end } = earlier;
  const [start] = later.files;
  return (
    earlier.isLegacy &&
    later.isLegacy &&
    earlier.cluster === later.cluster &&
    end !== undefined &&
    start !== undefined &&
    start.index >= end.index &&
    start.term >= end.term &&
    start.revision >= end.revision
  );
}
