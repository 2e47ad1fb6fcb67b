/** Measures the CPU time and the memory that running processes take for one row. */
import { setTimeout as sleep } from 'node:timers/promises';
import {
  processorMicrosOf,
  resetResidentPeakOf,
  sumOfLines,
  threadMicrosOf,
  TICK_MICROS,
} from '../proc.js';

export interface Cost {
  readonly cpuMs: number;
  /** How far the resident memory rose during the row. It is NaN for a program that ends with the row. */
  readonly memoryBytes: number;
}

/** etcd commits its writes every 100 ms, so a shorter wait would miss that work. */
const CALM_MS = 110;
const CALM_MICROS_MAX = 8_000;
const WAITS_MAX = 30;

const sum = (numbers: readonly number[]): number => numbers.reduce((a, b) => a + b, 0);

export class Meter {
  readonly #pids: () => readonly number[];
  #excludedMicros = 0;

  constructor(pids: () => readonly number[]) {
    this.#pids = pids;
  }

  /** Includes the work that the processes defer, such as commits and garbage collections. */
  async measure(work: () => Promise<void>): Promise<Cost> {
    await this.#untilCalm();
    const pids = this.#pids();
    const resident = (line: string): number =>
      sum(pids.map((pid) => sumOfLines(pid, 'status', line))) * 1024;
    pids.forEach(resetResidentPeakOf);
    const residentBefore = resident('VmRSS');
    this.#excludedMicros = 0;
    const elapsed = this.#start();
    await work();
    await this.#untilCalm(true);
    return {
      cpuMs: (elapsed() - this.#excludedMicros) / 1000,
      memoryBytes: resident('VmHWM') - residentBefore,
    };
  }

  /** Runs a step that the row needs between its requests, and leaves its CPU time out. */
  async excluding(work: () => Promise<unknown>): Promise<void> {
    const elapsed = this.#start();
    await work();
    this.#excludedMicros += elapsed();
  }

  /**
   * Returns a function that gives the CPU time since now. The threads' times are exact, but lack a thread that has exited. The time of the
   * process has that thread too, but only in ticks, so it counts if it is higher by more than its rounding.
   */
  #start(): () => number {
    const marks = this.#pids().map((pid) => ({
      pid,
      threads: threadMicrosOf(pid),
      total: processorMicrosOf(pid),
    }));
    return () =>
      sum(
        marks.map(({ pid, threads, total }) => {
          const exact = sum(
            [...threadMicrosOf(pid)].map(([id, micros]) => micros - (threads.get(id) ?? 0)),
          );
          const coarse = processorMicrosOf(pid) - total;
          return coarse > exact + 2 * TICK_MICROS ? coarse : exact;
        }),
      );
  }

  async #untilCalm(awaitsCommit = false): Promise<void> {
    const windowMs = awaitsCommit ? CALM_MS : CALM_MS / 4;
    for (let waits = 0; waits < WAITS_MAX; waits += 1) {
      const elapsed = this.#start();
      await sleep(windowMs);
      if (elapsed() < (CALM_MICROS_MAX * windowMs) / CALM_MS) return;
    }
  }
}
