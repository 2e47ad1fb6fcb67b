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

interface Entry {
  readonly work: Work;
  readonly sinceMs: number;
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

  add(work: Work, nowMs: number): void {
    const entry: Entry = { work, sinceMs: nowMs, next: undefined };
    if (this.#last === undefined) this.#first = entry;
    else this.#last.next = entry;
    this.#last = entry;
    this.#waiting[this.kind] += 1;
    this.#connection.count(work.bytes);
  }

  take(): Work | undefined {
    const entry = this.#first;
    if (entry === undefined) return undefined;
    this.#first = entry.next;
    if (this.#first === undefined) this.#last = undefined;
    this.#waiting[this.kind] -= 1;
    this.#connection.count(-entry.work.bytes);
    return entry.work;
  }

  /** Refuses the work that was queued at or before this time. Work that cannot be refused stays, in its order. */
  refuseUntil(untilMs: number): void {
    const kept: Entry[] = [];
    const refused: Work[] = [];
    if ((this.#first?.sinceMs ?? Infinity) > untilMs) return;
    for (let entry = this.#first; entry !== undefined; entry = this.#first) {
      this.take();
      if (entry.sinceMs <= untilMs && entry.work.refuse !== undefined) refused.push(entry.work);
      else kept.push(entry);
    }
    for (const { work, sinceMs } of kept) this.add(work, sinceMs);
    for (const work of refused) work.refuse?.();
  }
}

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
