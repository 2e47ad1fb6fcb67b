/**
 * Schedules restore verification: from time to time, the leader restores its own backup history (the backed-up log
 * entries that its log continues) into a scratch store, and compares that store's HashKV with its own.
 *
 * A member has no key for an encrypted backup. On the same schedule, it then only checks the files against their digests.
 */
import {
  errorOf,
  PeriodicTask,
  TaskDeadline,
  type Clock,
  type Logger,
  type Metrics,
} from '@kv/base';
import type { BackupSource } from '@kv/member';
import { MvccError } from '@kv/mvcc';
import { writeEmpty } from '../encrypted-files.js';
import { isEncrypted, lastCheckOf, lastKeyedVerificationOf } from '../encryption-state.js';
import { BackupError } from '../errors.js';
import { noteName, verifiedName, type Moment } from '../file-name.js';
import type { BackupHistory } from '../history.js';
import type { Listing } from '../listing/listing.js';
import type { Run } from '../runs.js';
import type { BackupReports } from '../status.js';
import type { BackupTarget } from '../target/target.js';
import { runGuarded, Skipped, type MemoryGuardParts } from './memory-guard.js';
import type { TrialResult, TrialTask } from './restore-and-hash.js';

/** A verification that failed or was inconclusive is repeated after this fraction of the verification interval. */
const RETRY_FRACTION: number = 1 / 24;
/** A verification is overdue one interval after it became due, but a short interval must leave time to restore a large store. */
const OVERDUE_MS_MIN: number = 10 * 60_000;
/** A verification reads about this many files besides the newest two runs. That is all of a backup with the default settings. */
const PORTION_FILES = 25_000;

/**
 * Runs a restore verification (`runTrial`) off the main thread. `fullBackupBytes` is the size of the full backup, from
 * which the need for disk space is estimated.
 */
export type RunVerification = (
  task: Omit<TrialTask, 'folder'>,
  fullBackupBytes: number,
  signal: AbortSignal,
) => Promise<TrialResult>;

export interface VerificationParts extends MemoryGuardParts {
  readonly source: BackupSource;
  readonly target: BackupTarget;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly metrics: Metrics;
  readonly reports: BackupReports;
  readonly listing: Pick<Listing, 'changed'>;
  readonly tryOut: RunVerification;
  /** The time between two verifications, in milliseconds. 0 turns verification off. */
  readonly intervalMs: number;
  readonly signal: AbortSignal;
  /**
   * Called when the newest state cannot be restored (`damaged`), or restores to other data than the member has
   * (`different`).
   */
  readonly onBadBackup: (history: BackupHistory, code: 'damaged' | 'different') => void;
}

/** Returns the last successful restore verification that says something about the newest files of the history. */
export function lastVerificationOf(history: BackupHistory): Moment | undefined {
  const [run] = history.runs;
  if (run !== undefined && isEncrypted(run)) return lastKeyedVerificationOf(history);
  return history.files.findLast(({ kind }) => kind === 'ok');
}

/** Estimates the data that a restore holds in memory: a key index like the member's, and one log file, both in chunks and in one piece. */
function restoreBytesOf(source: BackupSource, { logs }: Run): number {
  const logBytes = logs.reduce((largest, { bytes }) => Math.max(largest, bytes), 0);
  return (source.indexBytes?.() ?? 0) + 2 * logBytes;
}

export class VerificationScheduler {
  readonly #parts: VerificationParts;
  readonly #task: PeriodicTask;
  readonly #deadline: TaskDeadline;
  #skipLoggedMs = -Infinity;
  /** The name of the full backup that the last verification started from. */
  #attempted = '';
  #hasFailed = false;
  /**
   * Whether the last verification ran ahead of schedule. Two early verifications never follow each other, because a
   * lasting failure would otherwise cause an endless cycle of full backups and verifications.
   */
  #wasEarly = false;
  #nextPortion: number | undefined;
  #damagedIndexes: readonly number[] | undefined;

  constructor(parts: VerificationParts) {
    this.#parts = parts;
    this.#task = new PeriodicTask(parts.clock);
    this.#deadline = new TaskDeadline('backup-verification', parts);
  }

  get running(): Promise<void> | undefined {
    return this.#task.running;
  }

  /** Call this while the member is not the leader. */
  resign(): void {
    this.#deadline.clear();
  }

