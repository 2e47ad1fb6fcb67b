/**
 * Shares the threads that compute bcrypt hashes. A login waits for one hash of each other connection, however many that connection has
 * requested. When the queue is full, it rejects the newest request of the busiest connection of the busiest host.
 */
import type { Peer } from '../identity.js';
import { RoundRobin } from '../queue/round-robin.js';

/** A hash takes about a tenth of a second, so a client would time out in a longer queue anyway. */
const PER_CONNECTION_MAX = 64;
const TOTAL_MAX = 1024;

/** The member itself, which counts as one connection. */
const NO_CLIENT: Peer = { address: '' };

export class HashQueue {
  readonly #queue = new RoundRobin();
  readonly #tooMany: () => Error;
  #free: number;

  constructor(atOnce: number, tooMany: () => Error) {
    this.#free = atOnce;
    this.#tooMany = tooMany;
  }

  /**
   * Runs `task` when its turn comes and a hashing thread is free. Rejects with the error of `tooMany` if the queue is full, and with
   * the signal's reason if that aborts before the task starts.
   */
  async run<T>(task: () => Promise<T>, peer: Peer = NO_CLIENT, signal?: AbortSignal): Promise<T> {
    signal?.throwIfAborted();
    if (this.#free > 0) this.#free -= 1;
    else {
      const turn = this.#queue.turn(peer, signal);
      this.#queue.trim(peer, PER_CONNECTION_MAX, TOTAL_MAX);
      if (!(await turn)) throw this.#tooMany();
    }
    try {
      return await task();
    } finally {
      if (!this.#queue.runNext()) this.#free += 1;
    }
  }
}
