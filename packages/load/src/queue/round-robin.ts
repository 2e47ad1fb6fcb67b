/**
 * The fair queue for steps whose cost is not measured. Hosts take turns, and so do the connections of each host. No step is charged
 * anything, so all virtual times stay equal, and a share that was served or is new goes to the back.
 */
import { whenAborted } from '@kv/base';
import { hostOf, type Peer } from '../identity.js';
import { FairQueue, noCounts, type Work, type WorkQueue } from './fair-queue.js';

export class RoundRobin {
  readonly #waiting = noCounts();
  readonly #queues = new FairQueue(this.#waiting, ({ address }) => hostOf(address));

  get size(): number {
    return this.#waiting.step;
  }

  add(peer: Peer, work: Work): WorkQueue {
    const queue = this.#queues.queueOf(peer, undefined, 'step');
    queue.add(work, 0);
    queue.wake();
    return queue;
  }

  /** Resolves to true in the client's turn, and to false if it is refused. Rejects with the signal's reason if that aborts first. */
  turn(peer: Peer, signal: AbortSignal | undefined): Promise<boolean> {
    return new Promise((resolve, reject) => {
      signal?.throwIfAborted();
      const settle = (isServed: boolean) => (): void => {
        stopListening?.();
        resolve(isServed);
      };
      const queue = this.add(peer, { bytes: 0, run: settle(true), refuse: settle(false) });
      const entry = queue.newest;
      const onAbort = (): void => {
        queue.remove(entry);
        this.#queues.forgetIfEmpty(queue);
        reject(signal?.reason as Error);
      };
      const stopListening = signal && whenAborted(signal, onAbort);
    });
  }

  /** Runs the next step. Returns false if none is waiting. */
  runNext(): boolean {
    const queue = this.#queues.next();
    if (queue === undefined) return false;
    const work = queue.take();
    queue.served(0, !queue.isEmpty);
    this.#queues.forgetIfEmpty(queue);
    work?.run();
    return true;
  }

  /** Called after a step of `peer` was added. Refuses it if its connection is over the limit, or the busiest client's newest if the queue is. */
  trim(peer: Peer, connectionMax: number, totalMax: number): void {
    let queue: WorkQueue | undefined = this.#queues.queueOf(peer, undefined, 'step');
    if (queue.connection.size <= connectionMax) {
      queue = this.size > totalMax ? this.#queues.busiest('step') : undefined;
    }
    if (queue === undefined) return;
    const entry = queue.newest;
    queue.remove(entry);
    this.#queues.forgetIfEmpty(queue);
    entry?.work.refuse?.();
  }
}
