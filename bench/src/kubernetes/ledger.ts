/**
 * The model that events and lists are checked against. It replays the acknowledged writes in the order of their revisions. An event
 * may arrive before the response to its write, so the check runs between the measured phases, when no write is in flight.
 */
import type { Listing } from './listing.js';
import { differenceOf, tombstone } from './records.js';
import type { EventRecord, KeyRecord } from './records.js';
import { perResource } from './resources.js';
import type { Resource } from './resources.js';
import type { WatchLog } from './watch-log.js';

export interface Acknowledged {
  /** Undefined for a key that no watcher and no list covers. */
  readonly resource: Resource | undefined;
  readonly key: string;
  readonly isDelete: boolean;
  readonly valueBytes: number;
  readonly valueCrc: number;
  readonly lease: bigint;
}

interface Lease {
  readonly expiresMs: number;
  readonly keys: string[];
}

/** The events of one watcher that are being checked, and the position of the next one. */
interface Reader {
  readonly log: WatchLog;
  readonly events: readonly EventRecord[];
  at: number;
}

export class Ledger {
  /** The highest revision that was acknowledged, in all and for each resource. */
  latest: number;
  readonly latestOf: Record<Resource, number> = perResource(() => 0);
  /** What has been checked so far. */
  readonly checked: { events: number; listed: number; expired: number } = {
    events: 0,
    listed: 0,
    expired: 0,
  };
  readonly #writes = new Map<number, Acknowledged>();
  readonly #leases = new Map<bigint, Lease>();
  readonly #stored = perResource(() => new Map<string, KeyRecord>());
  #replayed: number;

  /** The store has no keys of the workload at `revision`. */
  constructor(revision: number) {
    this.latest = revision;
    this.#replayed = revision;
  }

  /** `expiresMs` is the earliest time at which the lease may expire, on the clock of the watch logs. */
  grant(lease: bigint, expiresMs: number): void {
    this.#leases.set(lease, { expiresMs, keys: [] });
  }

  /** `latestBefore` is the value that `latest` had when the write was sent. */
  acknowledge(write: Acknowledged, revision: number, latestBefore: number): void {
    if (revision <= latestBefore || this.#writes.has(revision)) {
      throw new Error(`the write of ${write.key} got revision ${revision}, which is not new`);
    }
    this.#writes.set(revision, write);
    this.latest = Math.max(this.latest, revision);
    const { resource } = write;
    if (resource !== undefined)
      this.latestOf[resource] = Math.max(this.latestOf[resource], revision);
  }

