/**
 * Keeps the continuous backup of a cluster up to date. This code runs on every member, but only the leader writes. It
 * adds to one backup history: a sequence of Raft log entries with a random id, like a timeline in PostgreSQL.
 *
 * The work is done in rounds. Each round begins by listing the newest files, so a leader needs no state from its
 * predecessor. If two members both believe that they lead, they write the same entries twice. That is harmless, because
 * both write only committed entries. Followers list the target too: they retain the log entries that the backup still
 * lacks, and they report a backup that has stopped advancing.
 *
 * This file runs two periodic tasks: time samples (which record the newest log entry at the current time), and rounds
 * that write the log. A round starts the longer tasks of `upkeep.ts`.
 */
import type { Recipients } from '@kv/age';
import {
  errorOf,
  PeriodicTask,
  TaskDeadline,
  type Clock,
  type Logger,
  type Metrics,
  type Random,
} from '@kv/base';
import type { BackupSource } from '@kv/member';
import { randomInt } from 'node:crypto';
import { Ancestry } from './ancestry.js';
import { AppliedMarks } from './applied-marks.js';
import { lastCheckOf, lastKeyedVerificationOf } from './encryption-state.js';
import type { Moment } from './file-name.js';
import type { BackupHistory } from './history.js';
import { HistoryWriter, LOG_FILE_BYTES, type Tip } from './history-writer.js';
import { noLineage, type LineageStore } from './lineage.js';
import { Listing, type ListingParts } from './listing/listing.js';
import { OwnLog } from './own-log.js';
import type { BackupSettings } from './settings.js';
import {
  BackupReports,
  causeOf,
  PlaintextRefused,
  restorePointStatus,
  type BackupStatus,
} from './status.js';
import type { BackupTarget } from './target/target.js';
import { Upkeep } from './upkeep.js';
import type { MemoryGuardParts } from './verification/memory-guard.js';
import { lastVerificationOf, type RunVerification } from './verification/scheduler.js';

export type { BackupSettings };

