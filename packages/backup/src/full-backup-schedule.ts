/**
 * Decides when the interval between two full backups has passed. Each full backup lets an older one expire, so the wall
 * clock must not decide that alone: one that jumped back and forth would replace all of them within minutes.
 *
 * Every member lists the target, so it can count the age of the newest full backup on its monotonic clock from when it
 * first saw it. Only the time before the member started has to be taken from the wall clock.
 */
import type { Clock } from '@kv/base';
import { DATE_TOLERANCE_MS } from './expired-files.js';
import type { BackupHistory } from './history.js';

/**
 * Whether the interval has passed. With `byDate`, that rests on the date of the last full backup and on this member's
 * wall clock, and either may be wrong.
 */
export type Due = 'no' | 'yes' | 'byDate';

export class FullBackupSchedule {
  readonly #clock: Pick<Clock, 'monotonicMs' | 'wallMs'>;
  readonly #intervalMs: number;
  /** The monotonic time at which the newest full backup was first seen, and its age at that time. */
  #newest: { readonly seenAtMs: number; readonly ageMs: number } | undefined;
  /** The full backups of the newest entry that has any. An idle cluster has several, and a wrong clock can hide which is the newest. */
  #names: readonly string[] = [];
  #hasBegunOne = false;

  constructor(clock: Pick<Clock, 'monotonicMs' | 'wallMs'>, intervalMs: number) {
    this.#clock = clock;
    this.#intervalMs = intervalMs;
  }

  /** Call this after each listing of the target, on followers too. */
  observe(history: BackupHistory | undefined): void {
    const image = history?.runs[0]?.image;
    if (history === undefined || image === undefined) return;
    const known = this.#names;
    this.#names = history.runs.flatMap((run) =>
      run.image.index === image.index ? [run.image.name] : [],
    );
    if (this.#names.every((name) => known.includes(name))) return;
    const isNew = this.#newest !== undefined || this.#hasBegunOne;
    const ageMs = isNew ? 0 : this.#ageByDate(history);
    this.#newest = { seenAtMs: this.#clock.monotonicMs(), ageMs };
  }

  /** Call this when this member begins to write a full backup. */
  begun(): void {
    this.#hasBegunOne = true;
  }

  due(history: BackupHistory): Due {
    if (this.#newest === undefined) return 'no';
    const watchedMs = this.#clock.monotonicMs() - this.#newest.seenAtMs;
    if (watchedMs >= this.#intervalMs) return 'yes';
    // The first age does not follow a later jump ahead, and the second follows the correction of a clock that was ahead.
    const ageMs = Math.min(this.#newest.ageMs + watchedMs, this.#ageByDate(history));
    return ageMs >= this.#intervalMs ? 'byDate' : 'no';
  }

  #ageByDate({ files }: BackupHistory): number {
    const nowMs = this.#clock.wallMs();
    // A full backup that is dated in the future must not postpone the next one, and one that is dated too early must not
    // hasten it. So the latest date that is possible counts. If there is none, the age is unknown.
    const datesMs = files
      .filter(({ kind, timeMs }) => kind === 'db' && timeMs <= nowMs + DATE_TOLERANCE_MS)
      .map(({ timeMs }) => timeMs);
    return datesMs.length === 0 ? 0 : Math.max(0, nowMs - Math.max(...datesMs));
  }
}
