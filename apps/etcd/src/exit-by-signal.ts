/** Terminates the process after the clean shutdown that a signal has asked for. */
import { system } from '@kv/base/system';

/**
 * Raises the signal again without a handler, so that the parent process sees it. The kernel ignores such a signal for PID 1, as in a
 * container, and Windows would report it as a failure with exit code 1. In both cases, the process exits with code 0 instead.
 */
export function exitBySignal(signal: NodeJS.Signals): void {
  if (process.pid === 1 || !system.hasSignals) process.exit(0);
  process.removeAllListeners(signal);
  process.kill(process.pid, signal);
}
