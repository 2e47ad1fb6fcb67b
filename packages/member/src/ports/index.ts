/**
 * A lightweight entry point for programs that do not run a member. It exports the clock, the random source and a few
 * types without loading the rest of the package.
 */
export { errorOf } from './errors.js';
export { systemClock } from './clock.js';
export type { Clock, Timer } from './clock.js';
export { systemRandom } from './random.js';
export type { Random } from './random.js';
export type { Logger } from './logger.js';
export type { Counter, Gauge, Metrics } from './metrics.js';
