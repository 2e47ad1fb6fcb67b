/**
 * Records time marks: periodic samples of which log entry is the newest at which time. They allow a restore by time
 * without a put having to read the clock.
 *
 * Each sample is a linearizable read. If a member only looked at its own applied index while it is partitioned or
 * replaying its log, it would record an old state as the current one, and a restore by time would silently omit writes.
 */
import type { Clock } from '@kv/base';
import type { BackupSource } from '@kv/member';
import type { EntryId, LagChange } from './file-name.js';
import type { Mark } from './log-file.js';
import type { OwnLog } from './own-log.js';

/**
 * The most time marks kept in memory, enough for more than two hours of a busy cluster. Beyond that, every second mark
 * is dropped, and a restore refuses the times that lose their mark.
 */
const MARKS_MAX = 16_384;
/**
 * If the difference between the wall clock and the monotonic clock changes by more than this, the wall clock is taken
 * to have been set.
 */
const CLOCK_STEP_MS = 250;

export interface AppliedMark extends Mark, EntryId {
  /** The bytes that the member had written to its Raft log since it started, when this time mark was recorded. */
  readonly logBytes: number;
  /** Set if no quorum has confirmed that the entry was the newest at `timeMs`. */
  readonly isUnconfirmed?: true;
}

export class AppliedMarks {
  readonly #source: BackupSource;
  readonly #log: OwnLog;
  readonly #clock: Clock;
  #marks: AppliedMark[] = [];
  /**
   * The wall clock minus the monotonic clock when the newest time mark was recorded. A change in it reveals that the
   * wall clock was set.
   */
  #offsetMs = 0;
  #lagChanges: LagChange[] = [];

  constructor(source: BackupSource, log: OwnLog, clock: Clock) {
    this.#source = source;
    this.#log = log;
    this.#clock = clock;
  }

  /**
   * Takes one time sample. Resolves to the newest applied entry once a quorum has confirmed the leader. Rejects as
   * `confirmLeader` does. A sample that `mayWait` costs the cluster less.
   */
  async sample(signal: AbortSignal, mayWait: boolean = false): Promise<EntryId> {
    let startedMs = this.#clock.monotonicMs();
    if (mayWait && this.#source.confirmLeaderLater !== undefined) {
      startedMs = await this.#source.confirmLeaderLater(signal);
    } else await this.#source.confirmLeader(signal);
    const position = this.#source.position();
    const entry = this.#log.confirmed(position);
    const timeMs = this.#clock.wallMs();
    const offsetMs = timeMs - this.#clock.monotonicMs();
    // The start time of the linearizable read is derived from the monotonic clock, so that the start and end times in a
    // time mark agree even if the wall clock was set during the read.
    const untilMs = Math.floor(startedMs + offsetMs);
    const last = this.#marks.at(-1);
    if (last?.index === entry.index && Math.abs(offsetMs - this.#offsetMs) <= CLOCK_STEP_MS) {
      this.#marks[this.#marks.length - 1] = { ...last, untilMs: Math.max(last.untilMs, untilMs) };
    } else {
      if (this.#marks.length === MARKS_MAX) this.#marks = this.#marks.filter((_, n) => n % 2 === 1);
      this.#marks.push({ ...position, ...entry, timeMs, untilMs });
    }
    this.#offsetMs = offsetMs;
    const lagMs = this.#source.laggingSinceMs?.();
    const kind = lagMs === undefined ? 'current' : 'lagging';
    const before = this.#lagChanges.at(-1);
    if (kind !== before?.kind) {
      // A lag is noticed after it has begun. Its date must still follow the end of the previous one.
      const sinceMs = Math.max(lagMs ?? timeMs, Math.min(timeMs, (before?.timeMs ?? 0) + 1));
      this.#lagChanges.push({ ...position, ...entry, kind, timeMs: Math.floor(sinceMs) });
    }
    return entry;
  }

  /**
   * Marks the newest applied entry without asking a quorum, so that a log file can end with it. Other members may have newer
   * entries, so the mark vouches for no later time than the previous one does.
   */
  addUnconfirmed(): void {
    const [last, position] = [this.#marks.at(-1), this.#source.position()];
    if (last === undefined || last.index >= position.index) return;
    const [checksum, timeMs] = [this.#log.checksumAt(position.index), this.#clock.wallMs()];
    const untilMs = Math.min(last.untilMs, timeMs);
    this.#marks.push({ ...position, checksum, timeMs, untilMs, isUnconfirmed: true });
  }

  /** The index of the newest entry that has a time mark, or 0 if there is none. */
  get newestIndex(): number {
    return this.#marks.at(-1)?.index ?? 0;
  }

  /** The samples at which the member began or ceased to lag behind a cluster that it follows. The first sample counts as a change. */
  get lagChanges(): readonly LagChange[] {
    return this.#lagChanges;
  }

  /** Drops the oldest changes. The newest one stays, because it is the present state. */
  trimLagChanges(count: number): void {
    this.#lagChanges.splice(0, Math.min(count, this.#lagChanges.length - 1));
  }

  /**
   * Returns the time marks of the entry with this index. There are several only if the clock was set while that entry
   * was the newest.
   */
  at(index: number): readonly AppliedMark[] {
    return this.#marks.filter((mark) => mark.index === index);
  }

  /**
   * Returns the time marks of the log entries after `index`. It stops once those entries add up to about `bytesMax`,
   * but returns at least one mark if any exists.
   */
  after(index: number, bytesMax: number): readonly AppliedMark[] {
    const later = this.#marks.filter((mark) => mark.index > index);
    const from = this.#marks.findLast((mark) => mark.index <= index)?.logBytes ?? 0;
    return later.filter(({ logBytes }, n) => n === 0 || logBytes - from <= bytesMax);
  }

  /**
   * Drops the time marks of the log entries before `index`. The newest of them stays, because the method `after` counts
   * bytes of log from that mark on.
   */
  trim(index: number): void {
    const last = this.#marks.findLastIndex((mark) => mark.index < index);
    if (last > 0) this.#marks = this.#marks.slice(last);
  }
}
