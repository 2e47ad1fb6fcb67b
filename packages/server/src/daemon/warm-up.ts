/**
 * Runs synthetic requests before the daemon is ready, so that V8 has compiled the request path when the first clients
 * arrive. docs/benchmarks.md has the gain and the cost.
 */
import type { Logger } from '@kv/base';
import { warmUpMember } from '../warm-up.js';

/** This many requests trigger V8's first optimizing compiler. Twice as many brought no further gain. */
const CALLS = 2000;
/** The time limit of the warm-up. A slow machine needs most of it, and a warm-up that is cut short gains little. */
const DURATION_MS_MAX = 1000;

/**
 * Ends early when `isInTheWay` returns true. Never rejects, because without the warm-up the member is only slower at
 * first.
 */
export async function warmUp(logger: Logger, isInTheWay: () => boolean): Promise<void> {
  try {
    const calls = await warmUpMember({ calls: CALLS, durationMsMax: DURATION_MS_MAX, isInTheWay });
    logger.log('debug', 'warmed up', { calls });
  } catch (error) {
    logger.log('warn', 'failed to warm up', {
      error: error instanceof Error ? error : String(error),
    });
  }
}
