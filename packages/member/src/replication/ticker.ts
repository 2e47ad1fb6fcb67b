/**
 * Calls the member's tick once per heartbeat interval, except on a follower that rests: one that has little to do and hears its leader. Its
 * ticks would only count a time that the next heartbeat sets back, and each would wake the process.
 *
 * A resting follower ticks twice a second. If its leader has fallen silent, it makes up for the ticks that it has left out since the last
 * message. That happens before the shortest election timeout has passed, so elections begin neither earlier nor later.
 */
import type { Clock, Timer } from '@kv/base';

/** Most other periodic tasks wake the process at multiples of this anyway. */
const REST_MS_MAX = 500;
/** A leader counts as silent after this many intervals. It may leave out one heartbeat (`spare-heartbeats.ts`). */
const SILENT_INTERVALS = 2.5;
/** A rest lasts at most half of the election timeout. With this many ticks, the silence before it fits into the other half. */
const ELECTION_TICKS_MIN = 10;

export interface TickerParts {
  readonly clock: Pick<Clock, 'monotonicMs' | 'every' | 'soon'>;
  readonly intervalMs: number;
  readonly electionTicks: number;
  /** Whether the member follows a leader, and its Raft loop has little to do. */
  readonly isCalmFollower: () => boolean;
  /** Advances the election timeout alone. */
  readonly makeUp: (ticks: number) => void;
}

export interface TickListener {
  /** `lateMs` is the delay of the timer. */
  readonly tick: (lateMs: number) => void;
  /** Whether the listener can do with fewer ticks. */
  readonly mayRest: () => boolean;
}

export class Ticker {
  readonly #parts: TickerParts;
  readonly #restMs: number;
  #listener: TickListener | undefined;
  /** It runs at each interval, and is undefined during a rest. */
  #timer: Timer | undefined;
  #restTimer: Timer | undefined;
  #expectedMs = 0;
  #heardMs = -Infinity;
  #ticksSinceHeard = 0;

  constructor(parts: TickerParts) {
    const { intervalMs, electionTicks } = parts;
    this.#parts = parts;
    const ticks = Math.floor(Math.min(REST_MS_MAX / intervalMs, electionTicks / 2));
    this.#restMs = electionTicks < ELECTION_TICKS_MIN || ticks < 2 ? 0 : ticks * intervalMs;
  }

  start(listener: TickListener): void {
    this.#listener = listener;
    this.wake();
    if (this.#restMs === 0) return;
    this.#restTimer = this.#parts.clock.every(this.#restMs, () => {
      this.#reconsider();
    });
  }

  /** Call this for each heartbeat or append of the current leader. */
  heard(): void {
    this.#heardMs = this.#parts.clock.monotonicMs();
    this.#ticksSinceHeard = 0;
    if (this.#timer === undefined && !this.#mayRest()) this.wake();
  }

  /** Ends a rest. Call this when the leader or the member's role changes. */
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
    this.#restTimer?.cancel();
  }

  #mayRest(): boolean {
    return this.#parts.isCalmFollower() && this.#listener?.mayRest() === true;
  }

  #reconsider(): void {
    const { clock, intervalMs } = this.#parts;
    const nowMs = clock.monotonicMs();
    const rests = nowMs - this.#heardMs <= SILENT_INTERVALS * intervalMs && this.#mayRest();
    if (this.#timer !== undefined) {
      if (!rests) return;
      this.#timer.cancel();
      this.#timer = undefined;
      this.#expectedMs = nowMs + this.#restMs;
      return;
    }
    // A member that was stalled itself counts that time as a single tick, as it does outside a rest.
    const wasStalled = nowMs - this.#expectedMs > intervalMs;
    this.#tick(this.#restMs);
    if (rests) return;
    this.wake();
    if (!wasStalled) this.#makeUp(nowMs);
  }

  /** Messages that are waiting in the sockets are read first. If the leader's is among them, nothing is owed. */
  #makeUp(untilMs: number): void {
    const { clock, intervalMs, makeUp } = this.#parts;
    const silentMsMax = this.#restMs + SILENT_INTERVALS * intervalMs;
    clock.soon(() => {
      const silentMs = Math.min(untilMs - this.#heardMs, silentMsMax);
      const owed = Math.ceil(silentMs / intervalMs) - this.#ticksSinceHeard;
      if (owed > 0 && this.#listener !== undefined) makeUp(owed);
    });
  }

  #tick(periodMs: number): void {
    const nowMs = this.#parts.clock.monotonicMs();
    const lateMs = Math.max(0, nowMs - this.#expectedMs);
    this.#expectedMs = nowMs + periodMs;
    this.#ticksSinceHeard++;
    this.#listener?.tick(lateMs);
  }
}
