/**
 * Keeps the continuous backup of a cluster up to date. This code runs on every member, but only the leader writes. It
 * adds to one backup history: a sequence of Raft log entries with a random id, like a timeline in PostgreSQL.
 *
 * The work is done in rounds. Each round begins by listing the newest files, so a leader needs no state from its
 * predecessor. If two members both believe that they lead, they write the same entries twice. That is harmless, because
 * both write only committed entries. Followers list the target too: they retain the log entries that the backup still
 * lacks, and they report a backup that has stopped advancing.
 *
 * Four periodic tasks run independently, and none overlaps with itself: time samples (which record the newest log entry
 * at the current time), rounds that write the log, full backups, and restore verification.
 */
import type { Recipients } from '@kv/age';
import {
  errorOf,
  PeriodicTask,
  type Clock,
  type Logger,
  type Metrics,
  type Random,
} from '@kv/base';
import type { BackupSource } from '@kv/member';
import { randomInt } from 'node:crypto';
import { Ancestry } from './ancestry.js';
import { AppliedMarks } from './applied-marks.js';
import { isWrittenFor, lastCheckOf, lastKeyedVerificationOf } from './encryption-state.js';
import { FullBackupSchedule, type Due } from './full-backup-schedule.js';
import type { BackupHistory } from './history.js';
import { HistoryWriter, LOG_FILE_BYTES } from './history-writer.js';
import { noLineage, type LineageStore } from './lineage.js';
import { Listing, type ListingParts } from './listing/listing.js';
import { OwnLog } from './own-log.js';
import { BackupReports, restorePointStatus, type BackupStatus } from './status.js';
import type { BackupTarget } from './target/target.js';
import {
  lastVerificationOf,
  VerificationScheduler,
  type RunVerification,
} from './verification/scheduler.js';

export interface BackupSettings {
  /** The backup interval: acknowledged writes may be missing from the backup for at most this many milliseconds. */
  readonly intervalMs: number;
  readonly fullIntervalMs: number;
  /**
   * How many full backups are kept in the current history, together with the log since the oldest of them. At least 1.
   */
  readonly keep: number;
  /** The time between two restore verifications, in milliseconds. 0 turns them off. */
  readonly verifyIntervalMs: number;
  /** Whether a leader without recipients may write to a backup that has encrypted files. The default is false. */
  readonly allowsPlaintext?: boolean;
}

export interface BackupParts extends Pick<
  ListingParts,
  'runListingJob' | 'outlines' | 'recentFiles'
> {
  readonly source: BackupSource;
  readonly target: BackupTarget;
  readonly settings: BackupSettings;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly metrics: Metrics;
  readonly tryOut: RunVerification;
  /**
   * Where the member records which backed-up log entries it has applied. Without that record, a restarted member
   * recognizes its own backup history only while its Raft log still reaches back to the end of the backup.
   */
  readonly lineage?: LineageStore;
  /** Whether the member was started with `--force-new-cluster`. If so, it begins a new backup history. */
  readonly isForced?: boolean;
  /** The random number generator for the ids of new backup histories. */
  readonly random?: Random;
  /** The public keys for which every file with data is encrypted. Without them, the files are plain. */
  readonly recipients?: Recipients | undefined;
}

/**
 * The time between two samples of which log entry is the newest. A restore by time is precise to one second: this
 * interval takes half of it, and the other half is left for the next heartbeat and the round trip to a quorum.
 */
const SAMPLE_MS = 500;
/**
 * A new full backup is due early when the log since the last one is larger than that backup. For a small store, the log
 * must also exceed this size.
 */
const FULL_BACKUP_LOG_BYTES_MIN: number = 64 * 1024 * 1024;
/**
 * A failed full backup is retried only after this many backup intervals, because each attempt copies the whole store.
 */
const FULL_BACKUP_RETRY_INTERVALS = 5;
/**
 * Every member keeps in memory the entries that the backup lacks. After this much log, rounds therefore follow each other within
 * a tenth of the interval. The log of two rounds is counted, because a follower sees the leader's file only in its next round.
 */
