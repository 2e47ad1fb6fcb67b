/**
 * Calls the member's tick once per heartbeat interval, except on an idle follower: one that has little to do and receives its leader's
 * messages. Its ticks would only advance an election timer that the next heartbeat resets, and each would wake the process.
 *
 * An idle follower ticks twice a second. If its leader's messages stop, it makes up for the ticks that it has skipped since the last
 * one. That happens before the shortest election timeout has passed, so elections begin neither earlier nor later.
 */
import type { Clock, Timer } from '@kv/base';

/** Most other periodic tasks wake the process at multiples of this anyway. */
const IDLE_PERIOD_MS_MAX = 500;
/** A leader counts as silent after this many intervals. It may leave out one heartbeat (`spare-heartbeats.ts`). */
const SILENT_INTERVALS = 2.5;
/** An idle follower's period is at most half of the election timeout. With this many ticks, the silence that it tolerates fits into the other half. */
const ELECTION_TICKS_MIN = 10;

export interface TickerParts {
  readonly clock: Pick<Clock, 'monotonicMs' | 'every' | 'soon'>;
  readonly intervalMs: number;
  readonly electionTicks: number;
  /** Whether the member follows a leader, and its Raft loop has little to do. */
  readonly isQuietFollower: () => boolean;
  /** Advances the election timeout alone. */
  readonly makeUp: (ticks: number) => void;
}

export interface TickListener {
  /** `lateMs` is the delay of the timer. */
  readonly tick: (lateMs: number) => void;
  /** Whether the listener can do with fewer ticks. */
  readonly isQuiet: () => boolean;
}

export class Ticker {
  readonly #parts: TickerParts;
  readonly #idlePeriodMs: number;
  #listener: TickListener | undefined;
  /** It runs at each interval, and is undefined while the follower is idle. */
  #timer: Timer | undefined;
  #idleTimer: Timer | undefined;
  #expectedMs = 0;
  #receivedMs = -Infinity;
  #ticksSinceMessage = 0;

  constructor(parts: TickerParts) {
    const { intervalMs, electionTicks } = parts;
    this.#parts = parts;
    const ticks = Math.floor(Math.min(IDLE_PERIOD_MS_MAX / intervalMs, electionTicks / 2));
    this.#idlePeriodMs = electionTicks < ELECTION_TICKS_MIN || ticks < 2 ? 0 : ticks * intervalMs;
  }

  start(listener: TickListener): void {
    this.#listener = listener;
    this.wake();
    if (this.#idlePeriodMs === 0) return;
    this.#idleTimer = this.#parts.clock.every(this.#idlePeriodMs, () => {
      this.#reconsider();
    });
  }

  /** Call this for each heartbeat or append of the current leader. */
  receivedFromLeader(): void {
    this.#receivedMs = this.#parts.clock.monotonicMs();
    this.#ticksSinceMessage = 0;
    if (this.#timer === undefined && !this.#isIdle()) this.wake();
  }

  /** Resumes a tick in each interval. Call this when the leader or the member's role changes. */
  wake(): void {
    if (this.#timer !== undefined || this.#listener === undefined) return;
    const { clock, intervalMs } = this.#parts;
    // The clock may lengthen a timer's first period.
    this.#expectedMs = clock.monotonicMs() + 1.5 * intervalMs;
    this.#timer = clock.every(intervalMs, () => {
      this.#tick(intervalMs);
    });
  }

  close(): void {
    this.#listener = undefined;
    this.#timer?.cancel();
    this.#idleTimer?.cancel();
  }

  #isIdle(): boolean {
    return this.#parts.isQuietFollower() && this.#listener?.isQuiet() === true;
  }

  #reconsider(): void {
    const { clock, intervalMs } = this.#parts;
    const nowMs = clock.monotonicMs();
    const isIdle = nowMs - this.#receivedMs <= SILENT_INTERVALS * intervalMs && this.#isIdle();
    if (this.#timer !== undefined) {
      if (!isIdle) return;
      this.#timer.cancel();
      this.#timer = undefined;
      this.#expectedMs = nowMs + this.#idlePeriodMs;
      return;
    }
    // A member that was stalled itself counts that time as a single tick, as it does when it is not idle.
    const wasStalled = nowMs - this.#expectedMs > intervalMs;
    this.#tick(this.#idlePeriodMs);
    if (isIdle) return;
    this.wake();
    if (!wasStalled) this.#makeUp(nowMs);
  }

  /** Messages that are waiting in the sockets are read first. If the leader's is among them, nothing is owed. */
  #makeUp(untilMs: number): void {
    const { clock, intervalMs, makeUp } = this.#parts;
    const silentMsMax = this.#idlePeriodMs + SILENT_INTERVALS * intervalMs;
    clock.soon(() => {
      const silentMs = Math.min(untilMs - this.#receivedMs, silentMsMax);
      const owed = Math.ceil(silentMs / intervalMs) - this.#ticksSinceMessage;
      if (owed > 0 && this.#listener !== undefined) makeUp(owed);
    });
  }

  #tick(periodMs: number): void {
    const nowMs = this.#parts.clock.monotonicMs();
    const lateMs = Math.max(0, nowMs - this.#expectedMs);
    this.#expectedMs = nowMs + periodMs;
    this.#ticksSinceMessage++;
    this.#listener?.tick(lateMs);
  }
}
