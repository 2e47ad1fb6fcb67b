/**
 * Writes everything that the leader adds to the backup: log files, full backups, and notes. A note is an empty file
 * whose name records a fact about a backup history (one sequence of Raft log entries), such as which history it forked
 * from.
 */
import { errorOf, type Clock, type Logger, type Random } from '@kv/base';
import type { BackupSource } from '@kv/member';
import type { Ancestry } from './ancestry.js';
import type { AppliedMarks } from './applied-marks.js';
import { describeOrigin } from './describe.js';
import { writeData, writeEmpty, type DataWriterParts } from './encrypted-files.js';
import {
  historyFolder,
  historyIdOf,
  idleName,
  fullBackupName,
  noteName,
  type EntryId,
  type LagChange,
  type Moment,
  type NoteSubject,
} from './file-name.js';
import type { BackupHistory } from './history.js';
import type { Listing } from './listing/listing.js';
import type { OwnLog } from './own-log.js';
import { writeLog } from './write-files.js';

/**
 * The size limit of a backup log file. A file ends at an entry with a time mark, so it exceeds the limit only if more
 * was written between two time samples. Once this much log is waiting, the leader writes it without waiting for the
 * next backup round.
 */
export const LOG_FILE_BYTES: number = 32 * 1024 * 1024;

export interface WriterParts extends DataWriterParts {
  readonly source: BackupSource;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly random: Random;
  readonly log: OwnLog;
  readonly marks: AppliedMarks;
  readonly ancestry: Ancestry;
  readonly listing: Listing;
  readonly signal: AbortSignal;
}

/** The position at which the backed-up log continues: the next log file goes into `folder` and starts after `entry`. */
export interface Tip {
  readonly folder: string;
  readonly entry: EntryId;
}

export interface WrittenFullBackup {
  readonly folder: string;
  /** The name of the file in the target. */
  readonly written: string;
}

export class HistoryWriter {
  readonly #parts: WriterParts;
  /**
   * Where the next log file goes while a full backup is being uploaded that no earlier log file leads up to. The
   * entries after that backup are written during the upload, so that the member does not have to retain them.
   */
  #opening: Tip | undefined;
  /** The folder of a history that this member began but that has no full backup yet. The next attempt reuses it. */
  #unused: string | undefined;
  /**
   * The idle files (empty files whose names record how long an entry was the newest) that this member wrote since it
   * became leader. It replaces only these. Idle files of other leaders are kept, because they may be the only record of
   * how long their entry was the newest.
   */
  #idleFiles: readonly string[] = [];
  /** The newest note about a lag that this member wrote. The listing may not show it yet. */
  #lastLag: { readonly folder: string; readonly kind: LagChange['kind'] } | undefined;
  /** The log files that the last `appendLog` wrote, which the listing may not show yet either. */
  #appended: (Tip & { readonly end: Moment }) | undefined;
  #removals: Promise<void> = Promise.resolve();
  #hasRemovalFailed = false;

  constructor(parts: WriterParts) {
    this.#parts = parts;
  }

  /** Settles when the idle files that were replaced so far are deleted or given up. */
  get running(): Promise<void> {
    return this.#removals;
  }

  get opening(): Tip | undefined {
    return this.#opening;
  }

  /**
   * Called while this member is not the leader. It forgets which idle files (records of how long an entry was the
   * newest) it wrote, so that it never replaces them.
   */
  resign(): void {
    this.#idleFiles = [];
  }

