/**
 * Stops a program together with the processes that it has started. A process group of its own would be simpler, but would take the
 * terminal from the program, so that it could neither ask for a password nor receive Ctrl+C.
 */
import { execFileSync, spawnSync, type ChildProcess } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { system } from '@kv/base/system';

/** How long the processes may clean up after SIGTERM. */
const GRACE_MS = 5000;
/** How long to wait after SIGKILL, which neither ends a process that waits for a disk nor reaches one of another user. */
const KILL_MS = 2000;
const POLL_MS = 100;

interface Entry {
  readonly pid: number;
  readonly parent: number;
  /** Tells the process from a later one with the same ID. */
  readonly started: string;
}

/**
 * Sends SIGTERM to all of them, and later SIGKILL. Resolves with the IDs of those that still run after that. `mark` is a variable, as
 * `NAME=value`, that only this program was given. On Linux, it also finds the processes whose parent has already exited.
 */
export async function stopTree(child: ChildProcess, mark: string): Promise<readonly number[]> {
  const { pid } = child;
  if (pid === undefined) return [];
  const hasExited = child.exitCode !== null || child.signalCode !== null;
  if (!system.hasSignals) {
    // Windows cannot ask a console program to exit.
    if (!hasExited) spawnSync('taskkill', ['/pid', String(pid), '/t', '/f'], { stdio: 'ignore' });
    child.kill();
    return [];
  }
  // A process stays known when its parent exits, which is what a shell does at SIGTERM.
  const known = new Map<number, string>();
  const survey = (root?: number): number[] => {
    const all = listProcesses();
    const tree = new Set(
      all
        .filter(
          (each) =>
            each.pid === root || known.get(each.pid) === each.started || hasMark(each.pid, mark),
        )
        .map((each) => each.pid),
    );
    // The loop also visits what it adds.
    for (const parent of tree)
      for (const each of all) if (each.parent === parent) tree.add(each.pid);
    for (const each of all) if (tree.has(each.pid)) known.set(each.pid, each.started);
    return [...tree];
  };
  // Where processes cannot be listed, the program itself must still be stopped.
  const withChild = (pids: readonly number[]): number[] =>
    child.exitCode === null && child.signalCode === null ? [...new Set([pid, ...pids])] : [...pids];
  let running = withChild(survey(hasExited ? undefined : pid));
  send(running, 'SIGTERM');
  const startMs = performance.now();
  while (running.length > 0 && performance.now() - startMs < GRACE_MS + KILL_MS) {
    await sleep(POLL_MS);
    running = withChild(survey());
    if (performance.now() - startMs >= GRACE_MS) send(running, 'SIGKILL');
  }
  return running;
}

function send(pids: readonly number[], signal: NodeJS.Signals): void {
  for (const pid of pids) {
    try {
      process.kill(pid, signal);
    } catch {
      // It has just exited, or belongs to another user. The next survey shows which.
    }
  }
}

/** Lists the processes of the machine, without those that have exited and wait to be reaped. */
function listProcesses(): Entry[] {
  try {
    return system.hasLinuxInterfaces ? fromProcfs() : fromPs();
  } catch {
    return [];
  }
}

function fromProcfs(): Entry[] {
  return readdirSync('/proc')
    .filter((name) => /^\d+$/.test(name))
    .flatMap((name) => {
      const stat = readProcFile(name, 'stat');
      // These are the fields from the third on, which follow the program's name in parentheses. See proc_pid_stat(5).
      const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
      const [state, parent] = fields;
      if (stat === '' || state === 'Z') return [];
      return { pid: Number(name), parent: Number(parent), started: fields[19] ?? '' };
    });
}

function fromPs(): Entry[] {
  const columns = ['pid=', 'ppid=', 'stat=', 'lstart='].flatMap((name) => ['-o', name]);
  const text = execFileSync('ps', ['-A', ...columns], { encoding: 'utf8' });
  return [...text.matchAll(/^ *(\d+) +(\d+) +[^Z ]\S* +(.*)$/gm)].map(
    ([, pid, parent, started = '']) => ({ pid: Number(pid), parent: Number(parent), started }),
  );
}

const hasMark = (pid: number, mark: string): boolean =>
  system.hasLinuxInterfaces && readProcFile(String(pid), 'environ').split('\0').includes(mark);

/** Returns '' for a process that has exited, or that this user may not inspect. */
function readProcFile(pid: string, name: string): string {
  try {
    return readFileSync(`/proc/${pid}/${name}`, 'utf8');
  } catch {
    return '';
  }
}