  /**
   * Throws unless the watchers received exactly the changes since the last check, up to `revision`, and each list is exactly the
   * content of the store at its revision. All watchers must have reached `revision`.
   */
  check(revision: number, logs: readonly WatchLog[], listings: readonly Listing[]): void {
    if (revision < this.latest) {
      throw new Error(`the store is at revision ${revision}, but ${this.latest} was acknowledged`);
    }
    const stray = listings.find(
      (list) => list.revision < this.#replayed || list.revision > revision,
    );
    if (stray !== undefined) {
      throw new Error(`${stray.name} is at the impossible revision ${stray.revision}`);
    }
    const all = logs.map((log): Reader => ({ log, events: log.takeThrough(revision), at: 0 }));
    const readers = perResource((resource) => all.filter(({ log }) => log.resource === resource));
    for (;;) {
      for (const list of listings) if (list.revision === this.#replayed) this.#checkList(list);
      if (this.#replayed === revision) break;
      this.#replayed += 1;
      const write = this.#writes.get(this.#replayed);
      this.#writes.delete(this.#replayed);
      if (write === undefined) this.#replayExpiry(readers.events);
      else if (write.resource !== undefined) {
        this.#expect(readers[write.resource], this.#apply(write.resource, write));
      }
    }
    for (const { log, events, at } of all) {
      const extra = events[at];
      if (extra !== undefined) throw unexpected(log, extra);
    }
  }

  #apply(resource: Resource, write: Acknowledged): EventRecord {
    const { key, valueBytes, valueCrc, lease } = write;
    if (write.isDelete) return this.#delete(resource, key);
    const prevKv = this.#stored[resource].get(key);
    const modRevision = this.#replayed;
    const createRevision = prevKv?.createRevision ?? modRevision;
    const version = (prevKv?.version ?? 0) + 1;
    const kv = { key, createRevision, modRevision, version, valueBytes, valueCrc, lease };
    this.#stored[resource].set(key, kv);
    if (lease !== 0n) {
      const attached = this.#leases.get(lease)?.keys;
      if (attached === undefined) throw new Error(`${key} was written on a lease that had expired`);
      attached.push(key);
    }
    return { isDelete: false, kv, prevKv };
  }

  #delete(resource: Resource, key: string): EventRecord {
    const prevKv = this.#stored[resource].get(key);
    this.#stored[resource].delete(key);
    return { isDelete: true, kv: tombstone(key, this.#replayed), prevKv };
  }

  /**
   * A revision without a write must be the expiry of a lease. An event says which lease it is, and the ledger then requires that its
   * time was up and that every watcher saw all of its keys deleted.
   */
  #replayExpiry(readers: readonly Reader[]): void {
    const revision = this.#replayed;
    const witness = readers.find(({ events, at }) => events[at]?.kv.modRevision === revision);
    const key = witness?.events[witness.at]?.kv.key ?? '';
    const id = this.#stored.events.get(key)?.lease ?? 0n;
    const lease = this.#leases.get(id);
    if (lease === undefined) {
      throw new Error(`revision ${revision} is neither an acknowledged write nor a lease's expiry`);
    }
    for (const { log } of readers) {
      const earlyMs = lease.expiresMs - (log.deletedAtMs.get(revision) ?? lease.expiresMs);
      if (earlyMs > 0)
        throw new Error(`the lease of ${key} expired ${Math.ceil(earlyMs)} ms early`);
    }
    this.#leases.delete(id);
    for (const attached of lease.keys.sort())
      this.#expect(readers, this.#delete('events', attached));
    this.checked.expired += lease.keys.length;
  }

  #expect(readers: readonly Reader[], expected: EventRecord): void {
    const { key, modRevision } = expected.kv;
    for (const reader of readers) {
      const { log } = reader;
      const event = reader.events[reader.at++];
      if (event === undefined || event.kv.modRevision > modRevision) {
        throw new Error(`${log.name} missed the event of ${key} at revision ${modRevision}`);
      }
      if (event.kv.modRevision < modRevision) throw unexpected(log, event);
      const problem = problemOf(event, expected);
      if (problem !== undefined) {
        throw new Error(
          `${log.name} received a wrong event for ${key} at revision ${modRevision}: ${problem}`,
        );
      }
      this.checked.events += 1;
    }
  }

  /** The keys of a list are distinct, so it is complete if each is right and their number is. */
  #checkList({ name, resource, records, revision }: Listing): void {
    const stored = this.#stored[resource];
    for (const record of records) {
      const difference = differenceOf(record, stored.get(record.key));
      if (difference !== undefined) {
        throw new Error(`${name} at revision ${revision} is wrong: ${record.key} ${difference}`);
      }
    }
    if (records.length !== stored.size) {
      throw new Error(
        `${name} at revision ${revision} has ${records.length} of ${stored.size} keys`,
      );
    }
    this.checked.listed += records.length;
  }
}

function problemOf(event: EventRecord, expected: EventRecord): string | undefined {
  if (event.isDelete !== expected.isDelete) return 'it has the wrong type';
  const ofKv = differenceOf(event.kv, expected.kv);
  if (ofKv !== undefined) return `kv ${ofKv}`;
  const ofPrevKv = differenceOf(event.prevKv, expected.prevKv);
  return ofPrevKv && `prev_kv ${ofPrevKv}`;
}

function unexpected(log: WatchLog, { kv }: EventRecord): Error {
  return new Error(
    `${log.name} received an extra event for ${kv.key} at revision ${kv.modRevision}`,
  );
}
