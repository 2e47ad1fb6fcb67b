/**
 * Records when revisions were written. The leader periodically appends a mark to the Raft log: an entry with its
 * wall-clock time, which dates the writes before it. Applying a mark reads no clock, so all members record the same
 * times.
 *
 * A mark also reports a jump of the leader's clock, so that lookups refuse the times around it. An idle leader proposes
 * a mark only to begin, extend or end such a doubtful period.
 */
import {
  CLOCK_SETTLE_MS,
  PeriodicTask,
  SteadyClock,
  type Clock,
  type ClockReading,
  type Logger,
} from '@kv/base';
import type { MvccStore } from '@kv/mvcc';
import type { Term } from '@kv/raft';
import type { Proposer } from '../../replication/proposer.js';
import { isReadyFor, revisionTimes, type FeatureSource } from '../../requests/features.js';
import {
  doubtsAfter,
  readDoubtfulTimes,
  timeOf,
  type RevisionMark,
} from '../../requests/features/doubtful-times.js';
import { REVISION_MARK } from '../../requests/features/revision-times.js';

/** The revision of a store that has never been written to. */
const FIRST_REVISION = 1;

export interface RevisionMarksParts {
  readonly store: FeatureSource & Pick<MvccStore, 'revision'>;
  readonly proposer: Pick<Proposer, 'draft' | 'propose'>;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Returns the current term if this member is the leader, and undefined otherwise. */
  readonly leaderTerm: () => Term | undefined;
  /** Returns whether all members have announced that they can apply revision marks. */
  readonly areKnown: () => boolean;
  /** The shortest time between two revision marks (timestamp entries in the log). 0 disables them. */
  readonly intervalMs: number;
}

export class RevisionMarks {
  readonly #parts: RevisionMarksParts;
  readonly #clock: SteadyClock;
  readonly #startedAtMs: number;
  /**
   * The time of the first row that this process wrote. A jump soon after a start is usually the correction of a clock
   * that was wrong at boot, so it puts that row in doubt too. It is Infinity once the clock has run steadily for long enough.
   */
  #firstRowMs: number | undefined;
  readonly #task: PeriodicTask;
  #proposed = false;

  constructor(parts: RevisionMarksParts) {
    this.#parts = parts;
    this.#task = new PeriodicTask(parts.clock);
    this.#clock = new SteadyClock(parts.clock);
    this.#startedAtMs = parts.clock.monotonicMs();
  }

  start(): void {
    const { intervalMs } = this.#parts;
    if (intervalMs === 0) return;
    this.#task.after(intervalMs, () => {
      this.#mark();
      this.start();
    });
  }

  /**
   * Called when a revision mark from any leader has been applied. Restarts the timer, so that the next mark is due one
   * interval later.
   */
  marked(): void {
    this.#readClock();
    this.start();
  }

  close(): void {
    this.#task.close();
  }

  #mark(): void {
    const { store, leaderTerm, proposer, areKnown } = this.#parts;
    const reading = this.#readClock();
    const term = leaderTerm();
    if (term === undefined || this.#proposed || !isReadyFor(store, revisionTimes)) return;
    const { revision, revisionTimes: times } = store;
    const marked = times.revisionAt(Infinity);
    // The data format alone does not prove that all members can apply marks: adding users also raises it, and etcd
    // members support users but not marks. So check the members before the first mark.
    if (marked === undefined && (revision === FIRST_REVISION || !areKnown())) return;
    const mark = this.#markOf(reading);
    const before = readDoubtfulTimes(store.bucket('meta'));
    const after = doubtsAfter(before, mark, revision, times);
    if (revision === marked && after === undefined) return;
    if (before.open === undefined && after?.open !== undefined) this.#warn(reading);
    this.#firstRowMs ??= Math.max(mark.timeMs, this.#newestRowMs());
    this.#proposed = true;
    const ended = (): void => {
      this.#proposed = false;
    };
    // Propose only in the current term. In a later term, the timestamp entry could land in the log behind writes that
    // were made after that time.
    proposer.propose(
      proposer.draft(REVISION_MARK.field, REVISION_MARK.encode(mark)),
      { applied: ended, failed: ended },
      term,
    );
  }

  /** Followers read the clock too, so that they know about a recent jump when they become the leader. */
  #readClock(): ClockReading {
    const { shownMs, steadyMs } = this.#clock.read();
    const ageMs = this.#parts.clock.monotonicMs() - this.#startedAtMs;
    if (shownMs === steadyMs && ageMs >= CLOCK_SETTLE_MS) this.#firstRowMs = Infinity;
    const whole = (ms: number): number => Math.max(0, Math.floor(ms));
    return { shownMs: whole(shownMs), steadyMs: whole(steadyMs) };
  }

  #markOf({ shownMs, steadyMs }: ClockReading): RevisionMark {
    if (shownMs === steadyMs) return { timeMs: shownMs };
    const sinceMs = Math.min(this.#firstRowMs ?? Infinity, Math.max(steadyMs, this.#newestRowMs()));
    // Of the two candidates, record the earlier. Times in the table never fall, so a row that is too late would put all
    // times up to it in doubt.
    return { timeMs: Math.min(shownMs, steadyMs), jump: { shownMs, sinceMs } };
  }

  #newestRowMs(): number {
    const times = this.#parts.store.revisionTimes;
    return timeOf(times, times.revisionAt(Infinity) ?? 0);
  }

  #warn({ shownMs, steadyMs }: ClockReading): void {
    const expectedMs = shownMs === steadyMs ? this.#newestRowMs() : steadyMs;
    this.#parts.logger.log(
      'warn',
      'the clock has jumped or is behind the recorded revision times',
      {
        clock: new Date(shownMs).toJSON(),
        expected: new Date(expectedMs).toJSON(),
        hint: 'check the clocks of all members. Lookups of a revision by time refuse the times that are in doubt',
      },
    );
  }
}
