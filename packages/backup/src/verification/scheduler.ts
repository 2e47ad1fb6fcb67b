/**
 * Schedules restore verification: from time to time, the leader restores its own backup history (the backed-up log
 * entries that its log continues) into a scratch store, and compares that store's HashKV with its own.
 *
 * A member has no key for an encrypted backup. On the same schedule, it then only checks the files against their digests.
 */
import { errorOf, PeriodicTask, type Clock, type Logger } from '@kv/base';
import type { BackupSource } from '@kv/member';
import { writeEmpty } from '../encrypted-files.js';
import { isEncrypted, lastCheckOf, lastKeyedVerificationOf } from '../encryption-state.js';
import { BackupError } from '../errors.js';
import { noteName, verifiedName, type Moment } from '../file-name.js';
import type { BackupHistory } from '../history.js';
import type { Listing } from '../listing/listing.js';
import type { Run } from '../runs.js';
import type { BackupReports } from '../status.js';
import type { BackupTarget } from '../target/target.js';
import type { TrialResult, TrialTask } from './restore-and-hash.js';

/** A verification that failed or was inconclusive is repeated after this fraction of the verification interval. */
const RETRY_FRACTION: number = 1 / 24;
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

export interface VerificationParts {
  readonly source: BackupSource;
  readonly target: BackupTarget;
  readonly clock: Clock;
  readonly logger: Logger;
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

export class VerificationScheduler {
  readonly #parts: VerificationParts;
  readonly #task: PeriodicTask;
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
  }

  get running(): Promise<void> | undefined {
    return this.#task.running;
  }

  startIfDue(history: BackupHistory): void {
    const { clock, intervalMs, signal, reports, onBadBackup } = this.#parts;
    const [run] = history.runs;
    if (run === undefined || intervalMs === 0 || this.#task.isBusy) return;
    const isKeyless = isEncrypted(run);
    const last = isKeyless ? lastCheckOf(history) : lastVerificationOf(history);
    // A verification that is dated in the future was made with a wrong clock. The absolute value keeps it from
    // postponing the next one.
    const ageMs = Math.abs(clock.wallMs() - (last?.timeMs ?? -Infinity));
    // After a failed verification, a new full backup is verified at once, so that the error is cleared as soon as its
    // cause is gone.
    const isEarly = this.#hasFailed && run.image.name !== this.#attempted && !this.#wasEarly;
    if (!isEarly && (ageMs < intervalMs || !this.#task.isDue)) return;
    this.#wasEarly = isEarly;
    this.#attempted = run.image.name;
    this.#hasFailed = false;
    void this.#task.run(async () => {
      try {
        this.#task.postponeBy(
          await (isKeyless ? this.#check(history, run) : this.#verify(history, run)),
        );
      } catch (error) {
        this.#task.postponeBy(intervalMs * RETRY_FRACTION);
        if (signal.aborted) return;
        this.#hasFailed = true;
        const code = error instanceof BackupError ? error.code : undefined;
        if (code === 'damaged' || code === 'different') onBadBackup(history, code);
        reports.failed(isKeyless ? 'check' : 'trial', errorOf(error));
      }
    });
  }

  async #tryOut(task: Omit<TrialTask, 'folder'>, fullBackupBytes: number): Promise<TrialResult> {
    const { tryOut, clock, signal } = this.#parts;
    const portion = {
      from: this.#nextPortion,
      seed: Math.floor(clock.wallMs()),
      files: PORTION_FILES,
      damagedIndexes: this.#damagedIndexes,
    };
    const result = await tryOut({ ...task, portion }, fullBackupBytes, signal);
    this.#nextPortion = result.nextPortion;
    this.#damagedIndexes = result.damagedIndexes;
    return result;
  }

  async #record(name: string): Promise<void> {
    const { target, listing, signal } = this.#parts;
    await writeEmpty(target, name, signal);
    listing.changed(name);
  }

  /** Checks the files of the history against their digests. Returns the minimum delay before the next attempt, in milliseconds. */
  async #check({ id, folder }: BackupHistory, { end }: Run): Promise<number> {
    const { target, intervalMs, clock, logger, reports } = this.#parts;
    const { revision } = end;
    const task = { history: id, revision, compactRevision: 0, isKeyless: true };
    const { problems } = await this.#tryOut(task, 0);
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
  async #verify({ id, folder }: BackupHistory, { image, end }: Run): Promise<number> {
    const { source, target, intervalMs, clock, logger, reports } = this.#parts;
    const { revision } = end;
    const soon = intervalMs * RETRY_FRACTION;
    const own = await source.hashAt(revision);
    // The member has compacted this revision meanwhile, so there is no hash to compare with.
    if (own === undefined) return soon;
    const task = { history: id, revision, compactRevision: own.compactRevision };
    const found = await this.#tryOut(task, image.bytes);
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
