/**
 * The scheduler's queues of waiting work. They are grouped by the client's identity (user, certificate name or host),
 * then by connection, then by kind of work.
 */
import type { BudgetAccount, MemoryBudget, Peer } from '@kv/rpc';
import { Share } from './fair-queue.js';

/**
 * The kinds of work. Each connection has a queue for each kind, so that a small write does not wait behind the large
 * Range requests of the same connection.
 *
 * - `urgent`: lease renewals and health checks.
 * - `write`: requests that become proposals.
 * - `costly`: validated writes that will take long to apply.
 * - `short`: other requests, and the messages of streams.
 * - `step`: one step of a long request.
 */
export type WorkKind = 'urgent' | 'write' | 'costly' | 'short' | 'step';

export interface Work {
  /** The memory, in bytes, that this work holds while it waits in a queue. */
  readonly bytes: number;
  /** Does the work. It must not throw. */
  run(): void;
  /** Fails the request without running it. Absent if the work must always run, because it releases resources. */
  refuse?(): void;
}

export interface Entry {
  readonly work: Work;
  readonly sinceMs: number;
  isQueued: boolean;
  previous: Entry | undefined;
  next: Entry | undefined;
}

/** The work of one kind from one connection, in the order of its arrival. */
export class WorkQueue extends Share {
  readonly kind: WorkKind;
  readonly #connection: Connection;
  readonly #waiting: Record<WorkKind, number>;
  #first: Entry | undefined;
  #last: Entry | undefined;

  constructor(connection: Connection, kind: WorkKind, waiting: Record<WorkKind, number>) {
    super(connection);
    this.kind = kind;
    this.#connection = connection;
    this.#waiting = waiting;
  }

  get isEmpty(): boolean {
    return this.#first === undefined;
  }

  get hasOneEntry(): boolean {
    return this.#first !== undefined && this.#first === this.#last;
  }

  /** The place of the work that was added last, by which `remove` finds it. */
  get newest(): Entry | undefined {
    return this.#last;
  }

  add(work: Work, nowMs: number): void {
    const previous = this.#last;
    const entry: Entry = { work, sinceMs: nowMs, isQueued: true, previous, next: undefined };
    if (previous === undefined) this.#first = entry;
    else previous.next = entry;
    this.#last = entry;
    this.#waiting[this.kind] += 1;
    this.#connection.count(work.bytes);
  }

  take(): Work | undefined {
    const entry = this.#first;
    this.remove(entry);
    return entry?.work;
  }

  /**
   * Drops work without running it, unless it has left the queue already. The work of a cancelled call must be dropped at
   * once, because it keeps the call and its connection alive, and the transport no longer counts their memory.
   */
  remove(entry: Entry | undefined): void {
    if (entry?.isQueued !== true) return;
    const { previous, next } = entry;
    if (previous === undefined) this.#first = next;
    else previous.next = next;
    if (next === undefined) this.#last = previous;
    else next.previous = previous;
    entry.isQueued = false;
    entry.previous = undefined;
    entry.next = undefined;
    this.#waiting[this.kind] -= 1;
    this.#connection.count(-entry.work.bytes);
  }

  /** Refuses the work that was queued at or before this time. Work that cannot be refused stays, in its order. */
  refuseUntil(untilMs: number): void {
    const refused: Entry[] = [];
    for (
      let entry = this.#first;
      entry !== undefined && entry.sinceMs <= untilMs;
      entry = entry.next
    ) {
      if (entry.work.refuse !== undefined) refused.push(entry);
    }
    for (const entry of refused) this.remove(entry);
    for (const { work } of refused) work.refuse?.();
  }
}

/**
 * A connection whose queued work stays within this size, such as one small request, needs no account in the memory budget. That is little
 * beside the memory that is counted for the connection itself, and an account costs as much time as the request.
 */
const UNCOUNTED_BYTES_MAX = 1024;

