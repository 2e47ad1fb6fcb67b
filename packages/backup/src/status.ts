/** Reports the state of the continuous backup in three forms: a status object, Prometheus metrics and log messages. */
import type { Logger, Metrics, OverdueCause } from '@kv/base';
import type { Moment } from './file-name.js';
import type { BackupHistory } from './history.js';

/**
 * A restore point in JSON. The revision is a string, because a 64-bit integer does not fit into a JSON number in every
 * client.
 */
export interface MomentStatus {
  readonly revision: string;
  readonly time: string;
}

/** `no-recipient` and `no-space` explain another problem in the same list. Later releases may add values. */
export type BackupProblem =
  | 'write-failed'
  | 'outdated'
  | 'verification-failed'
  | 'check-failed'
  | 'expiry-failed'
  | 'no-recipient'
  | 'no-space';

export interface BackupStatus {
  readonly target: string;
  /** Whether this member writes the backup, which is the case while it is the leader. */
  readonly isWriter: boolean;
  /** The newest restore point in the backup; null if there is none. */
  readonly backup: MomentStatus | null;
  /** The revision and the time of the last successful restore verification; null if there was none. */
  readonly trial: MomentStatus | null;
  /**
   * The reason why this member's last attempt to write, verify or expire the backup failed, or a notice that the backup is
   * outdated. It is empty if all is well.
   */
  readonly error: string;
  /** What is wrong, for programs. It is empty if all is well. */
  readonly problems?: readonly BackupProblem[];
  /** The newest range of older restore points whose files are missing. Only the leader reports it. */
  readonly loss?: string;
  /** The id of the backup history that this member's log continues; null if there is none. */
  readonly history?: string | null;
  /** It is also sent without recipients. */
  readonly encryption?: EncryptionStatus;
}

export interface EncryptionStatus {
  /** The id of this member's set of recipients; null if it has none. */
  readonly recipients: string | null;
  /** Whether the backup has encrypted files. */
  readonly isInUse: boolean;
  /** The number of full backups and log files that are not encrypted, in all histories of this cluster. */
  readonly plainFiles: number;
  /** The last time that the encrypted files matched their digests; null if they were never checked. This is no restore verification. */
  readonly check: MomentStatus | null;
}

const OUTDATED = 'the backup is older than --backup-interval';

/** `trial` is a restore verification, and `check` is the comparison of encrypted files with their digests. */
export type Work = 'backup' | 'trial' | 'check' | 'expiry';

/** A full backup counts as the work `backup`, but its error is kept apart, so that the next log file does not clear it. */
type Step = Work | 'full backup';

const workOf = (step: Step): Work => (step === 'full backup' ? 'backup' : step);

/** The message is searched, because an error that wraps the system's has another code. */
export const causeOf = ({ message }: Error): OverdueCause =>
  message.includes('ENOSPC') ? 'no-space' : 'failing';

/** The failure of a leader that has no recipients, and must not write plain text. */
export class PlaintextRefused extends Error {}

const PROBLEMS: Readonly<Record<Work, BackupProblem>> = {
  backup: 'write-failed',
  trial: 'verification-failed',
  check: 'check-failed',
  expiry: 'expiry-failed',
};

const FAILURES: Readonly<Record<Work, string>> = {
  backup: '',
  trial: 'the last restore verification failed: ',
  check: 'the last check of the encrypted files failed: ',
  expiry: 'expired files could not be deleted: ',
};

export const restorePointStatus = (state: Moment | undefined): MomentStatus | null =>
  state === undefined
    ? null
    : { revision: String(state.revision), time: new Date(state.timeMs).toISOString() };

/** Each attempt writes a file with a new name, which the error of a file system quotes. */
const withoutPaths = (message: string): string => message.replace(/\S*[/\\]\S*/g, '');

export class BackupReports {
  readonly #logger: Logger;
  readonly #target: string;
  readonly #errors = new Map<Step, Error>();
  readonly #failures: ReturnType<Metrics['counter']>;
  readonly #succeeded: ReturnType<Metrics['gauge']>;
  readonly #otherCount: ReturnType<Metrics['gauge']>;
  readonly #otherBytes: ReturnType<Metrics['gauge']>;
  readonly #plainFiles: ReturnType<Metrics['gauge']> | undefined;
  #outdated = '';
  #others = '';

