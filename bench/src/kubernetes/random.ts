/** Seeded pseudo-random numbers (Marsaglia's xorshift128), so that both sides get the same workload. */
export class Random {
  readonly #state = Int32Array.of(0, 362_436_069, 521_288_629, 88_675_123);

  constructor(seed: number) {
    this.#state[0] = seed;
    // The first numbers of two neighboring seeds are similar.
    for (let i = 0; i < 32; i += 1) this.word();
  }

  /** Returns 32 bits as a signed integer. The period is 2^128 - 1. */
  word(): number {
    const state = this.#state;
    const first = state[0] ?? 0;
    const last = state[3] ?? 0;
    const mixed = first ^ (first << 11);
    const word = last ^ (last >>> 19) ^ mixed ^ (mixed >>> 8);
    state[0] = state[1] ?? 0;
    state[1] = state[2] ?? 0;
    state[2] = last;
    state[3] = word;
    return word;
  }

  /** Returns a whole number from 0 to `bound` - 1. */
  below(bound: number): number {
    return Math.floor(((this.word() >>> 0) / 2 ** 32) * bound);
  }

  /** Returns one of the choices, of which there must be at least one. */
  pick<T>(choices: readonly T[]): T {
    const choice = choices[this.below(choices.length)];
    if (choice === undefined) throw new Error('there is nothing to choose from');
    return choice;
  }
}
