/** Reports the state of the continuous backup in three forms: a status object, Prometheus metrics and log messages. */
import type { Logger, Metrics } from '@kv/base';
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

export interface BackupStatus {
  readonly target: string;
  /** Whether this member writes the backup, which is the case while it is the leader. */
  readonly isWriter: boolean;
  /** The newest restore point in the backup; null if there is none. */
  readonly backup: MomentStatus | null;
  /** The revision and the time of the last successful restore verification; null if there was none. */
  readonly trial: MomentStatus | null;
  /**
   * The reason why this member's last attempt to write or verify the backup failed, or a notice that the backup is
   * outdated. It is empty if all is well.
   */
  readonly error: string;
  /** The id of the backup history that this member's log continues; null if there is none. */
  readonly history?: string | null;
}

const OUTDATED = 'the backup is older than --backup-interval';

export type Work = 'backup' | 'trial';

export const restorePointStatus = (state: Moment | undefined): MomentStatus | null =>
  state === undefined
    ? null
    : { revision: String(state.revision), time: new Date(state.timeMs).toISOString() };

/** Each attempt writes a file with a new name, which the error of a file system quotes. */
const withoutPaths = (message: string): string => message.replace(/\S*[/\\]\S*/g, '');

export class BackupReports {
  readonly #logger: Logger;
  readonly #errors = new Map<Work, string>();
  readonly #failures: ReturnType<Metrics['counter']>;
  readonly #succeeded: ReturnType<Metrics['gauge']>;
  readonly #otherCount: ReturnType<Metrics['gauge']>;
  #outdated = '';
  #others = '';

  constructor(logger: Logger, metrics: Metrics) {
    this.#logger = logger;
    this.#failures = metrics.counter(
      'kv_backup_failures_total',
      'Failed attempts to write the backup or to verify a restore.',
      ['work'],
    );
    // Start the failure counters of backups and of verifications at 0. Prometheus would see no increase in a counter
    // that first appears with the value 1.
    for (const work of ['backup', 'trial'] satisfies Work[]) this.#failures.inc(0, work);
    this.#succeeded = metrics.gauge(
      'kv_backup_last_success_timestamp_seconds',
      'Unix time at which the backup was last up to date, and of the last successful restore verification, as far as this member knows.',
      ['work'],
    );
    this.#otherCount = metrics.gauge(
      'kv_backup_other_histories',
      'Histories in the backup that this cluster does not write and that never expire, as of when this member last led.',
      [],
    );
  }

  get error(): string {
    const texts = Array.from(this.#errors, ([work, text]) =>
      work === 'trial' ? `the last restore verification failed: ${text}` : text,
    );
    return [...texts, this.#outdated]
      .filter((text) => text !== '')
      .join('; ')
      .replace(/\n\s*/g, ' ');
  }

  /** Reports a backup that has stopped advancing, unless a failure of this member already explains it. */
  outdated(isOutdated: boolean, isLeader: boolean): void {
    const wasOutdated = this.#outdated !== '';
    if (!isOutdated || this.#errors.has('backup')) {
      this.#outdated = '';
      if (wasOutdated && !isOutdated) this.#logger.log('info', 'the backup is up to date again');
      return;
    }
    const hint = isLeader
      ? 'the target is slow, or a full backup is still being written'
      : 'only the leader writes it, so check that there is a leader, that it is not etcd, and that it has the same --backup-dir';
    this.#outdated = `${OUTDATED}: ${hint}`;
    if (!wasOutdated) this.#logger.log('warn', OUTDATED, { hint });
  }

  /** Logs a warning whenever the set of backup histories other than the cluster's own changes. */
  otherHistories(own: BackupHistory, all: readonly BackupHistory[], target: string): void {
    const others = all.filter(({ id, end }) => id !== own.id && end !== undefined);
    const ids = others.map(({ id }) => id).join(',');
    this.#otherCount.set(others.length);
    if (ids === this.#others) return;
    this.#others = ids;
    if (ids === '') return;
    const advice = others.every((other) => own.contains(other))
      ? 'this cluster continues them, so they only hold older restore points'
      : 'if this cluster should have their data, stop it and restore one';
    this.#logger.log('warn', 'the backup holds other histories, which never expire', {
      target,
      history: own.id,
      'other-histories': ids,
      hint: `${advice}. \`kvutl snapshot list\` shows them, and \`kvutl snapshot delete\` removes one`,
    });
  }

  succeeded(work: Work, timeMs: number): void {
    this.#succeeded.set(timeMs / 1000, work);
    if (this.#errors.delete(work)) this.#logger.log('info', `the ${work} works again`);
  }

  /** Counts a failure and logs it. A failure that differs from the previous one only in its paths is not logged again. */
  failed(work: Work, error: Error): void {
    this.#failures.inc(1, work);
    const previous = this.#errors.get(work);
    this.#errors.set(work, error.message);
    if (previous !== undefined && withoutPaths(previous) === withoutPaths(error.message)) return;
    this.#logger.log(work === 'trial' ? 'error' : 'warn', `the ${work} failed`, { error });
  }
}
