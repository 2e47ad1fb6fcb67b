/** Tells the operator why a member does not stop. A write to a stalled disk cannot be cancelled. */
import type { Clock, Logger, Timer } from '@kv/base';
import type { DiskWaits } from '../../replication/loop-parts.js';

const SLOW_CLOSE_MS = 3000;

/** The caller cancels the timer when the member has closed. */
export function explainSlowClose(
  { clock, logger }: { readonly clock: Clock; readonly logger: Logger },
  disk: DiskWaits,
): Timer {
  return clock.after(SLOW_CLOSE_MS, () => {
    logger.log('warn', 'the member is still closing', {
      'waits-for': disk.logSyncAgeMs > 0 ? 'a WAL sync' : 'its last writes and background work',
      hint: 'if its disk has stalled, it stops when the disk responds. Killing it loses no acknowledged write',
    });
  });
}
