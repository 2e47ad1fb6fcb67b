/**
 * Makes SIGINT and SIGTERM terminate process 1 of a PID namespace, as in a container. The kernel discards a signal for which that process has
 * no handler, so this module supplies the default action. A program's own handlers work as in any other process.
 */

/** The numbers are the same on every Unix. */
const NUMBERS = { SIGINT: 2, SIGTERM: 15 } as const;
const SIGNALS = ['SIGINT', 'SIGTERM'] as const;

/** Marks the listeners of this module. The symbol is global because the daemon's bundle has its own copy of the module. */
const DEFAULT_ACTION = Symbol.for('kv.defaultSignalAction');

/** More than a `struct sigaction` takes in any C library. */
const SIGACTION_BYTES = 256;

/** Makes a signal terminate the process without the event loop, and returns a function that undoes that. */
type ExitAtOnce = (signalNumber: number) => () => void;

let exitAtOnce: ExitAtOnce | undefined;

/** Whether the program handles the signal itself. */
export function hasHandler(signal: NodeJS.Signals): boolean {
  return process.listeners(signal).some((listener) => !(DEFAULT_ACTION in listener));
}

/** Returns the exit code that a shell reports for a process that the signal has terminated. */
export function exitCodeOf(signal: NodeJS.Signals): number {
  return 128 + process.getBuiltinModule('node:os').constants.signals[signal];
}

/** From now on, a signal without a handler makes the process exit, by default with `exitCodeOf`. */
export async function supplyDefaultActions(exitCode?: number): Promise<void> {
  for (const signal of SIGNALS) {
    const listener = (): void => {
      if (!hasHandler(signal)) process.exit(exitCode ?? exitCodeOf(signal));
    };
    // It runs first, because a handler may remove itself when it is called.
    process.prependListener(signal, Object.assign(listener, { [DEFAULT_ACTION]: true }));
  }
  // Without `node:ffi`, a signal takes effect only when the blocking call returns.
  exitAtOnce = await loadExitAtOnce().catch(() => undefined);
}

/**
 * Runs a call that can block the thread without a limit, such as a read of standard input. No listener can run meanwhile, so in process 1 the
 * C library's `_exit` takes its place. The exit code is then the signal's number.
 */
export function interruptibly<T>(blockingCall: () => T): T {
  if (exitAtOnce === undefined) return blockingCall();
  const numbers = SIGNALS.filter((signal) => !hasHandler(signal)).map((signal) => NUMBERS[signal]);
  const restorers = numbers.map(exitAtOnce);
  try {
    return blockingCall();
  } finally {
    for (const restore of restorers) restore();
  }
}

async function loadExitAtOnce(): Promise<ExitAtOnce> {
  const { importFfi } = await import('./ffi.js');
  const { dlopen, dlsym } = await importFfi();
  const libc = dlopen(null, {
    signal: { return: 'pointer', arguments: ['i32', 'pointer'] },
    sigaction: { return: 'i32', arguments: ['i32', 'pointer', 'pointer'] },
  });
  const exit = dlsym(libc.lib, '_exit');
  return (signalNumber) => {
    const previous = Buffer.alloc(SIGACTION_BYTES);
    libc.functions.sigaction(signalNumber, 0n, previous);
    libc.functions.signal(signalNumber, exit);
    return () => void libc.functions.sigaction(signalNumber, previous, 0n);
  };
}
