/**
 * Lets a command clean up before SIGINT, SIGTERM or SIGHUP terminates the process. The signal handlers are
 * installed only while a listener is registered.
 */
import { setImmediate as nextTurn } from 'node:timers/promises';

/** Under `nohup`, which the programs' launchers report in this variable, SIGHUP must not interrupt anything. */
const SIGNALS: readonly NodeJS.Signals[] =
  process.env['KV_NOHUP'] === '1' ? ['SIGINT', 'SIGTERM'] : ['SIGINT', 'SIGTERM', 'SIGHUP'];

/**
 * Cleans up after a signal. A listener returns `later` if its work must not be interrupted, and must then raise the
 * signal itself when it is done.
 */
export type SignalListener = (signal: NodeJS.Signals) => 'later' | undefined;

const listeners = new Set<SignalListener>();

function uninstall(): void {
  for (const signal of SIGNALS) process.off(signal, onSignal);
}

function onSignal(signal: NodeJS.Signals): void {
  const answers = [...listeners].reverse().map((listener) => listener(signal));
  if (answers.includes('later')) return;
  listeners.clear();
  uninstall();
  raise(signal);
}

/**
 * Sends the signal to this process again, so that it terminates as it normally would. If the program has a handler of
 * its own, that handler has already seen the signal, and nothing is sent.
 */
export function raise(signal: NodeJS.Signals): void {
  if (process.listenerCount(signal) === 0) process.kill(process.pid, signal);
}

/**
 * Waits until the handlers of pending signals have run. Node delivers signals in the poll phase of the event loop, and
 * waiting for two immediates guarantees one such phase in between.
 */
export async function deliverSignals(): Promise<void> {
  await nextTurn();
  await nextTurn();
}

/** Calls `listener`, which must not throw, if SIGINT, SIGTERM or SIGHUP arrives during `work`. */
export async function withSignalListener<T>(
  listener: SignalListener,
  work: () => Promise<T>,
): Promise<T> {
  if (listeners.size === 0) for (const signal of SIGNALS) process.on(signal, onSignal);
  listeners.add(listener);
  try {
    return await work();
  } finally {
    // Deliver pending signals first, because Node drops a queued signal when its handler is removed.
    await deliverSignals();
    listeners.delete(listener);
    if (listeners.size === 0) uninstall();
  }
}