const BUSY_LOG_BYTES: number = 4 * 1024 * 1024;
const BUSY_ROUNDS_PER_INTERVAL = 10;
/** `finish` needs one round to start a full backup and one to write the log after it. The others allow for a failure. */
const FINISH_ROUNDS_MAX = 4;
/** How long `close` waits for running tasks after it has aborted them. */
const CLOSE_MS = 1000;
/**
 * The minimum delay beyond the backup interval before the backup is reported as outdated. With a short interval, an
 * election or a slow request would otherwise cause that report.
 */
const OUTDATED_GRACE_MS = 5000;

export class ContinuousBackup {
  readonly #parts: BackupParts;
  readonly #ending = new AbortController();
  readonly #reports: BackupReports;
  readonly #ownLog: OwnLog;
  readonly #marks: AppliedMarks;
  readonly #ancestry: Ancestry;
  readonly #listing: Listing;
  readonly #writer: HistoryWriter;
  readonly #verifications: VerificationScheduler;
  readonly #schedule: FullBackupSchedule;
  readonly #samples: PeriodicTask;
  readonly #rounds: PeriodicTask;
  readonly #fullBackups: PeriodicTask;
  /** The backup history that this member's log continues, as of the last listing of the backup target. */
  #history: BackupHistory | undefined;
  /**
   * Used to detect a stalled backup: the names of the newest files of the histories that may be this member's, and the
   * monotonic time at which those names last changed.
   */
  #progress: { readonly names: string; readonly atMs: number };
  #isSampleDue = false;
  #isAdvancing = false;
  #needsFullBackup = false;
  #wasLeader = false;
  #isFinishing = false;
  #lastRound = { atMs: 0, logBytes: 0, logBytesBefore: 0 };
  #timer: { cancel(): void } | undefined;
  #closing: Promise<void> | undefined;

