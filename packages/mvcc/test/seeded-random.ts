/** A seeded random number generator for tests. */
import type { RandomBelow } from '../src/testing/damage.js';

/** Returns a generator that gives the same numbers for the same seed. */
export function seededRandom(seed: number): RandomBelow {
  let state = seed;
  return (bound) => {
    state = (state + 0x9e3779b9) | 0;
    let mixed = Math.imul(state ^ (state >>> 16), 0x85ebca6b);
    mixed = Math.imul(mixed ^ (mixed >>> 13), 0xc2b2ae35);
    return ((mixed ^ (mixed >>> 16)) >>> 0) % bound;
  };
}
