/** Lets the store's caches and its writer thread go when the load that needed them is over. */
import { PeriodicTask, type Clock } from '@kv/base';
import { MvccStore } from '@kv/mvcc';

/**
 * A record stays cached for one to two periods. That covers the previous version of a Kubernetes lease, which is renewed every ten seconds
 * and which watchers get as `prev_kv`.
 */
const PERIOD_MS = 20_000;

export class MemoryTrimmer {
  readonly #store: MvccStore;
  readonly #task: PeriodicTask;

  constructor(store: MvccStore, clock: Clock) {
    this.#store = store;
    this.#task = new PeriodicTask(clock);
  }

  start(): void {
    this.#task.every(PERIOD_MS, () => {
      MvccStore.trimMemory(this.#store);
    });
  }

  close(): void {
    this.#task.close();
  }
}
