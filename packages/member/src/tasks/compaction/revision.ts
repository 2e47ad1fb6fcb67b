/**
 * Automatic compaction that retains a number of revisions. Every five minutes, it compacts at the current revision
 * minus that number (etcd v3.7.1 server/etcdserver/api/v3compactor/revision.go).
 */
import { PeriodicTask } from '@kv/base';
import type { AutoCompactor, CompactorPorts } from './compactor.js';

const INTERVAL_MS = 300_000;

export class RevisionCompactor implements AutoCompactor {
  readonly #ports: CompactorPorts;
  readonly #retention: number;
  #lastRevision = 0;
  #busy = false;
  readonly #task: PeriodicTask;

  /** `retention` is the number of revisions to keep. */
  constructor(retention: number, ports: CompactorPorts) {
    this.#ports = ports;
    this.#task = new PeriodicTask(ports.clock);
    this.#retention = retention;
  }

  start(): void {
    this.#task.every(INTERVAL_MS, () => {
      this.#compactIfDue();
    });
  }

  close(): void {
    this.#task.close();
  }

  #compactIfDue(): void {
    const { currentRevision, isLeader, compact } = this.#ports;
    const target = currentRevision() - this.#retention;
    if (this.#busy || !isLeader() || target <= 0 || target === this.#lastRevision) return;
    this.#busy = true;
    compact(target, (compacted) => {
      this.#busy = false;
      if (compacted) this.#lastRevision = target;
    });
  }
}
