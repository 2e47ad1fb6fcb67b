/**
 * The accounting of a container's CPU limit, as Linux's CFS bandwidth control does it. A process gets a quota of CPU time in each period,
 * and is throttled once it has used it. Time that it has used beyond the quota is taken from the next periods. Unused time is not saved.
 */
export class CpuQuota {
  readonly #quotaMs: number;
  readonly #periodMs: number;
  #leftMs: number;
  #nextPeriodMs: number;

  constructor(quotaMs: number, periodMs: number, startMs: number) {
    this.#quotaMs = quotaMs;
    this.#periodMs = periodMs;
    this.#leftMs = quotaMs;
    this.#nextPeriodMs = startMs + periodMs;
  }

  /** Charges the CPU time that was used since the last call, and returns whether the process may run now. */
  charge(usedMs: number, nowMs: number): boolean {
    this.#leftMs -= usedMs;
    for (; this.#nextPeriodMs <= nowMs; this.#nextPeriodMs += this.#periodMs) {
      this.#leftMs = Math.min(this.#quotaMs, this.#leftMs + this.#quotaMs);
    }
    return this.#leftMs > 0;
  }
}