  startIfDue(history: BackupHistory): void {
    const { clock, intervalMs } = this.#parts;
    const [run] = history.runs;
    if (run === undefined || intervalMs === 0 || this.#task.isBusy) return;
    const isKeyless = isEncrypted(run);
    const last = isKeyless ? lastCheckOf(history) : lastVerificationOf(history);
    // A verification that is dated in the future was made with a wrong clock. The absolute value keeps it from
    // postponing the next one.
    const ageMs = Math.abs(clock.wallMs() - (last?.timeMs ?? -Infinity));
    if (ageMs < intervalMs) this.#deadline.clear();
    else this.#deadline.expectWithin(Math.max(intervalMs, OVERDUE_MS_MIN));
    // After a failed verification, a new full backup is verified at once, so that the error is cleared as soon as its
    // cause is gone.
    const isEarly = this.#hasFailed && run.image.name !== this.#attempted && !this.#wasEarly;
    if (!isEarly && (ageMs < intervalMs || !this.#task.isDue)) return;
    this.#wasEarly = isEarly;
    this.#attempted = run.image.name;
    this.#hasFailed = false;
    void this.#task.run(async () => {
      this.#task.postponeBy(await this.#attempt(history, run));
    });
  }

  /** Reports every outcome. Returns the minimum delay before the next attempt, in milliseconds. */
  async #attempt(history: BackupHistory, run: Run): Promise<number> {
    const { source, intervalMs, reports, onBadBackup } = this.#parts;
    const isKeyless = isEncrypted(run);
    const soon = intervalMs * RETRY_FRACTION;
    try {
      return await (isKeyless
        ? runGuarded(this.#parts, 0, (signal) => this.#check(history, run, signal))
        : runGuarded(this.#parts, restoreBytesOf(source, run), (signal) =>
            this.#verify(history, run, signal),
          ));
    } catch (error) {
      if (this.#parts.signal.aborted) return soon;
      if (error instanceof Skipped) {
        this.#reportSkip(error);
        return error.pauseMs ?? soon;
      }
      this.#hasFailed = true;
      const isDiskFull = error instanceof MvccError && error.code === 'disk-full';
      this.#deadline.failed(isDiskFull ? 'no-space' : 'failing');
      const code = error instanceof BackupError ? error.code : undefined;
      if (code === 'damaged' || code === 'different') onBadBackup(history, code);
      reports.failed(isKeyless ? 'check' : 'trial', errorOf(error));
      return soon;
    }
  }

  #reportSkip({ message, overdueCause }: Skipped): void {
    const { clock, logger, intervalMs, target } = this.#parts;
    this.#deadline.expectWithin(0);
    this.#deadline.failed(overdueCause);
    if (clock.monotonicMs() - this.#skipLoggedMs < intervalMs) return;
    this.#skipLoggedMs = clock.monotonicMs();
    logger.log('warn', 'skipped the restore verification', {
      target: target.address,
      reason: message,
      hint: 'the backup is still written; give the member more memory, or run `kvutl snapshot verify` on another machine',
    });
  }

  async #tryOut(
    task: Omit<TrialTask, 'folder'>,
    fullBackupBytes: number,
    signal: AbortSignal,
  ): Promise<TrialResult> {
    const { tryOut, clock } = this.#parts;
    const portion = {
      from: this.#nextPortion,
      seed: Math.floor(clock.wallMs()),
      files: PORTION_FILES,
      damagedIndexes: this.#damagedIndexes,
    };
    const result = await tryOut({ ...task, portion }, fullBackupBytes, signal);
    this.#nextPortion = result.nextPortion;
    this.#damagedIndexes = result.damagedIndexes;
    if (result.problems.length > 0) this.#deadline.failed();
    return result;
  }

  async #record(name: string): Promise<void> {
    const { target, listing, signal } = this.#parts;
    await writeEmpty(target, name, signal);
    listing.changed(name);
    this.#deadline.clear();
  }

  /** Checks the files of the history against their digests. Returns the minimum delay before the next attempt, in milliseconds. */
  async #check({ id, folder }: BackupHistory, { end }: Run, signal: AbortSignal): Promise<number> {
    const { target, intervalMs, clock, logger, reports } = this.#parts;
    const { revision } = end;
    const task = { history: id, revision, compactRevision: 0, isKeyless: true };
    const { problems } = await this.#tryOut(task, 0, signal);
    if (problems.length > 0) {
      reports.failed('check', new BackupError('damaged', problems.join('; ')));
      return intervalMs;
    }
    const state = { ...end, timeMs: clock.wallMs() };
    await this.#record(noteName(folder, state, { kind: 'checked' }));
    reports.succeeded('check', state.timeMs);
    logger.log('info', 'checked the encrypted files of the backup against their digests', {
      target: target.address,
      revision,
    });
    return intervalMs * RETRY_FRACTION;
  }

  /**
   * Restores this full backup and its log files, and compares the result with the member's store. Returns the minimum
   * delay before the next attempt, in milliseconds.
   */
  async #verify(
    { id, folder }: BackupHistory,
    { image, end }: Run,
    signal: AbortSignal,
  ): Promise<number> {
    const { source, target, intervalMs, clock, logger, reports } = this.#parts;
    const { revision } = end;
    const soon = intervalMs * RETRY_FRACTION;
    const own = await source.hashAt(revision);
    // The member has compacted this revision meanwhile, so there is no hash to compare with.
    if (own === undefined) return soon;
    const task = { history: id, revision, compactRevision: own.compactRevision };
    const found = await this.#tryOut(task, image.bytes, signal);
    // The restored store and the member's store are compacted to different revisions, so their hashes cannot be
    // compared.
    if (found.compactRevision !== own.compactRevision) return soon;
    if (found.hash !== own.hash) {
      const what = `the backup restores revision ${revision} with hash ${found.hash}, and the member has ${own.hash}`;
      throw new BackupError('different', what);
    }
    if (found.problems.length > 0) {
      // The newest state can be restored, so a new full backup would not help. The damage to older files is reported
      // once per verification interval.
      reports.failed('trial', new BackupError('damaged', found.problems.join('; ')));
      return intervalMs;
    }
    await this.#record(verifiedName(folder, { ...end, timeMs: clock.wallMs() }));
    reports.succeeded('trial', clock.wallMs());
    logger.log('info', 'verified a restore of the backup', { target: target.address, revision });
    return soon;
  }
}
