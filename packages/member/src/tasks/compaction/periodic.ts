/**
 * Automatic compaction that retains the history of a period. It samples the store's revision at regular intervals, and
 * compacts at the revision sampled one period ago (etcd v3.7.1 server/etcdserver/api/v3compactor/periodic.go).
 */
import { PeriodicTask } from '@kv/base';
import type { AutoCompactor, CompactorPorts } from './compactor.js';

const HOUR_MS = 3_600_000;
const SAMPLES_PER_INTERVAL = 10;

export class PeriodicCompactor implements AutoCompactor {
  readonly #ports: CompactorPorts;
  /** The time between two compactions: the retention period, but at most an hour. */
  readonly #intervalMs: number;
  readonly #stepMs: number;
  readonly #samplesMax: number;
  /** The sampled revisions, oldest first. Once the list is full, the first is about one retention period old. */
  #samples: number[] = [];
  #lastRevision = 0;
  #lastMs = 0;
  /**
   * The time to wait before the next compaction: a whole retention period before the first attempt, and one interval
   * after that.
   */
  #waitMs: number;
  #busy = false;
  readonly #task: PeriodicTask;

  constructor(periodMs: number, ports: CompactorPorts) {
    this.#ports = ports;
    this.#task = new PeriodicTask(ports.clock);
    this.#intervalMs = Math.min(periodMs, HOUR_MS);
    this.#stepMs = this.#intervalMs / SAMPLES_PER_INTERVAL;
    this.#samplesMax = Math.floor(periodMs / this.#stepMs) + 1;
    this.#waitMs = periodMs;
  }

  start(): void {
    this.#lastMs = this.#ports.clock.monotonicMs();
    this.#sample();
    this.#task.every(this.#stepMs, () => {
      this.#step();
    });
  }

  close(): void {
    this.#task.close();
  }

  #sample(): void {
    this.#samples.push(this.#ports.currentRevision());
    if (this.#samples.length > this.#samplesMax) this.#samples.shift();
  }

  #step(): void {
    this.#compactIfDue();
    this.#sample();
  }

  #compactIfDue(): void {
    const { clock, isLeader, compact } = this.#ports;
    const nowMs = clock.monotonicMs();
    const oldest = this.#samples[0];
    if (this.#busy || !isLeader() || oldest === undefined) return;
    if (nowMs - this.#lastMs < this.#waitMs || oldest === this.#lastRevision) return;
    this.#busy = true;
    this.#waitMs = this.#intervalMs;
    compact(oldest, (compacted) => {
      this.#busy = false;
      if (!compacted) return;
      this.#lastRevision = oldest;
      this.#lastMs = nowMs;
    });
  }
}
