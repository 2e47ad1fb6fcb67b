/**
 * Deletes the files that a new full backup has made unnecessary. This is a task of its own, because a target may refuse deletions or take
 * long for them, and neither may hold up the next full backup.
 */
import { errorOf, PeriodicTask, TaskDeadline, type Clock, type Metrics } from '@kv/base';
import type { BackupSource } from '@kv/member';
import type { Ancestry } from './ancestry.js';
import type { Retention } from './expired-files.js';
import type { WrittenFullBackup } from './history-writer.js';
import type { Listing } from './listing/listing.js';
import type { BackupReports } from './status.js';

/** An upload that is still incomplete after this time is considered abandoned, and its remains are deleted. */
const ABANDONED_AFTER_MS: number = 24 * 60 * 60 * 1000;

export interface ExpiryParts {
  readonly source: BackupSource;
  readonly clock: Clock;
  readonly metrics: Metrics;
  readonly reports: BackupReports;
  readonly ancestry: Ancestry;
  readonly listing: Listing;
  readonly signal: AbortSignal;
  /** The pause after a failure. */
  readonly retryMs: number;
  /** The time after a full backup at which its expiry is overdue. */
  readonly overdueMs: number;
  /** Returns the name of the full backup that a restore verification is reading. */
  readonly inUse: () => string | undefined;
}

type Request = WrittenFullBackup & Retention;

export class Expiry {
  readonly #parts: ExpiryParts;
  readonly #task: PeriodicTask;
  readonly #deadline: TaskDeadline;
  /** The newest request, until it is fulfilled. If it has `inUse`, it is fulfilled except for that full backup. */
  #pending: Request | undefined;

  constructor(parts: ExpiryParts) {
    this.#parts = parts;
    this.#task = new PeriodicTask(parts.clock);
    this.#deadline = new TaskDeadline('backup-expiry', parts);
  }

  get running(): Promise<void> | undefined {
    return this.#task.running;
  }

  /** Call this after each full backup. */
  request(request: Request): void {
    this.#pending = request;
    this.#task.postponeBy(0);
    this.startIfDue();
  }

  startIfDue(): void {
    const [request, inUse] = [this.#pending, this.#parts.inUse()];
    if (request === undefined || !this.#task.isDue) return;
    if (inUse !== undefined && inUse === request.inUse) return;
    this.#deadline.expectWithin(this.#parts.overdueMs);
    void this.#task.run(() => this.#run(request, inUse));
  }

  /** Leaves the remaining files to the next leader. */
  resign(): void {
    this.#pending = undefined;
    this.#deadline.clear();
    this.#parts.reports.forget('expiry');
  }

  async #run(request: Request, inUse: string | undefined): Promise<void> {
    const { reports, clock, signal, retryMs } = this.#parts;
    try {
      await this.#remove({ ...request, inUse });
      if (this.#pending === request) {
        this.#pending = inUse === undefined ? undefined : { ...request, inUse };
      }
      this.#deadline.clear();
      reports.succeeded('expiry', clock.wallMs());
    } catch (error) {
      this.#task.postponeBy(retryMs);
      if (signal.aborted) return;
      this.#deadline.failed();
      reports.failed('expiry', errorOf(error));
    }
  }

  #remove({ folder, ...expiry }: Request): Promise<void> {
    const { listing, ancestry, source, clock, signal } = this.#parts;
    return listing.expire(folder, expiry, async (history) => {
      // Confirm again that this member is current and that the backup history is its own, because the upload took time. If
      // another cluster has written into the history meanwhile, this member must not expire its files.
      await source.confirmLeader(signal);
      if (!ancestry.descendsFrom(history)) return undefined;
      // A clock that is ahead would make the running uploads of other clusters look abandoned. The date of the previous
      // full backup is a second opinion.
      const previous = history.files.findLast(
        ({ kind, name }) => kind === 'db' && name !== expiry.written,
      );
      return Math.min(clock.wallMs() - ABANDONED_AFTER_MS, previous?.timeMs ?? 0);
    });
  }
}
