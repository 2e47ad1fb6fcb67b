/** The commands of kvctl as a library: everything but the process around them. */
export { run } from './run.js';
export { processIo } from './io.js';
export { processArguments, processEnvironment, takeArguments } from './process.js';
export { ExitCode } from './exit.js';

export type { ByteString } from '@kv/cli';
export type { ServeConsole } from './console-server.js';
export type { Environment } from './connect/session.js';
export type { Io } from './io.js';
