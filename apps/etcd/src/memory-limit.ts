/** Follows the memory limit of this process, and warns of one that is too low. */
import type { Logger } from '@kv/server';
import { MEMORY_BYTES_MIN, processMemoryLimit } from '@kv/server/daemon';

/** How long a limit that was read is used. A pod can be resized while it runs. */
const LIMIT_AGE_MS_MAX = 10_000;

/** Returns a function that gives the limit at a monotonic time, and calls `read` again when the last result is old. */
export function followMemoryLimit(
  read: () => number = processMemoryLimit,
): (nowMs: number) => number {
  let last = { bytes: 0, atMs: -Infinity };
  return (nowMs) => {
    if (nowMs - last.atMs >= LIMIT_AGE_MS_MAX) last = { bytes: read(), atMs: nowMs };
    return last.bytes;
  };
}

/**
 * Logs a warning at the start if the memory limit is so low that the member will refuse writes after very little data.
 */
export function warnOfLowMemory(limitBytes: number, logger: Logger): void {
  if (limitBytes >= MEMORY_BYTES_MIN) return;
  logger.log('warn', 'the memory limit is below the minimum of 256 MiB', {
    'limit-bytes': limitBytes,
    'minimum-bytes': MEMORY_BYTES_MIN,
    hint: 'the member will refuse writes after very little data; raise the memory limit of its container or systemd unit',
  });
}
