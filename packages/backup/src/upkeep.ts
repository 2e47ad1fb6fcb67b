/**
 * Starts the leader's long tasks: full backups, expiry and restore verification. A round only starts them and never waits for them. Each
 * handles its own failures, and none waits for another without a limit.
 */
import type { Recipients } from '@kv/age';
import { errorOf, PeriodicTask, TaskDeadline } from '@kv/base';
import { isWrittenFor } from './encryption-state.js';
import { Expiry, type ExpiryParts } from './expiry.js';
import { FullBackupSchedule, type Due } from './full-backup-schedule.js';
import type { BackupHistory } from './history.js';
import type { HistoryWriter } from './history-writer.js';
import type { BackupSettings } from './settings.js';
import { causeOf } from './status.js';
import { VerificationScheduler, type VerificationParts } from './verification/scheduler.js';

/**
 * A new full backup is due early when the log since the last one is larger than that backup. For a small store, the log
 * must also exceed this size.
 */
const FULL_BACKUP_LOG_BYTES_MIN: number = 64 * 1024 * 1024;
/** A failed full backup is retried only after this many backup intervals, because each attempt copies the whole store. */
const RETRY_INTERVALS = 5;
/** The part of its own interval for which a task can wait without harm. By default, that is an hour. */
const SLACK: number = 1 / 24;
/** A full backup or an expiry is overdue once there was time for this many retries. */
const OVERDUE_RETRIES = 4;

export interface UpkeepParts
  extends
    Omit<ExpiryParts, 'retryMs' | 'overdueMs' | 'inUse'>,
    Omit<VerificationParts, 'intervalMs' | 'onBadBackup' | keyof ExpiryParts> {
  readonly settings: BackupSettings;
  readonly recipients?: Recipients | undefined;
  readonly writer: HistoryWriter;
  /** Called when a full backup has succeeded or failed. */
  readonly afterFullBackup: () => void;
}

export class Upkeep {
  readonly #parts: UpkeepParts;
  readonly #schedule: FullBackupSchedule;
  readonly #fullBackups: PeriodicTask;
  readonly #deadline: TaskDeadline;
  readonly #overdueMs: number;
  readonly #expiry: Expiry;
  readonly #verifications: VerificationScheduler;
  #needsFullBackup = false;
  #isFinishing = false;
  /** The name of the full backup from which the running verification restores. */
  #verified: string | undefined;
  /** The monotonic time since which every round has found a full backup or an expiry in progress. */
  #busySinceMs: number | undefined;

