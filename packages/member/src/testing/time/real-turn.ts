/** Waits for one iteration of Node's real event loop, so that pending promise callbacks have run. */
import { setImmediate } from 'node:timers';

/** Uses the imported `setImmediate`, because fake-timer libraries replace the global one. */
export function realTurn(): Promise<void> {
  return new Promise((resolve) => {
    setImmediate(resolve);
  });
}
