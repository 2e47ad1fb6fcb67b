/**
 * Decides when the leader uses a commit window although none is configured: while long work, such as a list or a compaction, leaves its main
 * thread almost no idle time. A write then waits for a step of that work at each of its stages, and handling writes one by one takes half of the
 * thread. Gathering them ends the long work sooner, and shortens the longest waits of the writes too.
 *
 * That holds only for writes that arrive at their own pace. Clients that wait for each response would get one write per window, so
 * gathering is suspended when the windows show such clients.
 */
import type { Clock } from '@kv/base';

const BUSY_WINDOW_MS = 8;

/** The thread is busy with long work if it ran this many steps in a sample, and was idle for at most this share of it. */
const SAMPLE_MS = 20;
const STEPS_MIN = 4;
const IDLE_SHARE_MAX = 0.25;
/** The window stays in use for this long after such a sample, which covers the pause between two pages of a list. */
const LASTS_MS = 50;

/** If no write arrived in the second half of this many windows in a row, gathering is suspended for this long. */
const FRUITLESS_WINDOWS_MAX = 5;
const SUSPENDED_MS = 1000;

export class BusyWindow {
  readonly #clock: Pick<Clock, 'monotonicMs' | 'idleMs'>;
  #sample = { startedMs: -Infinity, idleMs: 0, steps: 0 };
  #busyUntilMs: number | undefined;
  #fruitlessWindows = 0;
  #suspendedUntilMs = -Infinity;

  constructor(clock: Pick<Clock, 'monotonicMs' | 'idleMs'>) {
    this.#clock = clock;
  }

  /** The length of the window now, or 0. Without recent long work, this does not read the clock. */
  get lengthMs(): number {
    if (this.#busyUntilMs === undefined) return 0;
    if (this.#clock.monotonicMs() < this.#busyUntilMs) return BUSY_WINDOW_MS;
    this.#busyUntilMs = undefined;
    return 0;
  }

  /** Call this after each step of long work. */
  countStep(): void {
    const sample = this.#sample;
    const nowMs = this.#clock.monotonicMs();
    const passedMs = nowMs - sample.startedMs;
    sample.steps++;
    if (passedMs < SAMPLE_MS) return;
    const idleMs = this.#clock.idleMs();
    this.#sample = { startedMs: nowMs, idleMs, steps: 0 };
    const isBusy =
      sample.steps >= (STEPS_MIN * passedMs) / SAMPLE_MS &&
      idleMs - sample.idleMs <= IDLE_SHARE_MAX * passedMs;
    if (isBusy && nowMs >= this.#suspendedUntilMs) this.#busyUntilMs = nowMs + LASTS_MS;
  }

  /** Call this when a window that held writes has passed. `silentMs` is the time since the last of them arrived. */
  windowPassed(silentMs: number): void {
    this.#fruitlessWindows = silentMs > BUSY_WINDOW_MS / 2 ? this.#fruitlessWindows + 1 : 0;
    if (this.#fruitlessWindows < FRUITLESS_WINDOWS_MAX) return;
    this.#fruitlessWindows = 0;
    this.#busyUntilMs = undefined;
    this.#suspendedUntilMs = this.#clock.monotonicMs() + SUSPENDED_MS;
  }
}