  constructor(parts: UpkeepParts) {
    const { clock, settings, ancestry } = parts;
    const retryMs = Math.max(
      RETRY_INTERVALS * settings.intervalMs,
      SLACK * settings.fullIntervalMs,
    );
    this.#parts = parts;
    this.#schedule = new FullBackupSchedule(clock, settings.fullIntervalMs);
    this.#fullBackups = new PeriodicTask(clock);
    this.#deadline = new TaskDeadline('backup-full', parts);
    this.#overdueMs = OVERDUE_RETRIES * retryMs;
    this.#expiry = new Expiry({
      ...parts,
      retryMs,
      overdueMs: this.#overdueMs,
      inUse: () => this.#verifications.running && this.#verified,
    });
    this.#verifications = new VerificationScheduler({
      ...parts,
      intervalMs: settings.verifyIntervalMs,
      onBadBackup: (history, code) => {
        // If a restore verification gives a different HashKV than the member has, it is unknown which of the two is
        // right. Beginning a new backup history preserves both versions for the operator.
        if (code === 'different') ancestry.reject(history);
        else this.#needsFullBackup = true;
      },
    });
  }

  /** The full backup in progress. */
  get upload(): Promise<void> | undefined {
    return this.#fullBackups.running;
  }

  /** The expiry in progress. */
  get expiry(): Promise<void> | undefined {
    return this.#expiry.running;
  }

  /** Settles when all tasks that are now in progress have ended. */
  get running(): Promise<unknown> {
    return Promise.all([this.upload, this.expiry, this.#verifications.running]);
  }

  /** Call this after each listing of the target, on followers too. */
  observe(history: BackupHistory | undefined): void {
    this.#schedule.observe(history);
  }

  /** Call this while the member is not the leader. */
  resign(): void {
    this.#busySinceMs = undefined;
    this.#deadline.clear();
    this.#parts.reports.forget('full backup');
    this.#expiry.resign();
    this.#verifications.resign();
  }

  /** Prepares the last rounds: a failed full backup is retried at once, and no further verification begins. */
  finish(): void {
    this.#isFinishing = true;
    this.#fullBackups.postponeBy(0);
  }

  /** Starts a full backup that no log file leads up to. Without `history`, it begins a new one. */
  open(history: BackupHistory | undefined): void {
    this.#startFullBackup(history, true, false);
  }

  /** `wasUploading` says whether a full backup was in progress before `history` was listed. */
  startWhatIsDue(history: BackupHistory, wasUploading: boolean): void {
    this.#expiry.startIfDue();
    if (!this.#fullBackups.isBusy) {
      // The listing may lack the full backup that has just ended. The next round follows at once.
      if (wasUploading) return;
      const due = this.#fullBackupIsDue(history);
      if (due === 'no') this.#hasFullBackup();
      else this.#startFullBackup(history, false, due === 'byDate');
    }
    if (!this.#isFinishing) this.#verifyIfDue(history);
  }

  /** A verification first waits for the other two tasks, so that it reads the newest full backup and does not compete for memory and disk space. */
  #verifyIfDue(history: BackupHistory): void {
    const { clock, settings } = this.#parts;
    if (this.upload === undefined && this.expiry === undefined) this.#busySinceMs = undefined;
    else {
      this.#busySinceMs ??= clock.monotonicMs();
      if (clock.monotonicMs() - this.#busySinceMs < SLACK * settings.verifyIntervalMs) return;
    }
    if (this.#verifications.running === undefined) this.#verified = history.runs[0]?.image.name;
    this.#verifications.startIfDue(history);
  }

  #fullBackupIsDue(history: BackupHistory): Due {
    const [run] = history.runs;
    if (run === undefined || !history.reachesEnd || this.#needsFullBackup) return 'yes';
    // After a change of recipients, the new keys alone must soon be enough for a restore.
    if (!isWrittenFor(run, this.#parts.recipients)) return 'yes';
    const logBytes = run.logs.reduce((sum, { bytes }) => sum + bytes, 0);
    if (logBytes > Math.max(run.image.bytes, FULL_BACKUP_LOG_BYTES_MIN)) return 'yes';
    // An idle cluster renews its full backup too, because a bucket's lifecycle rule may archive or delete old files.
    return this.#schedule.due(history);
  }

  #hasFullBackup(): void {
    this.#deadline.clear();
    this.#parts.reports.recovered('full backup');
  }

  #startFullBackup(
    history: BackupHistory | undefined,
    isOpening: boolean,
    isDueByDate: boolean,
  ): void {
    const { settings, writer, reports, signal, afterFullBackup } = this.#parts;
    this.#deadline.expectWithin(this.#overdueMs);
    if (!this.#fullBackups.isDue) return;
    this.#schedule.begun();
    void this.#fullBackups.run(async () => {
      try {
        const written = await writer.writeFullBackup(history, isOpening);
        this.#needsFullBackup = false;
        this.#hasFullBackup();
        this.#expiry.request({ ...written, keep: settings.keep, isDueByDate });
      } catch (error) {
        this.#fullBackups.postponeBy(RETRY_INTERVALS * settings.intervalMs);
        if (signal.aborted) return;
        this.#deadline.failed(causeOf(errorOf(error)));
        reports.failed('full backup', errorOf(error));
      } finally {
        afterFullBackup();
      }
    });
  }
}
