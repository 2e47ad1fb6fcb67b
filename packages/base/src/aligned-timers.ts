/**
 * Runs periodic timers at common points in time. An idle member has a dozen of them, and waking the process costs more than most of them do,
 * because its code has left the CPU's caches by then. Node's own intervals begin when they are started, and drift apart.
 */

interface Timer {
  cancel(): void;
}

/** A timer runs at multiples of the first of these that divides its period. They are the usual heartbeat intervals, and a multiple of both. */
const GRIDS_MS: readonly number[] = [500, 250, 100];

interface Entry {
  readonly periodMs: number;
  readonly gridMs: number;
  readonly callback: () => void;
  dueMs: number;
}

export interface AlignedTimersParts {
  readonly monotonicMs: () => number;
  readonly after: (delayMs: number, callback: () => void) => Timer;
}

export class AlignedTimers {
  readonly #parts: AlignedTimersParts;
  readonly #entries = new Set<Entry>();
  #wakeUp: { readonly atMs: number; readonly timer: Timer } | undefined;

  constructor(parts: AlignedTimersParts) {
    this.#parts = parts;
  }

  /**
   * Calls `callback` every `periodMs`. The first period, and the one after a stall, differ from that by at most half a step of the grid.
   * Returns undefined if the period fits no grid.
   */
  every(periodMs: number, callback: () => void): Timer | undefined {
    const gridMs = GRIDS_MS.find((stepMs) => periodMs > 0 && periodMs % stepMs === 0);
    if (gridMs === undefined) return undefined;
    const entry = { periodMs, gridMs, callback, dueMs: 0 };
    entry.dueMs = nextDueMs(entry, this.#parts.monotonicMs());
    this.#entries.add(entry);
    this.#wakeAt(entry.dueMs);
    return {
      cancel: () => {
        this.#entries.delete(entry);
        if (this.#entries.size > 0) return;
        this.#wakeUp?.timer.cancel();
        this.#wakeUp = undefined;
      },
    };
  }

  #wakeAt(atMs: number): void {
    if (atMs >= (this.#wakeUp?.atMs ?? Infinity)) return;
    const { after, monotonicMs } = this.#parts;
    this.#wakeUp?.timer.cancel();
    // Slow callbacks can outlast the next due time, and Node prints a warning for a negative delay.
    const delayMs = Math.max(0, Math.ceil(atMs - monotonicMs()));
    this.#wakeUp = { atMs, timer: after(delayMs, this.#run) };
  }

  readonly #run = (): void => {
    // Node's timers count whole milliseconds, so this one may have fired a little early. A second wake-up for that rest would be wasted.
    const nowMs = Math.max(this.#parts.monotonicMs(), this.#wakeUp?.atMs ?? 0);
    this.#wakeUp = undefined;
    try {
      for (const entry of this.#entries) {
        if (entry.dueMs > nowMs) continue;
        entry.dueMs = nextDueMs(entry, Math.max(nowMs, this.#parts.monotonicMs()));
        entry.callback();
      }
    } finally {
      let firstMs = Infinity;
      for (const { dueMs } of this.#entries) firstMs = Math.min(firstMs, dueMs);
      this.#wakeAt(firstMs);
    }
  };
}

function nextDueMs({ periodMs, gridMs }: Entry, nowMs: number): number {
  return Math.round((nowMs + periodMs) / gridMs) * gridMs;
}
