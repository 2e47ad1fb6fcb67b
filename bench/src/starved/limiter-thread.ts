/**
 * Imitates a CPU limit for each of some processes, without cgroups: it reads their CPU time, and stops and continues them with signals.
 * It has a thread of its own, so that the traffic does not delay it.
 */
import { closeSync, openSync, readSync, readdirSync } from 'node:fs';
import { constants, setPriority } from 'node:os';
import { serveJob } from '@kv/threads/worker';
import { CpuQuota } from './cpu-quota.js';

export interface LimiterTask {
  readonly pids: readonly number[];
  readonly quotaMs: number;
  readonly periodMs: number;
  readonly durationMs: number;
}

export interface LimiterResult {
  /** The share of the time for which the processes were stopped, on average. */
  readonly throttledShare: number;
  readonly longestStopMs: number;
}

/** The kernel, too, notices only at its next tick that a quota is used up, which is every 1 to 4 ms. */
const POLL_MS = 2;
const THREAD_SCAN_MS = 500;

const NEVER = new Int32Array(new SharedArrayBuffer(4));
const text = Buffer.alloc(64);

/** Reads the CPU time of a process from the `schedstat` files of its threads. The process's own `stat` counts only in steps of 10 ms. */
class CpuMeter {
  readonly #tasks: string;
  readonly #threads = new Map<string, { readonly fd: number; ns: number }>();

  constructor(pid: number) {
    this.#tasks = `/proc/${pid}/task`;
    this.findThreads();
    this.takeMs();
  }

  findThreads(): void {
    for (const id of readdirSync(this.#tasks)) {
      if (this.#threads.has(id)) continue;
      unlessExited(() => {
        this.#threads.set(id, { fd: openSync(`${this.#tasks}/${id}/schedstat`, 'r'), ns: 0 });
      });
    }
  }

  /** Returns the CPU time since the last call. */
  takeMs(): number {
    let usedNs = 0;
    for (const thread of this.#threads.values()) {
      unlessExited(() => {
        const length = readSync(thread.fd, text, 0, text.length, 0);
        const ns = Number.parseInt(text.toString('latin1', 0, length), 10);
        usedNs += ns - thread.ns;
        thread.ns = ns;
      });
    }
    return usedNs / 1e6;
  }

  close(): void {
    for (const { fd } of this.#threads.values()) closeSync(fd);
  }
}

/** A thread may exit at any time, and its file then fails. */
function unlessExited(use: () => void): void {
  try {
    use();
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code !== 'ESRCH' && code !== 'ENOENT') throw error;
  }
}

interface Limited {
  readonly pid: number;
  readonly meter: CpuMeter;
  readonly quota: CpuQuota;
  stoppedAtMs: number | undefined;
}

/** If this thread had to wait for a core, the members would overrun their quota, and then be stopped for longer than the kernel stops them. */
function raisePriority(): void {
  try {
    // On Linux, this changes only the calling thread.
    setPriority(constants.priority.PRIORITY_HIGHEST);
  } catch {
    // Only root may do that. The longest stop in the result shows the effect.
  }
}

function limit({ pids, quotaMs, periodMs, durationMs }: LimiterTask): LimiterResult {
  raisePriority();
  const startMs = performance.now();
  // The periods of containers on different machines do not begin together.
  const all = pids.map((pid, n): Limited => {
    const quota = new CpuQuota(quotaMs, periodMs, startMs - (n * periodMs) / pids.length);
    return { pid, meter: new CpuMeter(pid), quota, stoppedAtMs: undefined };
  });
  let stoppedMs = 0;
  let longestStopMs = 0;
  const resume = (each: Limited, nowMs: number): void => {
    if (each.stoppedAtMs === undefined) return;
    process.kill(each.pid, 'SIGCONT');
    stoppedMs += nowMs - each.stoppedAtMs;
    longestStopMs = Math.max(longestStopMs, nowMs - each.stoppedAtMs);
    each.stoppedAtMs = undefined;
  };
  try {
    let scannedMs = startMs;
    for (let nowMs = startMs; nowMs < startMs + durationMs; nowMs = performance.now()) {
      if (nowMs - scannedMs >= THREAD_SCAN_MS) {
        scannedMs = nowMs;
        for (const { meter } of all) meter.findThreads();
      }
      for (const each of all) {
        const isStopped = each.stoppedAtMs !== undefined;
        if (each.quota.charge(isStopped ? 0 : each.meter.takeMs(), nowMs)) resume(each, nowMs);
        else if (!isStopped) {
          process.kill(each.pid, 'SIGSTOP');
          each.stoppedAtMs = nowMs;
        }
      }
      Atomics.wait(NEVER, 0, 0, POLL_MS);
    }
  } finally {
    for (const each of all) {
      unlessExited(() => {
        resume(each, performance.now());
      });
      each.meter.close();
    }
  }
  return { throttledShare: stoppedMs / durationMs / pids.length, longestStopMs };
}

serveJob(limit);
