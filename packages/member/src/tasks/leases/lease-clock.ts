/**
 * The clock by which the leader expires leases. It stops while the leader can confirm no renewal, so that a holder does not lose its lease
 * for the leader's fault. It never runs faster than the monotonic clock, so no lease expires early. It never goes back, and runs whenever
 * renewals are confirmed, so an abandoned lease expires however often the stalls return.
 */

/** A renewal waits for a quorum and the applied index, and then for the WAL if its lease has a checkpoint. */
export type RenewalStage = 'confirmation' | 'checkpoint';

export interface LeaseClockParts {
  readonly monotonicMs: () => number;
  /** Returns how long the disk has kept the leader from applying committed entries, for which every renewal would wait. */
  readonly blockedMs: () => number;
  /** The owner reads the clock at least this often while the main thread runs. */
  readonly periodMs: number;
  /** Delays up to this length are normal, and count. */
  readonly graceMs: number;
}

export class LeaseClock {
  readonly #parts: LeaseClockParts;
  /** How many renewals wait at each stage, and the time at which the clock stops unless one of them has passed it. */
  readonly #stages = {
    confirmation: { waiting: 0, stopMs: Infinity },
    checkpoint: { waiting: 0, stopMs: Infinity },
  };
  #readMs: number;
  #stoppedMs = 0;

  constructor(parts: LeaseClockParts) {
    this.#parts = parts;
    this.#readMs = parts.monotonicMs();
  }

  nowMs(): number {
    const { monotonicMs, blockedMs, periodMs, graceMs } = this.#parts;
    const { confirmation, checkpoint } = this.#stages;
    const nowMs = monotonicMs();
    const stopMs = Math.min(
      this.#readMs + periodMs + graceMs,
      nowMs - blockedMs() + graceMs,
      confirmation.stopMs,
      checkpoint.stopMs,
    );
    this.#stoppedMs += Math.max(0, nowMs - Math.max(this.#readMs, stopMs));
    this.#readMs = nowMs;
    return nowMs - this.#stoppedMs;
  }

  /** Notes that a renewal begins to wait. The caller must call the result once, when that wait ends. */
  wait(name: RenewalStage): (hasPassed: boolean) => void {
    const { monotonicMs, graceMs } = this.#parts;
    const stage = this.#stages[name];
    if (stage.waiting++ === 0) stage.stopMs = monotonicMs() + graceMs;
    return (hasPassed) => {
      this.nowMs();
      if (--stage.waiting === 0) stage.stopMs = Infinity;
      else if (hasPassed) stage.stopMs = this.#readMs + graceMs;
    };
  }
}
