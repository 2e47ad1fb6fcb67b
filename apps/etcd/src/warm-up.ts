/** What the daemon runs before it is ready, so that its first clients meet compiled code. DESIGN.md has the gain and the price. */
import { warmUpMember } from '@kv/server';
import type { Logger } from '@kv/server';

/** Enough for V8's first optimizing compiler; twice as many changed nothing. */
const CALLS = 2000;
/** A slow machine needs most of it, and there a warm-up that is cut short is of little use. */
const DURATION_MS_MAX = 1000;

/** Never rejects: a member that is not warm is slower at first, and no less right. */
export async function warmUp(logger: Logger): Promise<void> {
  try {
    const calls = await warmUpMember({ calls: CALLS, durationMsMax: DURATION_MS_MAX });
    logger.log('debug', 'warmed up', { calls });
  } catch (error) {
    logger.log('warn', 'failed to warm up', {
      error: error instanceof Error ? error : String(error),
    });
  }
}