  /**
   * Returns the position at which this member can continue the backup history, or undefined if its log no longer has
   * the entries that follow.
   */
  tipOf({ files, folder }: BackupHistory): Tip | undefined {
    // Continue after the newest log file even if a full backup is newer. The log then has no gap, so older full backups
    // also reach the newest state.
    const entry = (['log', 'db'] as const)
      .map((kind) => files.findLast((file) => file.kind === kind))
      .find((file) => file !== undefined && this.#parts.log.hasAllAfter(file.index));
    return entry && { folder, entry };
  }

  /** Returns the newest entry that the history can restore, including what this member has appended since it was listed. */
  endOf({ folder, runs }: BackupHistory): Moment | undefined {
    const listed = runs[0]?.end;
    if (listed === undefined || this.#appended?.folder !== folder) return listed;
    const { entry, end } = this.#appended;
    return entry.index <= listed.index && listed.index < end.index ? end : listed;
  }

  /** Makes the member retain its log entries and time marks from this index on. */
  keepFrom(index: number): void {
    this.#parts.source.keepFrom(index);
    this.#parts.marks.trim(index);
  }

  /** Writes log files for all entries after the given position, up to the newest entry that has a time mark now. */
  async appendLog({ folder, entry }: Tip, history: BackupHistory | undefined): Promise<void> {
    const { marks, signal } = this.#parts;
    // New marks arrive while a file is written. If they counted, a slow target would keep this loop running for ever.
    const lastIndex = marks.newestIndex;
    if (history !== undefined) await this.#noteResumption(history, entry);
    let base = entry;
    for (;;) {
      this.keepFrom(base.index);
      const later = marks
        .after(base.index, LOG_FILE_BYTES)
        .filter(({ index }) => index <= lastIndex);
      const end = later.at(-1);
      await this.#noteLags(folder, history);
      if (end === undefined) break;
      await this.#remember(end);
      const part = { base, end, marks: [...marks.at(base.index), ...later] };
      await writeLog(this.#parts, folder, part, signal);
      base = end;
      this.#appended = { folder, entry, end };
      if (this.#opening?.folder === folder) this.#opening = { folder, entry: end };
    }
    await this.#noteIdle(folder, base.index);
  }

  /**
   * Writes a `contains` note for each other backup history whose entries are all part of the history `own`, so that a
   * restore need not ask the operator to choose between them. Returns whether a note was written.
   */
  async noteContained(own: BackupHistory, histories: readonly BackupHistory[]): Promise<boolean> {
    const { ancestry } = this.#parts;
    // A backup history that began after a failed verification has the same entries as its parent, but the parent
    // restores to other data. It must not claim to contain the parent.
    if (own.origin?.cause === 'verification' || !own.reachesEnd) return false;
    let hasWritten = false;
    for (const other of histories) {
      const { end } = other;
      if (other.id === own.id || end === undefined || end.index > (own.end?.index ?? 0)) continue;
      if (own.contains(other) || other.contains(own) || !ancestry.descendsFrom(other)) continue;
      await this.#writeNote(own.folder, end, { kind: 'contains', other: other.id });
      hasWritten = true;
    }
    return hasWritten;
  }

  /**
   * Writes a full backup into `history`, or into a new history if that is undefined.
   * `isOpening` is true if no log file in the backup leads up to this full backup.
   */
  async writeFullBackup(
    history: BackupHistory | undefined,
    isOpening: boolean,
  ): Promise<WrittenFullBackup> {
    const { source, target, clock, logger, log, signal } = this.#parts;
    const fullBackup = await source.exportImage(signal);
    const { consistentIndex, revision } = fullBackup;
    const checksum = log.checksumAt(consistentIndex.index);
    // The time is read after the copy of the store is complete, because the copy may include writes that were made
    // after it was requested.
    const state = { ...consistentIndex, checksum, revision, timeMs: clock.wallMs() };
    let folder: string;
    let written: string;
    try {
      await this.#remember(state);
      folder = history?.folder ?? (await this.#beginHistory(state));
      if (isOpening && history !== undefined) {
        await this.#writeNote(folder, state, { kind: 'resumed' });
      }
      await this.#noteLags(folder, history);
      if (isOpening) this.#opening = { folder, entry: state };
      const name = fullBackupName(folder, state);
      written = await writeData(this.#parts, name, fullBackup.chunks, signal, fullBackup.bytes);
      this.#parts.listing.changed(name);
    } finally {
      this.#opening = undefined;
      await fullBackup.close();
    }
    this.#unused = undefined;
    logger.log('info', 'wrote a full image to the backup', {
      target: target.address,
      history: historyIdOf(folder),
      revision,
    });
    return { folder, written };
  }

  /**
   * Records in the lineage file that the member has applied this entry. This happens before a backup file names the
   * entry, so that the member recognizes that file as its own after a crash.
   */
  async #remember(entry: EntryId): Promise<void> {
    this.#parts.log.remember(entry);
    await this.#parts.ancestry.save();
  }

  async #beginHistory(state: Moment): Promise<string> {
    const { ancestry, listing, random, logger, target } = this.#parts;
    const histories = await listing.refresh();
    const unused = histories.find(({ folder, end }) => folder === this.#unused && !end);
    if (unused !== undefined) return unused.folder;
    const folder = historyFolder(state.timeMs, random(0x10000) * 0x10000 + random(0x10000));
    const { cause, parent } = await ancestry.originAmong(listing, state.timeMs);
    await this.#writeNote(folder, parent?.at ?? state, {
      kind: 'origin',
      cause,
      parent: parent?.id,
    });
    this.#unused = folder;
    const begun = (await listing.refresh()).find((each) => each.folder === folder);
    logger.log('info', 'began a new history in the backup', {
      target: target.address,
      history: historyIdOf(folder),
      origin: begun === undefined ? cause : describeOrigin(begun),
    });
    return folder;
  }

  /**
   * If the log continues from a full backup that no log file leads up to, this writes a `resumed` note (an empty marker
   * file). The note shows that the log files before that backup were never written, and so were not lost.
   */
  async #noteResumption({ files, notes, folder }: BackupHistory, entry: EntryId): Promise<void> {
    const fullBackup = files.find(({ kind, index }) => kind === 'db' && index === entry.index);
    const isLinked = files.some(({ kind, index }) => kind === 'log' && index >= entry.index);
    const isNoted = notes.some(({ kind, index }) => kind === 'resumed' && index === entry.index);
    const isFirst = files[0]?.index === entry.index;
    if (fullBackup === undefined || isLinked || isNoted || isFirst) return;
    await this.#writeNote(folder, fullBackup, { kind: 'resumed' });
  }

  /** Records when a follower began or ceased to lag. That precedes the time marks of those times, so that no crash leaves them unexplained. */
  async #noteLags(folder: string, history: BackupHistory | undefined): Promise<void> {
    const { marks } = this.#parts;
    const changes = [...marks.lagChanges];
    for (const change of changes) {
      const last = this.#lastLag?.folder === folder ? this.#lastLag : history?.lagNotes.at(-1);
      if (change.kind === (last?.kind ?? 'current')) continue;
      await this.#writeNote(folder, change, change);
      this.#lastLag = { folder, kind: change.kind };
    }
    marks.trimLagChanges(changes.length);
  }

  /**
   * Writes an idle file, whose name records how long the entry `index` has been the newest. That makes times restorable
   * at which nothing was written. The file also names the newest entry a second time, so that the loss of the newest
   * log file is noticed.
   */
  async #noteIdle(folder: string, index: number): Promise<void> {
    const { marks, target, signal } = this.#parts;
    const names = marks.at(index).map((mark) => {
      // Without a quorum, the entry is not known to have been the newest at any time. The period then ends before it begins.
      if (mark.isUnconfirmed)
        return idleName(folder, { ...mark, timeMs: mark.untilMs }, mark.timeMs);
      const timeMs = Math.max(mark.timeMs, mark.untilMs);
      return idleName(folder, { ...mark, timeMs }, Math.min(mark.timeMs, timeMs));
    });
    if (names.length === 0) return;
    const before = this.#idleFiles.filter((name) => name.startsWith(`${folder}/`));
    for (const name of names.filter((each) => !before.includes(each))) {
      await writeEmpty(target, name, signal);
    }
    this.#idleFiles = names;
    // The round does not wait for the deletions, which a target may delay or refuse.
    const removal = this.#removeReplaced(before.filter((each) => !names.includes(each)));
    this.#removals = this.#removals.then(() => removal);
  }

  /** Never rejects. An idle file that stays is still true, and expires later. */
  async #removeReplaced(names: readonly string[]): Promise<void> {
    const { target, listing, logger, signal } = this.#parts;
    try {
      for (const name of names) {
        await target.remove(name);
        listing.changed(name);
        this.#hasRemovalFailed = false;
      }
    } catch (error) {
      if (this.#hasRemovalFailed || signal.aborted) return;
      this.#hasRemovalFailed = true;
      logger.log('warn', 'cannot delete a replaced marker file from the backup', {
        error: errorOf(error),
        hint: 'the backup continues, but each round leaves one more file until it expires. Allow the deletion of files that end in .idle',
      });
    }
  }

  async #writeNote(folder: string, state: Moment, subject: NoteSubject | LagChange): Promise<void> {
    const { target, listing, signal } = this.#parts;
    const name = noteName(folder, state, subject);
    await writeEmpty(target, name, signal);
    listing.changed(name);
  }
}
