/**
 * Makes a program survive the signals that a Go program survives. Log rotation scripts send SIGUSR1 or SIGUSR2 to daemons. Node's default
 * is to open its debugger for every local user on the first, and to terminate on the second.
 *
 * Only the entry point of a program may call this. A library, such as the embedded store, leaves the signals to its host.
 */

/**
 * The signals that Go's runtime discards, but that terminate Node or open its debugger. Node itself ignores SIGPIPE and SIGXFSZ. It has no
 * way to handle the real-time signals, so our launchers ignore those.
 */
const IGNORED: readonly NodeJS.Signals[] = [
  'SIGUSR1',
  'SIGUSR2',
  'SIGALRM',
  'SIGVTALRM',
  'SIGXCPU',
  'SIGIO',
  'SIGPWR',
];

/** V8's profiler takes its samples on SIGPROF. If it is running already, a listener would replace its handler. */
const PROFILER_OPTION = /(^|\s)--(cpu[-_])?prof(\s|$)/;

/** The options with which a developer opens the debugger, directly or from a preloaded module as editors do. */
const DEBUGGER_OPTION = /(^|\s)(--inspect([-_]brk|[-_]wait)?|--require|-r|--import)([=\s]|$)/;

/** Node opens the debugger on another thread, so the check waits for that. A short command has exited by then, and pays nothing. */
const DEBUGGER_CHECK_MS = 200;

/** Call it before the program loads its other modules. Child processes still start with the default actions. */
export function ignoreStraySignals(): void {
  const options = [process.env['NODE_OPTIONS'], ...process.execArgv].join(' ');
  const ignore = (): void => undefined;
  for (const signal of IGNORED) process.on(signal, ignore);
  // Go keeps SIGHUP ignored under `nohup`, but Node resets it at its start. Our launchers set this variable instead.
  if (process.env['KV_NOHUP'] === '1') process.on('SIGHUP', ignore);
  if (!PROFILER_OPTION.test(options)) process.on('SIGPROF', ignore);
  // Our launchers pass `--disable-sigusr1`, but npm's links cannot. There, a SIGUSR1 may have arrived while Node was starting.
  if (!options.includes('--disable-sigusr1') && !DEBUGGER_OPTION.test(options)) {
    setTimeout(closeDebugger, DEBUGGER_CHECK_MS).unref();
  }
}

/**
 * Makes SIGINT and SIGTERM terminate the program as process 1 of a container too, whenever it has no handler for them. The default exit codes are
 * 130 and 143. In any other process, this does nothing.
 */
export async function exitOnSignalsAsProcessOne(exitCode?: number): Promise<void> {
  if (process.pid !== 1) return;
  const { supplyDefaultActions } = await import('@kv/base/process-one');
  await supplyDefaultActions(exitCode);
}

function closeDebugger(): void {
  if (!process.features.inspector) return;
  const inspector = process.getBuiltinModule('node:inspector');
  if (inspector.url() !== undefined) inspector.close();
}
