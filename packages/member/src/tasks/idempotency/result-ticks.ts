/**
 * On the leader, proposes the ticks that expire kept results. The first tick gives the results their epoch. Each later one advances their
 * clock by the monotonic time that has passed since this member saw the clock's present value, so a wrong wall clock or a change of leader
 * cannot expire a result early. While no results are kept there are no ticks, and an idle cluster writes nothing.
 */
import { PeriodicTask, TaskDeadline, type Clock, type Metrics, type Random } from '@kv/base';
import type { Term } from '@kv/raft';
import type { MemberConfig } from '../../ports/member-config.js';
import type { Proposer } from '../../replication/proposer.js';
import { encodeResultsTick, RESULTS_TICK_FIELD } from '../../requests/features/idempotency-keys.js';
import type { KeptResults } from '../../state/kept-results.js';

/** A leader with results checks often, because each tick evicts only a part of what is overdue. */
const BUSY_CHECK_MS = 100;
/** An idle member wakes at this interval anyway. A member that sees the clock late only lets the results live longer. */
const IDLE_CHECK_MS = 500;
const TICKS_PER_RETENTION = 10;
const OVERDUE_MS = 5 * 60_000;
/** The retention of a restored cluster whose leader has no `--idempotency-keys`. */
const RETENTION_MS_DEFAULT = 300_000;
const BYTES_MAX_DEFAULT: number = 16 * 1024 * 1024;
/** Results count towards the quota, and a compaction does not remove them, so they may take only this part of it. */
const QUOTA_PART: number = 1 / 8;
const HALF_EPOCH: number = 2 ** 24;

export interface ResultTicksParts {
  readonly results: KeptResults;
  readonly config: Pick<
    MemberConfig,
    'idempotencyRetentionMs' | 'idempotencyBytesMax' | 'quotaBackendBytes'
  >;
  readonly proposer: Pick<Proposer, 'draft' | 'propose'>;
  readonly clock: Clock;
  readonly metrics: Metrics;
  readonly random: Random;
  /** Returns the current term if this member is the leader, and undefined otherwise. */
  readonly leaderTerm: () => Term | undefined;
}

export class ResultTicks {
  readonly #parts: ResultTicksParts;
  readonly #task: PeriodicTask;
  readonly #deadline: TaskDeadline;
  #isProposing = false;
  #periodMs = 0;
  /** The epoch and the time of the results, and the monotonic time at which this member first saw them. */
  #seen = { epoch: 0, timeMs: 0, atMs: 0 };

  constructor(parts: ResultTicksParts) {
    this.#parts = parts;
    this.#task = new PeriodicTask(parts.clock);
    this.#deadline = new TaskDeadline('idempotency-expiry', parts, parts.leaderTerm);
  }

  start(): void {
    this.check();
  }

  close(): void {
    this.#task.close();
  }

  /** Proposes a tick if one is due. Call it when the feature may have been turned on; it then repeats itself until the feature is off. */
  check(): void {
    const { results, leaderTerm } = this.#parts;
    if (this.#task.isClosed || !results.isOn) {
      this.#task.stop();
      this.#deadline.clear();
      return;
    }
    const elapsedMs = this.#observe();
    const term = leaderTerm();
    const hasWork = term !== undefined && (results.size > 0 || results.since === undefined);
    this.#repeatEvery(hasWork ? BUSY_CHECK_MS : IDLE_CHECK_MS);
    if (term === undefined || this.#isProposing) return;
    const { retentionMs, bytesMax } = this.#limits();
    const isDue =
      results.since === undefined ||
      retentionMs !== results.retentionMs ||
      bytesMax !== results.bytesMax ||
      results.isOverdue ||
      elapsedMs >= retentionMs / TICKS_PER_RETENTION;
    if (!isDue) {
      this.#deadline.clear();
      return;
    }
    const timeMs = results.timeMs + elapsedMs;
    this.#propose(
      encodeResultsTick({ epoch: this.#newEpoch(), timeMs, retentionMs, bytesMax }),
      term,
    );
  }

  #repeatEvery(periodMs: number): void {
    if (this.#task.isScheduled && periodMs === this.#periodMs) return;
    this.#periodMs = periodMs;
    this.#task.every(periodMs, () => {
      this.check();
    });
  }

  /** Notes the clock of the results, and returns for how many milliseconds this member has seen it unchanged while results were kept. */
  #observe(): number {
    const { results, clock } = this.#parts;
    const epoch = results.since?.epoch ?? 0;
    const nowMs = clock.monotonicMs();
    if (epoch !== this.#seen.epoch || results.timeMs !== this.#seen.timeMs || results.size === 0) {
      this.#seen = { epoch, timeMs: results.timeMs, atMs: nowMs };
    }
    return Math.floor(nowMs - this.#seen.atMs);
  }

  /** A leader without the flag leaves the limits as they are. */
  #limits(): { readonly retentionMs: number; readonly bytesMax: number } {
    const { config, results } = this.#parts;
    const { idempotencyRetentionMs = 0, idempotencyBytesMax = BYTES_MAX_DEFAULT } = config;
    if (idempotencyRetentionMs === 0 && results.since !== undefined) return results;
    // The default quota, which 0 stands for, has room for the largest limit. A negative number means no quota.
    const roomBytes =
      config.quotaBackendBytes > 0 ? Math.ceil(config.quotaBackendBytes * QUOTA_PART) : Infinity;
    return {
      retentionMs: Math.ceil(idempotencyRetentionMs) || RETENTION_MS_DEFAULT,
      bytesMax: Math.min(idempotencyBytesMax, roomBytes),
    };
  }

  /**
   * Returns a number from 1 to 2^48 - 1. Every tick carries a new one, because the feature may be turned off and on before the tick is
   * applied. The wall clock is added for random sources that repeat their numbers after a restart, as seeded ones do.
   */
  #newEpoch(): number {
    const { random, clock } = this.#parts;
    const drawn = random(HALF_EPOCH) * HALF_EPOCH + random(HALF_EPOCH);
    return 1 + ((drawn + Math.abs(Math.floor(clock.wallMs()))) % (HALF_EPOCH ** 2 - 1));
  }

  #propose(tick: Uint8Array, term: Term): void {
    const { proposer } = this.#parts;
    this.#isProposing = true;
    this.#deadline.expectWithin(OVERDUE_MS);
    const ended = (): void => {
      this.#isProposing = false;
      this.#observe();
    };
    const waiter = {
      applied: (): void => {
        this.#deadline.clear();
        ended();
      },
      failed: (): void => {
        this.#deadline.failed();
        ended();
      },
    };
    proposer.propose(proposer.draft(RESULTS_TICK_FIELD, tick), waiter, term);
  }
}
