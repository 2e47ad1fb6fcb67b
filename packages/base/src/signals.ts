/**
 * The signals that stop a program on each system, and a way for a command to clean up before one terminates the process. The signal
 * handlers are installed only while a listener is registered.
 */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { exitCodeOf, hasHandler } from './process-one.js';
import { system } from './system.js';

/** The signals on which a server shuts down cleanly. On Windows, Ctrl+C is SIGINT, Ctrl+Break is SIGBREAK, and a closed console is SIGHUP. */
export const STOP_SIGNALS: readonly NodeJS.Signals[] = system.hasSignals
  ? ['SIGINT', 'SIGTERM']
  : ['SIGINT', 'SIGTERM', 'SIGBREAK', 'SIGHUP'];

/** Under `nohup`, which the programs' launchers report in this variable, SIGHUP must not interrupt anything. */
const SIGNALS: ReadonlySet<NodeJS.Signals> = new Set<NodeJS.Signals>(
  process.env['KV_NOHUP'] === '1' ? STOP_SIGNALS : [...STOP_SIGNALS, 'SIGHUP'],
);

/** Keeps SIGUSR1 from opening the debugger of a Node process. */
export const FLAG_AGAINST_DEBUGGER = '--disable-sigusr1';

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
  if (hasHandler(signal)) return;
  // The kernel would discard the signal, and the command would go on without what it has just cleaned up.
  if (process.pid === 1) process.exit(exitCodeOf(signal));
  // On Windows, libuv refuses to send SIGHUP and SIGBREAK. The other signals all terminate the process with exit code 1.
  process.kill(process.pid, system.hasSignals ? signal : 'SIGKILL');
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