export interface BackupParts
  extends MemoryGuardParts, Pick<ListingParts, 'runListingJob' | 'outlines' | 'recentFiles'> {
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
/** The log is overdue when no round has succeeded for this many times the age at which the backup is outdated. */
const OVERDUE_FACTOR = 2;

export class ContinuousBackup {
  readonly #parts: BackupParts;
  /** Aborted when the regular rounds end. `#ending` follows when all work ends. */
  readonly #stopping = new AbortController();
  readonly #ending = new AbortController();
  readonly #reports: BackupReports;
  readonly #ownLog: OwnLog;
  readonly #marks: AppliedMarks;
  readonly #ancestry: Ancestry;
  readonly #listing: Listing;
  readonly #writer: HistoryWriter;
  readonly #upkeep: Upkeep;
  readonly #samples: PeriodicTask;
  readonly #rounds: PeriodicTask;
  readonly #deadline: TaskDeadline;
  /** The backup history that this member's log continues, as of the last listing of the backup target. */
  #history: BackupHistory | undefined;
  /** The id of the last such history. It stays while that history is ahead of this member. */
  #historyId: string | undefined;
  /**
   * Used to detect a stalled backup: the names of the newest files of the histories that may be this member's, and the
   * monotonic time at which those names last changed.
   */
  #progress: { readonly names: string; readonly atMs: number };
  #isSampleDue = false;
  #isAdvancing = false;
  #wasLeader = false;
  #lastRound = { atMs: 0, logBytes: 0, logBytesBefore: 0 };
  #timer: { cancel(): void } | undefined;
  #flushing: Promise<void> | undefined;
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
    this.#upkeep = new Upkeep({
      ...parts,
      signal,
      reports: this.#reports,
      ancestry: this.#ancestry,
      listing: this.#listing,
      writer: this.#writer,
      afterFullBackup: () => {
        // Start the next round at once, to write the log entries that follow the full backup.
        this.#isAdvancing = false;
        this.#rounds.postponeBy(0);
      },
    });
    this.#samples = new PeriodicTask(clock);
    this.#rounds = new PeriodicTask(clock);
    this.#deadline = new TaskDeadline('backup-log', parts);
    this.#progress = { names: '', atMs: clock.monotonicMs() };
    // The member retains its whole log until the first listing shows which entries the backup lacks.
    source.keepFrom(0);
  }

  /** The folder of this cluster in the target. It is closed together with the backup. */
  get target(): BackupTarget {
    return this.#parts.target;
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
      problems: this.#reports.problems,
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
   * Ends the regular rounds. A leader gets up to `graceMs` to write the entries that are still missing. Call this before
   * the member hands over its leadership, because the next leader may keep no backup, and call `close` afterwards.
   */
  async flush(graceMs: number): Promise<void> {
    this.#stopRounds();
    if (this.#closing === undefined && this.#parts.source.isLeader()) await this.#flush(graceMs);
  }

  /**
   * Stops the backup. Unless another member leads, this one first gets up to `graceMs` to write the entries that are
   * still missing, and logs a warning if some remain. All other work is aborted. Idempotent.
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
      for (let round = 0; round < FINISH_ROUNDS_MAX; round++) {
        await this.#rounds.running;
        await this.#upkeep.upload;
        if (this.#closing !== undefined) return;
        await this.#rounds.run(() => this.#round());
        if (isComplete() && this.#upkeep.upload === undefined) break;
      }
      await Promise.all([this.#writer.running, this.#upkeep.expiry]);
    };
    this.#upkeep.finish();
    this.#listing.review(this.#history);
    this.#timer?.cancel();
    await this.#within(limitMs, write());
    await this.close();
    return isComplete();
  }

  #stopRounds(): void {
    this.#timer?.cancel();
    this.#stopping.abort(new Error('the member is stopping'));
  }

  /** Writes the last entries, unless a quorum confirms that another member leads. Resolves to whether it does. */
  async #flush(graceMs: number): Promise<boolean> {
    const hasSuccessor = this.#within(
      graceMs / 2,
      this.#sample(this.#ending.signal).then(
        () => !this.#parts.source.isLeader(),
        () => false,
      ),
    ).then((result) => result === true);
    const flushing = Promise.all([this.#flushing, this.#rounds.running]).then(() =>
      this.#finalRound(hasSuccessor),
    );
    this.#flushing = flushing;
    await this.#within(
      graceMs,
      hasSuccessor.then((has) => (has ? undefined : flushing)),
    );
    return hasSuccessor;
  }

  /**
   * This round needs no quorum, which the last member of a stopping cluster does not have. Applied entries are committed,
   * so any member may add them to the history that it descends from. Only a fork or an expiry needs a confirmed leader.
   */
  async #finalRound(hasSuccessor: Promise<boolean>): Promise<void> {
    try {
      // A leader lists the target while it waits for the quorum, because it will most likely have to write.
      if (!this.#parts.source.isLeader() && (await hasSuccessor)) return;
      if (this.#tip() === undefined || this.#writer.opening) await this.#upkeep.upload;
      this.#ending.signal.throwIfAborted();
      const histories = await this.#refreshListing();
      if ((await hasSuccessor) || this.#ending.signal.aborted) return;
      this.#recognize(histories);
      this.#assertMayWrite();
      this.#marks.addUnconfirmed();
      const tip = this.#tip();
      if (tip !== undefined) await this.#writer.appendLog(tip, this.#history);
      await Promise.all([this.#ancestry.save(), this.#writer.running]);
    } catch (error) {
      if (!this.#ending.signal.aborted) this.#reports.failed('backup', errorOf(error));
    }
  }

  /** Returns the newest entry that is known to be restorable. */
  #saved(): Moment | undefined {
    const history = this.#listing.histories.find(({ id }) => id === this.#historyId);
    return history && this.#writer.endOf(history);
  }

  async #close(graceMs: number): Promise<void> {
    const { source } = this.#parts;
    this.#stopRounds();
    const lacksEntries = (): boolean => (this.#saved()?.index ?? 0) < source.position().index;
    // A leader without new entries still records how long the last one has been the newest.
    if (graceMs > 0 && (lacksEntries() || (source.isLeader() && this.#flushing === undefined))) {
      const hasSuccessor = await this.#flush(graceMs);
      if (!hasSuccessor && lacksEntries())
        this.#reports.incomplete(this.#saved(), source.position());
    }
    this.#ending.abort(new Error('the member is closing'));
    this.#resign();
    const tasks = [this.#samples, this.#rounds, this.#upkeep, this.#writer, this.#listing];
    await this.#within(
      CLOSE_MS,
      Promise.all([this.#flushing, ...tasks.map(({ running }) => running)]),
    );
    this.#parts.source.keepFrom(undefined);
    this.#parts.target.close();
  }

  /**
   * Waits for `work`, but at most `ms`. The limit is needed because a call into a hanging file system cannot be
   * aborted.
   */
  #within<T>(ms: number, work: Promise<T>): Promise<T | undefined> {
    return new Promise((resolve, reject) => {
      const timer = this.#parts.clock.after(ms, () => {
        resolve(undefined);
      });
      void work.then(resolve, reject).finally(() => {
        timer.cancel();
      });
    });
  }

  #resign(): void {
    this.#deadline.clear();
    this.#upkeep.resign();
  }

  #tick(): void {
    const { source, settings, clock } = this.#parts;
    this.#isSampleDue = true;
    if (!this.#samples.isBusy) void this.#samples.run(() => this.#takeDueSamples());
    // The backup counts as outdated only after more than one backup interval, because a follower may see new files up
    // to half an interval after the leader wrote them.
    const limitMs = settings.intervalMs + Math.max(settings.intervalMs / 2, OUTDATED_GRACE_MS);
    const isLeader = source.isLeader();
    if (this.#isExcused()) this.#reports.clear();
    else this.#reports.outdated(clock.monotonicMs() - this.#progress.atMs > limitMs, isLeader);
    if (isLeader) this.#deadline.expectWithin(OVERDUE_FACTOR * limitMs);
    else this.#resign();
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
      await this.#sample(this.#stopping.signal, true).catch(() => undefined);
    }
  }

  async #sample(signal: AbortSignal, mayWait = false): Promise<void> {
    this.#ancestry.confirmed(await this.#marks.sample(signal, mayWait));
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
      const wasUploading = this.#upkeep.upload !== undefined;
      const histories = await this.#refreshListing();
      // Confirm leadership after listing the target. A confirmed leader has every entry that was committed before, so a
      // listed entry that it lacks comes from a different backup history. In the opposite order, a successor could have
      // written that entry in between.
      const isConfirmed =
        source.isLeader() &&
        (await this.#sample(this.#stopping.signal).then(() => source.isLeader()));
      this.#recognize(histories);
      this.#listing.pace(this.#history, isConfirmed);
      if (isConfirmed) await this.#write(wasUploading);
      else this.#follow();
      await this.#ancestry.save();
      this.#deadline.clear();
    } catch (error) {
      if (this.#stopping.signal.aborted) return;
      if (this.#isExcused()) {
        // Otherwise it would keep its log for a backup of which it never learns anything.
        this.#writer.keepFrom(source.position().index);
        return;
      }
      this.#deadline.failed(causeOf(errorOf(error)));
      this.#reports.failed('backup', errorOf(error));
    }
  }

  /** A small or distant member may have no way to the target. That matters only while it leads. */
  #isExcused(): boolean {
    const { source } = this.#parts;
    return source.seldomLeads === true && !source.isLeader();
  }

  #refreshListing(): ReturnType<Listing['refresh']> {
    // If this member's backup history has stopped advancing, the leader may be writing another one, so all histories
    // are listed.
    return this.#listing.refresh(this.#isAdvancing ? this.#history : undefined);
  }

  #recognize(histories: readonly BackupHistory[]): void {
    const before = this.#history;
    this.#history = this.#ancestry.ownHistory(histories, this.#parts.source.isLeader());
    this.#historyId = this.#history?.id ?? this.#historyId;
    this.#upkeep.observe(this.#history);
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
    throw new PlaintextRefused(
      `this member has no --backup-recipient and writes no plain text, because ${cause}. Restart it with --backup-recipient`,
    );
  }

  /** The history that this member continues, unless it is a legacy history, which is read-only. */
  #writable(): BackupHistory | undefined {
    return this.#history?.isLegacy === false ? this.#history : undefined;
  }

  #tip(): Tip | undefined {
    const own = this.#writable();
    return own && this.#writer.tipOf(own);
  }

  async #write(wasUploading: boolean): Promise<void> {
    const { signal } = this.#stopping;
    const { source } = this.#parts;
    this.#assertMayWrite();
    const { opening } = this.#writer;
    if (opening !== undefined) {
      await this.#writer.appendLog(opening, undefined);
      return;
    }
    const tip = this.#tip();
    if (tip === undefined) {
      // While a full backup is being made, the log must stay retained from the entry at which that backup began.
      if (wasUploading || this.#upkeep.upload !== undefined || signal.aborted) return;
      this.#writer.keepFrom(source.position().index);
      this.#upkeep.open(this.#writable());
      return;
    }
    try {
      await this.#extend(tip);
    } finally {
      // If the log cannot be written, full backups are all the more important, and an expiry may free the space for it.
      const history = this.#writable();
      if (history && !signal.aborted) this.#upkeep.startWhatIsDue(history, wasUploading);
    }
  }

  /** Writes the log, and reports what the target holds afterwards. */
  async #extend(tip: Tip): Promise<void> {
    const { clock } = this.#parts;
    await this.#writer.appendLog(tip, this.#history);
    const histories = await this.#listing.refresh(this.#history);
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
  }
}
