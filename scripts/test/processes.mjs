// Runs the child processes of a test run: several at a time, each with a time limit.
import { spawn } from 'node:child_process';
import { closeSync, mkdirSync, openSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';

/**
 * @typedef {object} Exit
 * @property {string | undefined} problem Why the process counts as failed. It is undefined after exit code 0.
 * @property {string} output Standard output and standard error together.
 */

/** Holds one function for each running process, which kills that process and its children. */
const running = new Set();

/** Kills every process that `runProcess` has started and that is still running. */
export function interruptProcesses() {
  for (const kill of running) kill('was interrupted');
}

const LOWEST_PRIORITY = '19';

/**
 * Linux may divide the CPU among sessions first, and each of our children leads a session of its own. `nice` then has no effect unless the
 * session gets the same value (see "autogroup" in sched(7)).
 */
function lowerSessionPriority(pid) {
  try {
    writeFileSync(`/proc/${pid}/autogroup`, LOWEST_PRIORITY);
  } catch {
    // This system does not group by session, or the process has already exited.
  }
}

/**
 * Runs a command in a process group of its own, and kills the group when the command exits or exceeds its time limit. This way no
 * daemon outlives the test that started it.
 * @param {object} options
 * @param {readonly string[]} options.command The program and its arguments.
 * @param {string} options.cwd
 * @param {NodeJS.ProcessEnv} options.env
 * @param {string} [options.log] The file that receives the output. Without one, the output goes to this process's own.
 * @param {number} [options.limitSeconds]
 * @param {boolean} [options.isBackground] Whether the process gets only the CPU time that others leave.
 * @returns {Promise<Exit>}
 */
export function runProcess({ command, cwd, env, log, limitSeconds, isBackground = false }) {
  const [program, ...args] = isBackground ? ['nice', '-n', LOWEST_PRIORITY, ...command] : command;
  if (log !== undefined) mkdirSync(dirname(log), { recursive: true });
  const file = log === undefined ? 'inherit' : openSync(log, 'w');
  const child = spawn(program, args, { cwd, env, detached: true, stdio: ['ignore', file, file] });
  if (file !== 'inherit') closeSync(file);
  if (isBackground) lowerSessionPriority(child.pid);

  let problem;
  const kill = (why) => {
    problem ??= why;
    try {
      process.kill(-child.pid, 'SIGKILL');
    } catch {
      // The group has no processes left, or the program never started.
    }
  };
  running.add(kill);
  const timer =
    limitSeconds === undefined
      ? undefined
      : setTimeout(kill, limitSeconds * 1000, `timed out after ${limitSeconds} s`);

  return new Promise((resolve) => {
    const finish = (why) => {
      clearTimeout(timer);
      running.delete(kill);
      kill(why);
      resolve({ problem, output: log === undefined ? '' : readFileSync(log, 'utf8') });
    };
    child.once('error', (error) => finish(`could not start: ${error.message}`));
    child.once('exit', (code, signal) => {
      if (signal !== null) finish(`was killed by ${signal}`);
      else finish(code === 0 ? undefined : `exited with code ${code}`);
    });
  });
}

/**
 * Calls `run` for each job, keeping the total weight of the running jobs within `capacity`. Heavy jobs start first, and among equally
 * heavy jobs the longest, so that light and short jobs remain to fill the gaps and no core is idle towards the end.
 * @template {{ weight: number, seconds: number }} Job
 * @param {readonly Job[]} jobs
 * @param {number} capacity
 * @param {(job: Job) => Promise<void>} run
 */
export async function schedule(jobs, capacity, run) {
  const waiting = jobs.toSorted((a, b) => b.weight - a.weight || b.seconds - a.seconds);
  const active = new Set();
  let load = 0;
  while (waiting.length > 0) {
    const next = waiting.findIndex(({ weight }) => load + weight <= capacity || active.size === 0);
    if (next < 0) {
      await Promise.race(active);
      continue;
    }
    const [job] = waiting.splice(next, 1);
    load += job.weight;
    const done = run(job).finally(() => {
      load -= job.weight;
      active.delete(done);
    });
    active.add(done);
  }
  await Promise.all(active);
}
