// Runs one child process of a test run, and ends whatever it leaves behind.
import { spawn } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { setPriority } from 'node:os';
import { join } from 'node:path';
import { isWindows } from '../platforms.mjs';
import { root, toolchainEnv } from '../toolchain.mjs';

/**
 * The variable that turns on Node's compile cache for tests. Vitest starts faster with it. A store's threads also find their TypeScript
 * in it without types, so they need not load Node's type stripper, which would take two thirds of the time of their start.
 */
export const COMPILE_CACHE = { NODE_COMPILE_CACHE: join(root, 'node_modules/.cache/tests') };

const LOWEST_PRIORITY = '19';
/** `nice` adds to the caller's value, which may be as low as -20. The system limits the sum. */
const NICE_INCREMENT = '39';

/**
 * Windows has no `nice`. Linux may divide the CPU among sessions first, so `nice` needs the same value for the session (see "autogroup" in
 * sched(7)).
 */
function lowerPriority(pid) {
  try {
    if (isWindows) setPriority(pid, Number(LOWEST_PRIORITY));
    else writeFileSync(`/proc/${pid}/autogroup`, LOWEST_PRIORITY);
  } catch {
    // This system does not group by session, or the process has already exited.
  }
}

/**
 * Runs a command in a process group of its own, and sends SIGTERM to the group when the command exits. The harness then cleans up.
 * Windows has no such groups. There, Node puts its children into a job object, which ends them when their parent exits.
 * @param {readonly string[]} command
 * @param {object} [options]
 * @param {string} [options.cwd]
 * @param {NodeJS.ProcessEnv} [options.env]
 * @param {AbortSignal} [options.signal]
 * @param {boolean} [options.isQuiet] Whether the output is only returned, and not printed too.
 * @param {boolean} [options.isBackground] Whether the process gets only the CPU time that others leave.
 * @returns {Promise<{ problem: string | undefined, output: string }>} There is no problem after exit code 0.
 */
export function runProcess(command, options = {}) {
  const { cwd = root, env, signal, isQuiet = false, isBackground = false } = options;
  const [program, ...args] =
    isBackground && !isWindows ? ['nice', '-n', NICE_INCREMENT, ...command] : command;
  const child = spawn(program, args, {
    cwd,
    env: { ...toolchainEnv(), ...env },
    detached: !isWindows,
    stdio: ['ignore', 'pipe', 'pipe'],
    signal,
  });
  if (isBackground && child.pid !== undefined) lowerPriority(child.pid);
  let output = '';
  let problem;
  for (const stream of [child.stdout, child.stderr]) {
    stream.setEncoding('utf8').on('data', (text) => (output += text));
    if (!isQuiet) stream.pipe(process.stdout);
  }
  child.on(
    'error',
    (error) => (problem ??= error.cause?.message ?? `could not start: ${error.message}`),
  );
  child.on('exit', (code, killer) => {
    if (code !== 0)
      problem ??= killer === null ? `exited with code ${code}` : `was killed by ${killer}`;
    try {
      if (!isWindows) process.kill(-child.pid, 'SIGTERM');
    } catch {
      // The group has no processes left.
    }
  });
  return new Promise((resolve) => child.on('close', () => resolve({ problem, output })));
}
