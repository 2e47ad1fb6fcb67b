/** The released entry point `@kv/member/ports`. These names have moved to `@kv/base`, from which new code imports them. */
export { errorOf, systemClock, systemRandom } from '@kv/base';
export type { Clock, Counter, Gauge, Logger, Metrics, Random, Timer } from '@kv/base';
