/** What Linux reports about a process in /proc. See proc(5). */
import { readFileSync, readdirSync, writeFileSync } from 'node:fs';

export const TICK_MICROS = 10_000;
/** Positions in the file `stat`, counted from the field after the program's name. */
const STAT = { parent: 1, ownTimes: 11, childTimes: 13 };

function statOf(pid: number): number[] {
  const stat = readFileSync(`/proc/${pid}/stat`, 'utf8');
  return stat
    .slice(stat.lastIndexOf(')') + 2)
    .split(' ')
    .map(Number);
}

/** Returns the user time at this position plus the system time after it. */
const microsAt = (stat: readonly number[], at: number): number =>
  ((stat[at] ?? NaN) + (stat[at + 1] ?? NaN)) * TICK_MICROS;

/** The CPU time that a process has used so far, in microseconds, to a hundredth of a second. */
export function processorMicrosOf(pid: number): number {
  return microsAt(statOf(pid), STAT.ownTimes);
}

/** How long a thread has run, and how long it was ready to run but waited for a core. */
export interface ThreadTimes {
  readonly runMicros: number;
  readonly waitMicros: number;
}

/** The times of a process's main thread so far. The kernel documents them in `sched-stats.rst`. */
export function mainThreadTimesOf(pid: number): ThreadTimes {
  const [runNanos = NaN, waitNanos = NaN] = readFileSync(
    `/proc/${pid}/task/${pid}/schedstat`,
    'utf8',
  )
    .split(' ')
    .map(Number);
  return { runMicros: runNanos / 1000, waitMicros: waitNanos / 1000 };
}

/** The exact CPU time of each running thread of a process, in microseconds, by the thread's ID. */
export function threadMicrosOf(pid: number): Map<string, number> {
  const times = new Map<string, number>();
  for (const id of readdirSync(`/proc/${pid}/task`)) {
    const text = unlessGone(() => readFileSync(`/proc/${pid}/task/${id}/schedstat`, 'utf8'));
    if (text !== undefined) times.set(id, parseInt(text) / 1000);
  }
  return times;
}

/** Lowers the process's `VmHWM` to its present resident memory. */
export function resetResidentPeakOf(pid: number): void {
  writeFileSync(`/proc/${pid}/clear_refs`, '5');
}

/** Adds up the named lines of one of the process's files. */
export function sumOfLines(pid: number, file: string, ...names: readonly string[]): number {
  const text = readFileSync(`/proc/${pid}/${file}`, 'utf8');
  const valueOf = (name: string): number =>
    Number(new RegExp(`^${name}:\\s+(\\d+)`, 'm').exec(text)?.[1] ?? NaN);
  return names.reduce((sum, name) => sum + valueOf(name), 0);
}

/** The resident memory that no file backs, so that the kernel cannot drop it, in bytes. */
export function anonymousBytesOf(pid: number): number {
  return sumOfLines(pid, 'status', 'RssAnon', 'RssShmem') * 1024;
}

/** Returns undefined if the process has exited in the meantime. */
function unlessGone<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === 'ENOENT' || code === 'ESRCH') return undefined;
    throw error;
  }
}

/** Returns the `stat` of a process and of all its descendants, by their IDs. */
function familyOf(pid: number): Map<number, number[]> {
  const all = readdirSync('/proc')
    .map(Number)
    .filter(Number.isInteger)
    .map((id) => ({ id, stat: unlessGone(() => statOf(id)) }));
  const family = new Map([[pid, statOf(pid)]]);
  // The loop also visits the entries that it adds.
  for (const parent of family.keys()) {
    for (const { id, stat } of all) if (stat?.[STAT.parent] === parent) family.set(id, stat);
  }
  return family;
}

/** Returns the IDs of a process and of all its descendants. */
export const familyIdsOf = (pid: number): number[] => [...familyOf(pid).keys()];

/** The CPU time of a process and its descendants, including those that have exited, in microseconds. */
export function familyMicrosOf(pid: number): number {
  return [...familyOf(pid).values()].reduce(
    (sum, stat) => sum + microsAt(stat, STAT.ownTimes) + microsAt(stat, STAT.childTimes),
    0,
  );
}

/** The anonymous memory of a process and its descendants, in bytes. A zombie has no such lines, and counts as 0. */
export function familyAnonymousBytesOf(pid: number): number {
  return [...familyOf(pid).keys()].reduce(
    (sum, id) => sum + (unlessGone(() => anonymousBytesOf(id)) || 0),
    0,
  );
}
