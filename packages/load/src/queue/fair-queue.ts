/** Queues waiting work by the client's identity, then by connection, then by kind of work. `share.ts` decides which queue goes next. */
import type { BudgetAccount, MemoryBudget } from '../budget/memory-budget.js';
import { connectionOf, type Peer } from '../identity.js';
import { Share } from './share.js';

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

/** The number of queued work items of each kind. The queues keep it up to date. */
export type Counts = Record<WorkKind, number>;

export const noCounts = (): Counts => ({ urgent: 0, write: 0, costly: 0, short: 0, step: 0 });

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
  readonly connection: Connection;
  readonly #waiting: Counts;
  #first: Entry | undefined;
  #last: Entry | undefined;

  constructor(connection: Connection, kind: WorkKind, waiting: Counts) {
    super(connection);
    this.kind = kind;
    this.connection = connection;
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
    this.connection.count(1, work.bytes);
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
    this.connection.count(-1, -entry.work.bytes);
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
  readonly identity: Identity;
  readonly peer: Peer;
  /** The number of queued work items. */
  size = 0;
  readonly #budget: MemoryBudget | undefined;
  #account: BudgetAccount | undefined;
  #bytes = 0;

  constructor(identity: Identity, peer: Peer, budget: MemoryBudget | undefined) {
    super(identity);
    this.identity = identity;
    this.peer = peer;
    this.#budget = budget;
  }

  count(items: number, bytes: number): void {
    this.size += items;
    this.identity.size += items;
    if (bytes === 0) return;
    this.#bytes += bytes;
    if (this.#bytes === 0) {
      this.#account?.close();
      this.#account = undefined;
      return;
    }
    if (this.#account === undefined && this.#bytes <= UNCOUNTED_BYTES_MAX) return;
    this.#account ??= this.#budget?.open({
      client: this.peer.address,
      what: 'requests that wait for their turn',
      shed: () => {
        for (const queue of Object.values(this.queues)) queue.refuseUntil(Infinity);
      },
    });
    this.#account?.hold(this.#bytes);
    if (bytes < 0) this.#account?.progress();
  }
}

class Identity extends Share {
  readonly connections: Map<string | Peer, Connection> = new Map();
  readonly name: string;
  size = 0;

  constructor(root: Share, name: string) {
    super(root);
    this.name = name;
  }
}

export class FairQueue {
  readonly #root = new Share();
  readonly #waiting: Counts;
  readonly #identityOf: (peer: Peer, user: string | undefined) => string;
  readonly #budget: MemoryBudget | undefined;
  readonly #identities = new Map<string, Identity>();
  /** Caches the most recently looked-up connection, because a busy client sends many requests in a row. */
  #latest: { peer: Peer; user: string | undefined; connection: Connection } | undefined;

  /** Without a budget, the memory of queued work is not counted. */
  constructor(
    waiting: Counts,
    identityOf: (peer: Peer, user: string | undefined) => string,
    budget?: MemoryBudget,
  ) {
    this.#waiting = waiting;
    this.#identityOf = identityOf;
    this.#budget = budget;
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

  /** Returns a queue of the connection with the most work, within the identity with the most. Of equal ones it takes the newest. */
  busiest(kind: WorkKind): WorkQueue | undefined {
    return largest(largest(this.#identities)?.connections)?.queues[kind];
  }

  /** Forgets the clients that have no queued work, including how much main-thread time they have used. */
  forgetIdle(): void {
    for (const { connections } of this.#identities.values()) {
      for (const connection of connections.values()) {
        if (!connection.isBusy && connection.size === 0) this.#forget(connection);
      }
    }
  }

  /** Forgets the queue's connection at once if it has no work. This is only fair if no work is charged any time. */
  forgetIfEmpty(queue: WorkQueue): void {
    if (queue.connection.size > 0) return;
    queue.sleep();
    this.#forget(queue.connection);
  }

  #forget({ identity, peer }: Connection): void {
    this.#latest = undefined;
    identity.connections.delete(connectionOf(peer));
    if (identity.connections.size === 0) this.#identities.delete(identity.name);
  }

  #connectionOf(peer: Peer, user: string | undefined): Connection {
    const name = this.#identityOf(peer, user);
    let identity = this.#identities.get(name);
    if (identity === undefined)
      this.#identities.set(name, (identity = new Identity(this.#root, name)));
    const key = connectionOf(peer);
    let connection = identity.connections.get(key);
    if (connection === undefined) {
      connection = new Connection(identity, peer, this.#budget);
      identity.connections.set(key, connection);
    }
    return connection;
  }
}

function largest<T extends { readonly size: number }>(
  all: Map<unknown, T> | undefined,
): T | undefined {
  let found: T | undefined;
  for (const each of all?.values() ?? []) if (each.size >= (found?.size ?? 0)) found = each;
  return found;
}
