/**
 * With `--commit-window`, the leader begins a batch of writes at most once per window, so that they share their syncs, messages and wake-ups.
 * It does the same while it is busy with long work (`busy-window.ts`). That covers the writes of its own clients and those that followers have
 * forwarded. Holding them is safe, because it looks like a slow network.
 *
 * Only independent clients gain from it. A lone client sends its next write when the last one has committed, so the window opens only when a
 * write arrives before that, and closes after a batch of one.
 */
import type { Clock, Timer } from '@kv/base';
import type { Message } from '@kv/raft';
import type { BusyWindow } from './busy-window.js';

type Forwarded = Extract<Message, { readonly type: 'MsgProp' }>;

/** The writes that wait for the next batch. */
export interface Waiting {
  readonly count: number;
  readonly bytes: number;
}

/** A batch of this size gains little from growing, and waiting would limit the throughput. */
const FULL: Waiting = { count: 32, bytes: 256 * 1024 };

const NONE_WAITING = { count: 0, sinceMs: 0 };

export interface CommitWindowParts {
  /** The configured length of the window. Without it, or with 0, `busyWindow` decides. */
  readonly commitWindowMs?: number;
  readonly busyWindow?: Pick<BusyWindow, 'lengthMs' | 'windowPassed'>;
  readonly clock: Pick<Clock, 'monotonicMs' | 'after'>;
}

export class CommitWindow {
  readonly #configuredMs: number;
  readonly #busy: Pick<BusyWindow, 'lengthMs' | 'windowPassed'> | undefined;
  readonly #clock: Pick<Clock, 'monotonicMs' | 'after'>;
  readonly #wake: () => void;
  #forwarded: Forwarded[] = [];
  #held = { count: 0, bytes: 0 };
  #hasSeveralClients = false;
  #releasedMs = -Infinity;
  /** The number of writes that wait, and the time at which it last grew. */
  #waiting = NONE_WAITING;
  #timer: Timer | undefined;

  /** `wake` is called when the window has passed. */
  constructor({ commitWindowMs = 0, busyWindow, clock }: CommitWindowParts, wake: () => void) {
    this.#configuredMs = commitWindowMs;
    this.#busy = busyWindow;
    this.#clock = clock;
    this.#wake = wake;
  }

  /** Whether writes must pass through `add` and `release`. Otherwise none is held, and the caller can skip both. */
  get isInUse(): boolean {
    return this.#forwarded.length > 0 || this.isHolding || this.#lengthMs > 0;
  }

  get #lengthMs(): number {
    return this.#configuredMs > 0 ? this.#configuredMs : (this.#busy?.lengthMs ?? 0);
  }

  /** Whether writes are waiting for the end of the window. */
  get isHolding(): boolean {
    return this.#timer !== undefined;
  }

  /** Keeps a forwarded write until `release` returns it. The caller must call that in the same iteration. */
  add(message: Forwarded): void {
    this.#forwarded.push(message);
    this.#held.count += message.entries.length;
    for (const { data } of message.entries) this.#held.bytes += data.length;
  }

  /**
   * Returns the forwarded writes if a batch may begin now, together with the member's `own`. Returns undefined if all of them must wait.
   * `isCommitting` says that earlier entries are not committed yet.
   */
  release(own: Waiting, isLeader: boolean, isCommitting: boolean): readonly Message[] | undefined {
    const count = own.count + this.#held.count;
    const nowMs = this.#clock.monotonicMs();
    if (count > 1 || (count > 0 && isCommitting)) this.#hasSeveralClients = true;
    const isFull = count >= FULL.count || own.bytes + this.#held.bytes >= FULL.bytes;
    const restMs = this.#releasedMs + this.#lengthMs - nowMs;
    if (count > 0 && isLeader && this.#hasSeveralClients && !isFull && restMs > 0) {
      if (count > this.#waiting.count) this.#waiting = { count, sinceMs: nowMs };
      this.#timer ??= this.#clock.after(Math.ceil(restMs), () => {
        this.#timer = undefined;
        this.#releasedMs = -Infinity;
        this.#wake();
      });
      return undefined;
    }
    this.close();
    if (count > 0) {
      const { count: before, sinceMs } = this.#waiting;
      if (before > 0) this.#busy?.windowPassed(count > before ? 0 : nowMs - sinceMs);
      this.#waiting = NONE_WAITING;
      this.#releasedMs = nowMs;
      this.#hasSeveralClients = count > 1;
    }
    const forwarded = this.#forwarded;
    this.#forwarded = [];
    this.#held = { count: 0, bytes: 0 };
    return forwarded;
  }

  /** Cancels the timer. */
  close(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }
}
