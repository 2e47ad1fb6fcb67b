/** Logs that the system refuses threads. Most of their owners go on without them, so nothing else would name the limit. */
import { systemClock, type Logger } from '@kv/base';
import { onRefusedThread } from '@kv/threads';
import { LogThrottle } from '../peers/log-throttle.js';

export function logRefusedThreads(logger: Logger): Disposable {
  const throttle = new LogThrottle(systemClock);
  return onRefusedThread((error) => {
    if (throttle.isDue(error.message))
      logger.log('warn', 'a thread could not be started, so its work is slower or waits', {
        error,
      });
  });
}
