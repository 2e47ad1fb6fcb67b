/** Limits how often something is done. The pause doubles while it is done again and again, and up to 20% of it is left out as jitter. */
export class Throttle {
  readonly #firstMs: number;
  readonly #lastMs: number;
  #pauseMs = 0;
  #nextAtMs = -Infinity;

  /** The pause grows from `firstMs` to `lastMs`. */
  constructor(firstMs: number, lastMs: number) {
    this.#firstMs = firstMs;
    this.#lastMs = lastMs;
  }

  /** Returns whether it may be done now, and if so begins the next pause. */
  admits(nowMs: number, random: () => number): boolean {
    if (nowMs < this.#nextAtMs) return false;
    if (nowMs > this.#nextAtMs + 2 * this.#lastMs) this.#pauseMs = 0;
    this.#pauseMs = Math.min(this.#lastMs, Math.max(this.#firstMs, 2 * this.#pauseMs));
    this.#nextAtMs = nowMs + this.#pauseMs * (0.8 + 0.2 * random());
    return true;
  }

  reset(): void {
    this.#nextAtMs = -Infinity;
  }
}
