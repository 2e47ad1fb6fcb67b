/** Draws how long the work of a simulated member takes. */
import type { Pace } from '@kv/member/testing';
import type { Chance } from './chance.js';

/** Work takes no time, so everything that is due at one instant happens at that instant. */
export const INSTANT: Pace = { eventMs: 0, readingMs: 0 };
/** A member with a fast core of its own. It is idle nearly all the time. */
export const QUIET: Pace = { eventMs: 0.02, readingMs: 0.002 };
/** A member on a slow or shared core. A few clients keep it busy, so input waits and is handled in batches. */
export const BUSY: Pace = { eventMs: 0.4, readingMs: 0.1 };

const PACES: readonly Pace[] = [
  INSTANT,
  QUIET,
  QUIET,
  { eventMs: 0.1, readingMs: 0.02 },
  { eventMs: 0.05, readingMs: 0.2 },
  BUSY,
];

export const drawPace = (chance: Chance): Pace => chance.pick(PACES);
