/**
 * A fair queue for bcrypt computations. Client hosts are served round-robin, and so are the connections of each host. A
 * login therefore waits for one hash of each other connection, however many that connection has requested. When the
 * queue is full, it rejects the newest request of the busiest connection of the busiest host.
 */
import type { HashRequester } from '@kv/member';
import { rpcErrorOf } from './wire-error.js';

/**
 * The most requests that one connection may have waiting. A hash takes about a tenth of a second, so a client would
 * time out in a longer queue anyway.
 */
const PER_CONNECTION_MAX = 64;
const TOTAL_MAX = 1024;

interface Waiter {
  readonly host: Host;
  readonly connection: unknown;
  start(): void;
  refuse(reason: Error): void;
}

interface Host {
  readonly name: string;
  /** The waiting requests of each connection. The order of the map is the round-robin order. */
  readonly connections: Map<unknown, Waiter[]>;
  count: number;
}

export class HashQueue {
  /** The hosts with waiting requests. The order of the map is the round-robin order. */
  readonly #hosts = new Map<string, Host>();
  #count = 0;
  #free: number;

  constructor(atOnce: number) {
    this.#free = atOnce;
  }

  /**
   * Runs `task` when its turn comes and a hashing thread is free. Rejects with `too many requests` if the queue is
   * full, and with the reason of the requester's signal if that is aborted before the task starts.
   */
  async run<T>(task: () => Promise<T>, requester?: HashRequester): Promise<T> {
    requester?.signal?.throwIfAborted();
    if (this.#free > 0) this.#free -= 1;
    else await this.#wait(requester);
    try {
      return await task();
    } finally {
      this.#startNext();
    }
  }

  #wait(requester: HashRequester | undefined): Promise<void> {
    const address = requester?.peer.address ?? '';
    const name = address.replace(/:\d+$/, '');
    // An address without a port is that of a Unix socket, which all its connections share. They are told apart by their
    // `peer` objects instead.
    const connection = name === address ? requester?.peer : address;
    const host: Host = this.#hosts.get(name) ?? { name, connections: new Map(), count: 0 };
    const waiters = host.connections.get(connection) ?? [];
    if (waiters.length >= PER_CONNECTION_MAX) throw rpcErrorOf('tooManyRequests');
    return new Promise((resolve, reject) => {
      const signal = requester?.signal;
      const leave = (): void => {
        this.#remove(waiter);
        signal?.removeEventListener('abort', onAbort);
      };
      const waiter: Waiter = {
        host,
        connection,
        start: () => {
          leave();
          resolve();
        },
        refuse: (reason) => {
          leave();
          reject(reason);
        },
      };
      const onAbort = (): void => {
        waiter.refuse(signal?.reason as Error);
      };
      signal?.addEventListener('abort', onAbort);
      waiters.push(waiter);
      host.connections.set(connection, waiters);
      this.#hosts.set(name, host);
      host.count += 1;
      this.#count += 1;
      if (this.#count > TOTAL_MAX) this.#refuseOne();
    });
  }

  #refuseOne(): void {
    const host = largest(this.#hosts.values(), ({ count }) => count);
    const waiters = largest(host?.connections.values() ?? [], ({ length }) => length);
    waiters?.at(-1)?.refuse(rpcErrorOf('tooManyRequests'));
  }

  #startNext(): void {
    const [host] = this.#hosts.values();
    const [waiters] = host?.connections.values() ?? [];
    const next = waiters?.[0];
    if (next === undefined) {
      this.#free += 1;
      return;
    }
    moveToBack(next.host.connections, next.connection);
    moveToBack(this.#hosts, next.host.name);
    next.start();
  }

  #remove(waiter: Waiter): void {
    const { host, connection } = waiter;
    const waiters = host.connections.get(connection) ?? [];
    waiters.splice(waiters.indexOf(waiter), 1);
    if (waiters.length === 0) host.connections.delete(connection);
    host.count -= 1;
    if (host.count === 0) this.#hosts.delete(host.name);
    this.#count -= 1;
  }
}

/**
 * Returns the largest item. Of equally large ones it returns the last, which the round-robin order would serve last.
 */
function largest<T>(items: Iterable<T>, sizeOf: (item: T) => number): T | undefined {
  let found: T | undefined;
  for (const item of items) if (found === undefined || sizeOf(item) >= sizeOf(found)) found = item;
  return found;
}

function moveToBack<Key, Value>(map: Map<Key, Value>, key: Key): void {
  const value = map.get(key);
  if (value !== undefined && map.delete(key)) map.set(key, value);
}