  constructor(parts: BackupParts) {
    const { clock, logger, metrics, source, settings } = parts;
    const {
      lineage = noLineage,
      isForced = false,
      random = (bound: number) => randomInt(bound),
    } = parts;
    const { signal } = this.#ending;
    this.#parts = parts;
    this.#reports = new BackupReports(
      logger,
      metrics,
      parts.target.address,
      parts.recipients !== undefined,
    );
    this.#ownLog = new OwnLog(source);
    this.#marks = new AppliedMarks(source, this.#ownLog, clock);
    this.#ancestry = new Ancestry(this.#ownLog, lineage, logger, isForced);
    this.#listing = new Listing({ ...parts, keep: settings.keep, signal });
    this.#writer = new HistoryWriter({
      ...parts,
      random,
      signal,
      log: this.#ownLog,
      marks: this.#marks,
      ancestry: this.#ancestry,
      listing: this.#listing,
    });
    this.#verifications = new VerificationScheduler({
      ...parts,
      signal,
      reports: this.#reports,
      listing: this.#listing,
      intervalMs: settings.verifyIntervalMs,
      onBadBackup: (history, code) => {
        // If a restore verification gives a different HashKV than the member has, it is unknown which of the two is
        // right. Beginning a new backup history preserves both versions for the operator.
        if (code === 'different') this.#ancestry.reject(history);
        else this.#needsFullBackup = true;
      },
    });
    this.#schedule = new FullBackupSchedule(clock, settings.fullIntervalMs);
    this.#samples = new PeriodicTask(clock);
    this.#rounds = new PeriodicTask(clock);
    this.#fullBackups = new PeriodicTask(clock);
    this.#progress = { names: '', atMs: clock.monotonicMs() };
    // The member retains its whole log until the first listing shows which entries the backup lacks.
    source.keepFrom(0);
  }

  start(): void {
    const periodMs = Math.min(SAMPLE_MS, this.#parts.settings.intervalMs / 4);
    // The lineage file, which lists log entries that this member has applied, must be read before the first time
    // sample. That sample discards the listed entries that the member lost if its disk was rolled back.
    void this.#samples.run(() => this.#ancestry.save());
    this.#timer = this.#parts.clock.every(periodMs, () => {
      this.#tick();
    });
  }

  status(): BackupStatus {
    const history = this.#history;
    const newest = history?.runs[0];
    const { plainFiles, encryptedFiles } = this.#listing.total();
    const loss = this.#listing.lossIn(history);
    return {
      target: this.#parts.target.address,
      isWriter: this.#parts.source.isLeader(),
      backup: restorePointStatus(newest && { ...newest.end, timeMs: newest.untilMs }),
      trial: restorePointStatus(history && lastVerificationOf(history)),
      error: this.#reports.error,
      ...(loss !== undefined && { loss }),
      history: history?.id ?? null,
      encryption: {
        recipients: this.#parts.recipients?.id ?? null,
        isInUse: encryptedFiles > 0,
        plainFiles,
        check: restorePointStatus(history && lastCheckOf(history)),
      },
    };
  }

  /**
   * Stops the backup. A leader first gets up to `graceMs` to write the entries that are still missing; all other work
   * is aborted. Idempotent.
   */
  close(graceMs: number = 0): Promise<void> {
    this.#closing ??= this.#close(graceMs);
    return this.#closing;
  }

  /**
   * Writes everything that the member has applied, including a full backup if one is due, and then closes. Resolves to
   * whether the backup has all of it. Gives up after `limitMs`.
   */
  async finish(limitMs: number): Promise<boolean> {
    const { index } = this.#parts.source.position();
    const isComplete = (): boolean =>
      this.#history?.reachesEnd === true && (this.#history.end?.index ?? -1) >= index;
    const write = async (): Promise<void> => {
      this.#fullBackups.postponeBy(0);
      for (let round = 0; round < FINISH_ROUNDS_MAX; round++) {
        await this.#rounds.running;
        await this.#fullBackups.running;
        if (this.#closing !== undefined) return;
        await this.#rounds.run(() => this.#round());
        if (isComplete() && !this.#fullBackups.isBusy) return;
      }
    };
    this.#isFinishing = true;
    this.#listing.review(this.#history);
    this.#timer?.cancel();
    await this.#within(limitMs, write());
    await this.close();
    return isComplete();
  }

  async #close(graceMs: number): Promise<void> {
    this.#timer?.cancel();
    if (graceMs > 0 && this.#parts.source.isLeader()) {
      const last = Promise.resolve(this.#rounds.running).then(() =>
        this.#rounds.run(() => this.#round()),
      );
      await this.#within(graceMs, last);
    }
    this.#ending.abort(new Error('the member is closing'));
    const tasks = [
      this.#samples,
      this.#rounds,
      this.#fullBackups,
      this.#verifications,
      this.#listing,
    ];
    await this.#within(CLOSE_MS, Promise.all(tasks.map(async ({ running }) => running)));
    this.#parts.source.keepFrom(undefined);
    this.#parts.target.close();
  }

  /**
   * Waits for `work`, but at most `ms`. The limit is needed because a call into a hanging file system cannot be
   * aborted.
   */
  async #within(ms: number, work: Promise<unknown>): Promise<void> {
    const { clock } = this.#parts;
    await new Promise<void>((resolve) => {
      const timer = clock.after(ms, resolve);
      void work.finally(() => {
        timer.cancel();
        resolve();
      });
    });
  }

  #tick(): void {
    const { source, settings, clock } = this.#parts;
    this.#isSampleDue = true;
    if (!this.#samples.isBusy) void this.#samples.run(() => this.#takeDueSamples());
    // The backup counts as outdated only after more than one backup interval, because a follower may see new files up
    // to half an interval after the leader wrote them.
    const limitMs = settings.intervalMs + Math.max(settings.intervalMs / 2, OUTDATED_GRACE_MS);
    this.#reports.outdated(clock.monotonicMs() - this.#progress.atMs > limitMs, source.isLeader());
    const isLeader = source.isLeader();
    const [{ logBytes }, atMs, last] = [source.position(), clock.monotonicMs(), this.#lastRound];
    const isUrgent =
      logBytes - last.logBytes > LOG_FILE_BYTES ||
      (logBytes - last.logBytesBefore > BUSY_LOG_BYTES &&
        atMs - last.atMs >= settings.intervalMs / BUSY_ROUNDS_PER_INTERVAL) ||
      isLeader !== this.#wasLeader;
    if (this.#rounds.isBusy || !(this.#rounds.isDue || isUrgent)) return;
    if (isLeader !== this.#wasLeader) this.#isAdvancing = false;
    // A full backup whose upload took long is not among the newest files, so a follower may not have seen it yet.
    if (isLeader && !this.#wasLeader) this.#listing.review(this.#history);
    this.#wasLeader = isLeader;
    this.#lastRound = { atMs, logBytes, logBytesBefore: last.logBytes };
    // A backup round starts every half backup interval. The other half leaves time for the writing itself, and for one
    // failed round.
    this.#rounds.postponeBy(settings.intervalMs / 2);
    void this.#rounds.run(() => this.#round());
  }

  /** A sample can outlast the period while it waits for heartbeats. The next one then follows at once, so that no second is left uncovered. */
  async #takeDueSamples(): Promise<void> {
    while (this.#isSampleDue) {
      this.#isSampleDue = false;
      // A time sample fails while there is no quorum. The error is ignored: no time mark is recorded, so a restore to
      // that time is refused.
      await this.#sample(true).catch(() => undefined);
    }
  }

  async #sample(mayWait = false): Promise<void> {
    this.#ancestry.confirmed(await this.#marks.sample(this.#ending.signal, mayWait));
  }

  /**
   * Runs one backup round: lists the backup target and, on the leader, writes what is missing. Never rejects; failures
   * are reported in the log and the metrics.
   */
  async #round(): Promise<void> {
    const { source } = this.#parts;
    try {
      await this.#ancestry.save();
      // Check for a running full backup before listing the target, because one that completes during the listing may be
      // missing from it.
      const wasUploading = this.#fullBackups.isBusy;
      const histories = await this.#refreshListing();
      // Confirm leadership after listing the target. A confirmed leader has every entry that was committed before, so a
      // listed entry that it lacks comes from a different backup history. In the opposite order, a successor could have
      // written that entry in between.
      const isConfirmed = source.isLeader() && (await this.#sample().then(() => source.isLeader()));
      this.#recognize(histories);
      this.#listing.pace(this.#history, isConfirmed);
      if (isConfirmed) await this.#write(wasUploading);
      else this.#follow();
      await this.#ancestry.save();
    } catch (error) {
      if (!this.#ending.signal.aborted) this.#reports.failed('backup', errorOf(error));
    }
  }

  #refreshListing(): ReturnType<Listing['refresh']> {
    // If this member's backup history has stopped advancing, the leader may be writing another one, so all histories
    // are listed.
    return this.#listing.refresh(this.#isAdvancing ? this.#history : undefined);
  }

  #recognize(histories: readonly BackupHistory[]): void {
    const before = this.#history;
    this.#history = this.#ancestry.ownHistory(histories, this.#parts.source.isLeader());
    this.#schedule.observe(this.#history);
    if (this.#parts.recipients !== undefined) {
      this.#reports.listedEncrypted(
        this.#listing.total().plainFiles,
        (this.#history && lastKeyedVerificationOf(this.#history))?.timeMs ?? 0,
        (this.#history && lastCheckOf(this.#history))?.timeMs ?? 0,
      );
    }
    if (before?.isLegacy === false && !histories.some(({ id }) => id === before.id)) {
      this.#parts.logger.log('warn', "this cluster's history has disappeared from the backup", {
        target: this.#parts.target.address,
        history: before.id,
        hint: 'the leader begins a new one. If the target is a mounted volume, check that it is still mounted',
      });
    }
    // A follower that lags behind cannot prove which backup history is its own. So progress in any history counts,
    // unless that history is known to belong to another store.
    const names = histories
      .filter(
        ({ end, reachesEnd }) => reachesEnd && end && this.#ownLog.relationTo(end) !== 'different',
      )
      .flatMap(({ files, end }) => files.filter(({ index }) => index === end?.index))
      .map(({ name }) => name)
      .join();
    if (names === this.#progress.names || names === '') return;
    this.#progress = { names, atMs: this.#parts.clock.monotonicMs() };
  }

  #follow(): void {
    const history = this.#history;
    const { clock, settings, source } = this.#parts;
    this.#writer.resign();
    const tip = history && this.#writer.tipOf(history);
    this.#writer.keepFrom(tip?.entry.index ?? source.position().index);
    this.#isAdvancing = clock.monotonicMs() - this.#progress.atMs < settings.intervalMs / 2;
    this.#reports.succeeded('backup', history?.runs[0]?.untilMs ?? 0);
  }

  /** Throws if this leader would put data into the target as plain text that the operator has had encrypted. */
  #assertMayWrite(): void {
    const { recipients, settings, source } = this.#parts;
    if (recipients !== undefined || settings.allowsPlaintext === true) return;
    // A restore with a new token gives the cluster a new and empty folder, so the listing alone would not protect its data.
    const isListed = this.#listing.total().encryptedFiles > 0;
    if (!isListed && !this.#ancestry.isRestoredFromEncrypted) return;
    const tip = this.#history && this.#writer.tipOf(this.#history);
    this.#writer.keepFrom(tip?.entry.index ?? source.position().index);
    this.#isAdvancing = false;
    const cause = isListed
      ? 'the backup has encrypted files'
      : 'its data was restored from an encrypted backup';
    throw new Error(
      `this member has no --backup-recipient and writes no plain text, because ${cause}. Restart it with --backup-recipient`,
    );
  }

  async #write(wasUploading: boolean): Promise<void> {
    const { source, clock } = this.#parts;
    this.#assertMayWrite();
    const { opening } = this.#writer;
    if (opening !== undefined) {
      await this.#writer.appendLog(opening, undefined);
      return;
    }
    const own = this.#history?.isLegacy === false ? this.#history : undefined;
    const tip = own && this.#writer.tipOf(own);
    if (tip === undefined) {
      // While a full backup is being made, the log must stay retained from the entry at which that backup began.
      if (wasUploading || this.#fullBackups.isBusy) return;
      this.#writer.keepFrom(source.position().index);
      this.#startFullBackup(own, true);
      return;
    }
    await this.#writer.appendLog(tip, own);
    const histories = await this.#listing.refresh(own);
    this.#recognize(histories);
    const history = this.#history;
    this.#isAdvancing = history !== undefined;
    if (history === undefined || history.isLegacy) return;
    // Warn about other backup histories only if none was just marked as contained in this one. The listing predates
    // that `contains` note, so the warning could be wrong.
    if (!(await this.#writer.noteContained(history, histories)) && history.reachesEnd) {
      const { bytes } = this.#listing.total(history);
      this.#reports.otherHistories(history, histories, bytes);
    }
    if (history.reachesEnd) this.#reports.succeeded('backup', clock.wallMs());
    if (wasUploading || this.#fullBackups.isBusy || this.#closing !== undefined) return;
    const due = this.#fullBackupIsDue(history);
    if (due !== 'no') this.#startFullBackup(history, false, due === 'byDate');
    else if (!this.#isFinishing) this.#verifications.startIfDue(history);
  }

  #fullBackupIsDue(history: BackupHistory): Due {
    const [run] = history.runs;
    if (run === undefined || !history.reachesEnd || this.#needsFullBackup) return 'yes';
    // After a change of recipients, the new keys alone must soon be enough for a restore.
    if (!isWrittenFor(run, this.#parts.recipients)) return 'yes';
    if (run.logs.length === 0) return 'no';
    const logBytes = run.logs.reduce((sum, { bytes }) => sum + bytes, 0);
    if (logBytes > Math.max(run.image.bytes, FULL_BACKUP_LOG_BYTES_MIN)) return 'yes';
    return this.#schedule.due(history);
  }

  #startFullBackup(
    history: BackupHistory | undefined,
    isOpening: boolean,
    isDueByDate = false,
  ): void {
    if (!this.#fullBackups.isDue || this.#closing !== undefined) return;
    this.#schedule.begun();
    const { settings } = this.#parts;
    void this.#fullBackups.run(async () => {
      try {
        await this.#writer.writeFullBackup(history, isOpening, {
          keep: settings.keep,
          isDueByDate,
        });
        this.#needsFullBackup = false;
      } catch (error) {
        this.#fullBackups.postponeBy(FULL_BACKUP_RETRY_INTERVALS * settings.intervalMs);
        if (!this.#ending.signal.aborted) this.#reports.failed('backup', errorOf(error));
      } finally {
        // Start the next round at once, to write the log entries that follow the full backup.
        this.#isAdvancing = false;
        this.#rounds.postponeBy(0);
      }
    });
  }
}
