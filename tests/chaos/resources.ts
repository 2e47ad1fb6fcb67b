/**
 * Samples the members' resident memory, open files and request latency over time. It reads /proc, so it works only on
 * Linux.
 */
import { readFileSync, readdirSync } from 'node:fs';
import type { Cluster } from '@kv/harness';
import type { History } from './history.js';

/**
 * One measurement. Memory and descriptors are the maximum over the running members. Latencies are in milliseconds, and
 * cover the responses since the previous sample.
 */
export interface Sample {
  readonly atMs: number;
  readonly residentMib: number;
  readonly descriptors: number;
  readonly answers: number;
  readonly medianMs: number;
  readonly p99Ms: number;
}

export class Sampler {
  readonly samples: Sample[] = [];
  readonly #cluster: Cluster;
  readonly #history: History;
  #seen = 0;

  constructor(cluster: Cluster, history: History) {
    this.#cluster = cluster;
    this.#history = history;
  }

  take(): void {
    const since = this.#history.operations.slice(this.#seen);
    this.#seen = this.#history.operations.length;
    const waits = since
      .filter(({ result }) => result.type !== 'unknown' && result.type !== 'refused')
      .map(({ invokedMs, returnedMs }) => returnedMs - invokedMs)
      .toSorted((a, b) => a - b);
    const pids = this.#cluster.members.filter((m) => m.isRunning).map((m) => m.process.pid);
    this.samples.push({
      atMs: performance.now(),
      residentMib: Math.max(0, ...pids.map(residentMib)),
      descriptors: Math.max(0, ...pids.map(descriptors)),
      answers: waits.length,
      medianMs: waits[Math.floor(waits.length / 2)] ?? 0,
      p99Ms: waits[Math.floor(waits.length * 0.99)] ?? 0,
    });
  }

  /**
   * Returns the median of a sampled quantity, such as memory, in the middle third and in the last third of the test
   * run. The first third counts as warm-up.
   */
  trend(quantity: Exclude<keyof Sample, 'atMs'>): {
    readonly middle: number;
    readonly end: number;
  } {
    const third = Math.floor(this.samples.length / 3);
    const medianOf = (part: readonly Sample[]): number => {
      const sorted = part.map((sample) => sample[quantity]).toSorted((a, b) => a - b);
      return sorted[Math.floor(sorted.length / 2)] ?? 0;
    };
    return {
      middle: medianOf(this.samples.slice(third, 2 * third)),
      end: medianOf(this.samples.slice(2 * third)),
    };
  }
}

/** Returns the resident memory of a process, or 0 if it has just exited. */
function residentMib(pid: number): number {
  try {
    const kib = /^VmRSS:\s+(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1];
    return Number(kib ?? 0) / 1024;
  } catch {
    return 0;
  }
}

function descriptors(pid: number): number {
  try {
    return readdirSync(`/proc/${pid}/fd`).length;
  } catch {
    return 0;
  }
}