class Connection extends Share {
  readonly queues: Partial<Record<WorkKind, WorkQueue>> = {};
  readonly #budget: MemoryBudget;
  readonly #address: string;
  #account: BudgetAccount | undefined;
  #bytes = 0;

  constructor(identity: Share, budget: MemoryBudget, address: string) {
    super(identity);
    this.#budget = budget;
    this.#address = address;
  }

  get isIdle(): boolean {
    return !this.isBusy && Object.values(this.queues).every((queue) => queue.isEmpty);
  }

  count(bytes: number): void {
    if (bytes === 0) return;
    this.#bytes += bytes;
    if (this.#bytes === 0) {
      this.#account?.close();
      this.#account = undefined;
      return;
    }
    if (this.#account === undefined && this.#bytes <= UNCOUNTED_BYTES_MAX) return;
    this.#account ??= this.#budget.open({
      client: this.#address,
      what: 'requests that wait for their turn',
      shed: () => {
        for (const queue of Object.values(this.queues)) queue.refuseUntil(Infinity);
      },
    });
    this.#account.hold(this.#bytes);
    if (bytes < 0) this.#account.progress();
  }
}

class Identity extends Share {
  readonly connections = new Map<string | Peer, Connection>();
}

export class ClientQueues {
  readonly #root = new Share();
  readonly #budget: MemoryBudget;
  readonly #waiting: Record<WorkKind, number>;
  readonly #identities = new Map<string, Identity>();
  /** Caches the most recently looked-up connection, because a busy client sends many requests in a row. */
  #latest: { peer: Peer; user: string | undefined; connection: Connection } | undefined;

  /** `waiting` holds the number of queued work items of each kind. The queues keep those counts up to date. */
  constructor(budget: MemoryBudget, waiting: Record<WorkKind, number>) {
    this.#budget = budget;
    this.#waiting = waiting;
  }

  get isBusy(): boolean {
    return this.#root.isBusy;
  }

  queueOf(peer: Peer, user: string | undefined, kind: WorkKind): WorkQueue {
    if (this.#latest?.peer !== peer || this.#latest.user !== user) {
      this.#latest = { peer, user, connection: this.#connectionOf(peer, user) };
    }
    const { connection } = this.#latest;
    return (connection.queues[kind] ??= new WorkQueue(connection, kind, this.#waiting));
  }

  /**
   * Returns the queue to serve next. The caller must then call the queue's `served` with the time that its work took.
   */
  next(): WorkQueue | undefined {
    const share = this.#root.next();
    return share instanceof WorkQueue ? share : undefined;
  }

  /** Forgets the clients that have no queued work, including how much main-thread time they have used. */
  forgetIdle(): void {
    this.#latest = undefined;
    for (const [name, { connections }] of this.#identities) {
      for (const [key, connection] of connections) if (connection.isIdle) connections.delete(key);
      if (connections.size === 0) this.#identities.delete(name);
    }
  }

  #connectionOf(peer: Peer, user: string | undefined): Connection {
    const portAt = peer.address.lastIndexOf(':');
    const name = identityName(user, peer, portAt);
    let identity = this.#identities.get(name);
    if (identity === undefined) this.#identities.set(name, (identity = new Identity(this.#root)));
    // Identify a connection by its address, because the JSON gateway creates a new `Peer` object for each request.
    // Clients of a Unix socket have no such address, so their `Peer` object is the key.
    const key = portAt < 0 ? peer : peer.address;
    let connection = identity.connections.get(key);
    if (connection === undefined) {
      connection = new Connection(identity, this.#budget, peer.address);
      identity.connections.set(key, connection);
    }
    return connection;
  }
}

function identityName(user: string | undefined, peer: Peer, portAt: number): string {
  if (user !== undefined) return `user ${user}`;
  if (peer.commonName !== undefined) return `certificate ${peer.commonName}`;
  return `address ${portAt < 0 ? peer.address : peer.address.slice(0, portAt)}`;
}
