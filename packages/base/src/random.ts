/**
 * The source of random numbers, for election timeouts and timer jitter. The simulator replaces it with a seeded one, so
 * it must never be used for secrets.
 */
import { randomInt } from 'node:crypto';

/** Returns a uniformly distributed integer from 0 to `bound` - 1. */
export type Random = (bound: number) => number;

export const systemRandom: Random = (bound) => (bound <= 1 ? 0 : randomInt(bound));