  constructor(logger: Logger, metrics: Metrics, target: string, encrypts: boolean = false) {
    this.#logger = logger;
    this.#target = target;
    this.#failures = metrics.counter(
      'kv_backup_failures_total',
      'Failed attempts to write the backup, to verify a restore, to check encrypted files, or to delete expired files.',
      ['work'],
    );
    // Start the failure counters at 0. Prometheus would see no increase in a counter
    // that first appears with the value 1.
    for (const work of ['backup', 'trial', 'expiry'] satisfies Work[]) this.#failures.inc(0, work);
    if (encrypts) this.#failures.inc(0, 'check');
    this.#succeeded = metrics.gauge(
      'kv_backup_last_success_timestamp_seconds',
      'Unix time at which the backup was last up to date, and of the last successful restore verification, check of encrypted files and expiry, as far as this member knows.',
      ['work'],
    );
    this.#otherCount = metrics.gauge(
      'kv_backup_other_histories',
      'Histories in the backup that this cluster does not write and that never expire, as of when this member last led.',
      [],
    );
    this.#otherBytes = metrics.gauge(
      'kv_backup_other_histories_bytes',
      'Size of the histories in the backup that this cluster does not write, as of when this member last led.',
      [],
    );
    this.#plainFiles = encrypts
      ? metrics.gauge(
          'kv_backup_plain_files',
          'Full backups and log files of this cluster that are not encrypted, although this member has --backup-recipient.',
          [],
        )
      : undefined;
  }

  /**
   * Publishes what a listing shows of an encrypted backup. Another program makes its restore verifications, so the listing is the only
   * place where a member learns of them. Each time is 0 if there was none.
   */
  listedEncrypted(plainFiles: number, verifiedMs: number, checkedMs: number): void {
    this.#plainFiles?.set(plainFiles);
    this.#succeeded.set(verifiedMs / 1000, 'trial');
    this.#succeeded.set(checkedMs / 1000, 'check');
  }

  get error(): string {
    // A failure to write has no prefix, so a reader can tell it from the others only if it comes first.
    const isHidden = (step: Step): boolean => step === 'full backup' && this.#errors.has('backup');
    const texts = [...this.#errors]
      .filter(([step]) => !isHidden(step))
      .map(([step, error]) => [workOf(step), error] as const)
      .sort(([a], [b]) => Number(b === 'backup') - Number(a === 'backup'))
      .map(([work, { message }]) => FAILURES[work] + message);
    return [...texts, this.#outdated]
      .filter((text) => text !== '')
      .join('; ')
      .replace(/\n\s*/g, ' ');
  }

  get problems(): readonly BackupProblem[] {
    const errors = [...this.#errors.values()];
    const problems = [
      ...new Set(Array.from(this.#errors.keys(), (step) => PROBLEMS[workOf(step)])),
    ];
    if (this.#outdated !== '') problems.push('outdated');
    if (errors.some((error) => error instanceof PlaintextRefused)) problems.push('no-recipient');
    if (errors.some((error) => causeOf(error) === 'no-space')) problems.push('no-space');
    return problems;
  }

  /** Logs which entries the backup lacks when the member stops and no other member is known to lead. */
  incomplete(saved: Moment | undefined, applied: Pick<Moment, 'index' | 'revision'>): void {
    this.#logger.log('warn', 'the member stops before the backup is complete', {
      target: this.#target,
      'backup-revision': saved?.revision ?? 0,
      'member-revision': applied.revision,
      'missing-entries': applied.index - (saved?.index ?? 0),
      hint: 'the next leader adds the missing entries. Keep the data directory until `kvutl snapshot list` shows the revision of this member',
    });
  }

  /** Reports a backup that has stopped advancing, unless a failure of this member already explains it. */
  outdated(isOutdated: boolean, isLeader: boolean): void {
    const wasOutdated = this.#outdated !== '';
    if (!isOutdated || this.problems.includes('write-failed')) {
      this.#outdated = '';
      if (wasOutdated && !isOutdated) this.#logger.log('info', 'the backup is up to date again');
      return;
    }
    const hint = isLeader
      ? 'the target is slow, or a full backup is still being written'
      : 'only the leader writes it, so ask the leader for its status, and check that it is not etcd, and that it has the same --backup-dir and --backup-recipient';
    this.#outdated = `${OUTDATED}: ${hint}`;
    if (!wasOutdated) this.#logger.log('warn', OUTDATED, { hint });
  }

  /** Logs a warning whenever the set of backup histories other than the cluster's own changes. */
  otherHistories(own: BackupHistory, all: readonly BackupHistory[], bytes: number): void {
    const others = all.filter(({ id, end }) => id !== own.id && end !== undefined);
    const ids = others.map(({ id }) => id).join(',');
    this.#otherCount.set(others.length);
    this.#otherBytes.set(bytes);
    if (ids === this.#others) return;
    this.#others = ids;
    if (ids === '') return;
    const advice = others.every((other) => own.contains(other))
      ? 'this cluster continues them, so they only hold older restore points'
      : 'if this cluster should have their data, stop it and restore one';
    this.#logger.log('warn', 'the backup holds other histories, which never expire', {
      target: this.#target,
      history: own.id,
      'other-histories': ids,
      'other-bytes': bytes,
      hint: `${advice}. \`kvutl snapshot list\` shows them, and \`kvutl snapshot delete\` removes one`,
    });
  }

  succeeded(work: Work, timeMs: number): void {
    this.#succeeded.set(timeMs / 1000, work);
    this.recovered(work);
  }

  recovered(step: Step): void {
    const work = workOf(step);
    if (this.#errors.delete(step) && !this.problems.includes(PROBLEMS[work]))
      this.#logger.log('info', `the ${work} works again`);
  }

  /** Drops the failure of work that is no longer this member's duty. */
  forget(step: Step): void {
    this.#errors.delete(step);
  }

  /** Drops all problems, without claiming that they are solved. */
  clear(): void {
    this.#errors.clear();
    this.#outdated = '';
  }

  /** Counts a failure and logs it. A failure that differs from the previous one only in its paths is not logged again. */
  failed(step: Step, error: Error): void {
    const work = workOf(step);
    this.#failures.inc(1, work);
    const previous = this.#errors.get(step)?.message;
    this.#errors.set(step, error);
    if (previous !== undefined && withoutPaths(previous) === withoutPaths(error.message)) return;
    this.#logger.log(
      work === 'backup' || work === 'expiry' ? 'warn' : 'error',
      `the ${work} failed`,
      {
        error,
        target: this.#target,
      },
    );
  }
}
