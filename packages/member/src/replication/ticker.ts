/**
 * Calls the member's tick once per heartbeat interval, except on an idle follower: one that has little to do and receives its leader's
 * messages. Its ticks would only advance an election timer that the next heartbeat resets, and each would wake the process.
 *
 * An idle follower ticks twice a second. If its leader's messages stop, it makes up for the ticks that it has skipped since the last
 * one. That happens before the shortest election timeout has passed, so elections begin neither earlier nor later.
 * A listener that must notice the silence sooner names a deadline, at which all ticks resume.
 */
import type { Clock, Timer } from '@kv/base';

/** Most other periodic tasks wake the process at multiples of this anyway. */
const IDLE_PERIOD_MS_MAX = 500;
/** A leader counts as silent after this many intervals. It may leave out one heartbeat (`spare-heartbeats.ts`). */
const SILENT_INTERVALS = 2.5;
/** An idle follower's period is at most half of the election timeout. With this many ticks, the silence that it tolerates fits into the other half. */
const ELECTION_TICKS_MIN = 10;

export interface TickerParts {
  readonly clock: Pick<Clock, 'monotonicMs' | 'after' | 'every' | 'soon'>;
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
  /** The monotonic time from which the listener needs all ticks, or Infinity. If it moves closer, call `watchDeadline`. */
  readonly deadlineMs: () => number;
}

export class Ticker {
  readonly #parts: TickerParts;
  readonly #idlePeriodMs: number;
  #listener: TickListener | undefined;
  /** It runs at each interval, and is undefined while the follower is idle. */
  #timer: Timer | undefined;
  #idleTimer: Timer | undefined;
  #deadline: { readonly atMs: number; readonly timer: Timer } | undefined;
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
    this.#clearDeadline();
    // The clock may lengthen a timer's first period.
    this.#expectedMs = clock.monotonicMs() + 1.5 * intervalMs;
    this.#timer = clock.every(intervalMs, () => {
      this.#tick(intervalMs);
    });
  }

  /** Makes sure that an idle follower wakes by the listener's deadline. A timer that is too early stays, because most messages move the deadline. */
  watchDeadline(): void {
    if (this.#timer !== undefined || this.#listener === undefined) return;
    const atMs = this.#listener.deadlineMs();
    if (atMs >= (this.#deadline?.atMs ?? Infinity)) return;
    const { clock } = this.#parts;
    this.#clearDeadline();
    const timer = clock.after(Math.max(0, Math.ceil(atMs - clock.monotonicMs())), () => {
      this.#deadline = undefined;
      if ((this.#listener?.deadlineMs() ?? Infinity) > atMs) this.watchDeadline();
      else this.#tickIdle(atMs, 'deadline');
    });
    this.#deadline = { atMs, timer };
  }

  close(): void {
    this.#listener = undefined;
    this.#clearDeadline();
    this.#timer?.cancel();
    this.#idleTimer?.cancel();
  }

  #clearDeadline(): void {
    this.#deadline?.timer.cancel();
    this.#deadline = undefined;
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
      this.watchDeadline();
      return;
    }
    this.#tickIdle(this.#expectedMs, isIdle ? 'idle' : 'active');
  }

  /** Gives an idle follower the tick that was due at `dueMs`, and resumes all ticks unless it stays idle. */
  #tickIdle(dueMs: number, occasion: 'idle' | 'active' | 'deadline'): void {
    const { clock, intervalMs } = this.#parts;
    const nowMs = clock.monotonicMs();
    this.#expectedMs = Math.min(dueMs, this.#expectedMs, this.#deadline?.atMs ?? Infinity);
    // A member that was stalled itself counts that time as a single tick, as it does when it is not idle.
    const wasStalled = nowMs - this.#expectedMs > intervalMs;
    this.#tick(this.#idlePeriodMs);
    if (occasion === 'idle' && this.#isIdle()) return;
    this.wake();
    // A deadline falls between two ticks, so the skipped ones are rounded, and not rounded up.
    if (!wasStalled) this.#makeUp(occasion === 'deadline' ? nowMs - intervalMs / 2 : nowMs);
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
