/** Runs the programs that a command starts, and handles the signals that stop a command. */
import { spawn, type ChildProcess } from 'node:child_process';
import { accessSync, constants, statSync } from 'node:fs';
import { resolve as resolvePath } from 'node:path';
import { fromText, quote, toText, type ByteString } from '@kv/cli';
import { ExitCode, ExitError } from '../../exit.js';
import type { Io, StopSignal } from '../../io.js';

const SHELL = '/bin/sh';

/** How a program has failed. `text` is the message that Go would print. */
export type ProgramFailure =
  | { readonly kind: 'start' | 'signal'; readonly text: ByteString }
  | { readonly kind: 'status'; readonly text: ByteString; readonly status: number };

export interface Program {
  readonly child: ChildProcess;
  /** Resolves when the program has exited, with undefined if it has succeeded. */
  readonly outcome: Promise<ProgramFailure | undefined>;
}

/** The launchers of the archive and the image filter `NODE_OPTIONS`, and keep what the caller had set in another variable. */
function callersEnvironment(): NodeJS.ProcessEnv {
  const { KV_OUTER_NODE_OPTIONS: outer, ...environment } = process.env;
  if (outer !== undefined) environment['NODE_OPTIONS'] = outer === '' ? undefined : outer;
  return environment;
}

function isExecutable(path: string): boolean {
  try {
    accessSync(path, constants.X_OK);
    return statSync(path).isFile();
  } catch {
    return false;
  }
}

/**
 * Under `nohup`, the command must inherit that SIGHUP is ignored. Node resets all signals of a child, so a shell ignores it again and then
 * becomes the command. A program that cannot run is started directly, so that its error is the usual one.
 */
function underNohup(program: string, args: readonly string[]): [string, readonly string[]] {
  if (process.env['KV_NOHUP'] !== '1' || !isExecutable(SHELL)) return [program, args];
  const folders = program.includes('/') ? [''] : (process.env['PATH'] ?? '').split(':');
  if (!folders.some((folder) => isExecutable(resolvePath(folder, program)))) return [program, args];
  return [SHELL, ['-c', 'trap "" HUP; exec "$@"', 'sh', program, ...args]];
}

/** Standard input is empty; `variables` are added to the environment. */
export function startProgram(
  command: readonly ByteString[],
  variables: Readonly<Record<string, ByteString>>,
): Program {
  const [program = '', ...args] = command.map((word) => toText(word));
  const environment = callersEnvironment();
  for (const [name, value] of Object.entries(variables)) environment[name] = toText(value);
  const child = spawn(...underNohup(program, args), {
    stdio: ['ignore', 'inherit', 'inherit'],
    env: environment,
  });
  const outcome = new Promise<ProgramFailure | undefined>((resolve) => {
    child.on('error', (error: NodeJS.ErrnoException) => {
      resolve({ kind: 'start', text: startFailure(program, error) });
    });
    child.on('close', (code, signal) => {
      resolve(signal === null ? statusFailure(code ?? 1) : signalFailure(signal));
    });
  });
  return { child, outcome };
}

function statusFailure(status: number): ProgramFailure | undefined {
  return status === 0 ? undefined : { kind: 'status', text: `exit status ${status}`, status };
}

function signalFailure(signal: string): ProgramFailure {
  return { kind: 'signal', text: `signal: ${SIGNAL_TEXTS.get(signal) ?? signal}` };
}

function startFailure(program: string, error: NodeJS.ErrnoException): ByteString {
  const name = fromText(program);
  const reason = error.code === 'EACCES' ? 'permission denied' : 'no such file or directory';
  if (program.includes('/')) return `fork/exec ${name}: ${reason}`;
  return `exec: ${quote(name)}: executable file not found in $PATH`;
}

/** Go prints what strsignal says. */
const SIGNAL_TEXTS: ReadonlyMap<string, string> = new Map([
  ['SIGHUP', 'hangup'],
  ['SIGINT', 'interrupt'],
  ['SIGQUIT', 'quit'],
  ['SIGABRT', 'aborted'],
  ['SIGKILL', 'killed'],
  ['SIGSEGV', 'segmentation fault'],
  ['SIGPIPE', 'broken pipe'],
  ['SIGTERM', 'terminated'],
]);

/**
 * Returns a signal that aborts at the first of these process signals, with the error that etcdctl reports. A second one
 * ends the process as usual.
 */
export function interruption(
  io: Io,
  signals: readonly StopSignal[] = ['SIGINT', 'SIGTERM'],
): AbortSignal {
  const controller = new AbortController();
  io.onStop(signals, () => {
    controller.abort(new ExitError(ExitCode.error, 'context canceled'));
  });
  return controller.signal;
}

/** Resolves when the signal aborts. */
export function aborted(signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    if (signal.aborted) resolve();
    else {
      signal.addEventListener(
        'abort',
        () => {
          resolve();
        },
        { once: true },
      );
    }
  });
}
