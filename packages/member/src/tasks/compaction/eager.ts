/**
 * Automatic compaction that retains a number of revisions, for a process that may run only briefly. etcd's two compactors first act after
 * minutes, so they would never compact the store of a command-line tool.
 */
import { PeriodicTask } from '@kv/base';
import type { AutoCompactor, CompactorPorts } from './compactor.js';

const INTERVAL_MS = 1000;
/** A compaction is proposed only if it drops at least this fraction of the retention, because each one costs a log entry and a sync. */
const STEP_FRACTION = 0.1;

export class EagerCompactor implements AutoCompactor {
  readonly #retention: number;
  readonly #ports: CompactorPorts;
  readonly #compactRevision: () => number;
  /**
   * The revision at the previous check. Newer revisions are retained however many they are, so that a burst of writes does not overtake a
   * watcher that is only a moment behind.
   */
  #previousRevision = Infinity;
  #busy = false;
  readonly #task: PeriodicTask;

  /** `retention` is the number of revisions to keep. */
  constructor(retention: number, ports: CompactorPorts, compactRevision: () => number) {
    this.#retention = retention;
    this.#task = new PeriodicTask(ports.clock);
    this.#ports = ports;
    this.#compactRevision = compactRevision;
  }

  start(): void {
    // There is no leader yet. The proposal waits for one, and is applied before the requests of any client.
    this.#compactIfDue();
    this.#task.every(INTERVAL_MS, () => {
      if (this.#ports.isLeader()) this.#compactIfDue();
    });
  }

  close(): void {
    this.#task.close();
  }

  #compactIfDue(): void {
    const revision = this.#ports.currentRevision();
    const target = Math.min(revision - this.#retention, this.#previousRevision);
    this.#previousRevision = revision;
    const droppedCount = target - Math.max(0, this.#compactRevision());
    if (this.#busy || droppedCount < Math.max(1, STEP_FRACTION * this.#retention)) return;
    this.#busy = true;
    this.#ports.compact(target, () => {
      this.#busy = false;
    });
  }
}
