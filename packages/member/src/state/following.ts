/**
 * Applies the log entries of a follower: the revisions of its source, and the changes of its leases, users and record. Like every entry,
 * they are applied as a function of the state and the entry alone, so a restart and the replay of a backup give the same store.
 */
import type { AuthState } from '@kv/auth';
import { quote, textOf, utf8 } from '@kv/base';
import { encodeLeaseRecord, leaseRecordKey, type LeaseId, type Lessor } from '@kv/lease';
import { MvccStore } from '@kv/mvcc';
import { COST_US } from '@kv/mvcc/internal';
import type { Key, PausableTxn, Steps, WorkMeter } from '@kv/mvcc';
import { isReadyFor, storedFeatures } from '../requests/features.js';
import {
  readDoubtfulTimes,
  withPeriod,
  writeDoubtfulTimes,
} from '../requests/features/doubtful-times.js';
import {
  encodeJson,
  FOLLOW_RECORD_KEY,
  FOLLOW_TABLE,
  following,
  type FollowChange,
  type FollowRecord,
} from '../requests/features/following.js';
import { eventsIn, type FollowedEvent } from '../requests/followed-events.js';
import { DONE, type Outcome } from '../requests/outcome.js';
import { endLease } from './lease.js';

/**
 * The TTL of a lease until the source has reported the real one. It counts only if the follower is promoted before then. It is long,
 * because a lease that ends too early takes a lock from its holder.
 */
const UNKNOWN_TTL_SECONDS = 3600;
const LEASE_PREFIX = 'lease/';

/** An entry of more bytes is applied in steps. A follower puts only a single revision into such an entry. */
export const SHORT_FOLLOWED_BYTES_MAX: number = 256 * 1024;

export type FollowEffect =
  | { readonly type: 'leasesChanged' }
  /** A follower has replaced its users and roles, or has begun or ceased to refuse all clients. */
  | { readonly type: 'usersReplaced' }
  | { readonly type: 'promoted' }
  /** A promotion has skipped revisions, and has compacted all before the new one. */
  | { readonly type: 'revisionsSkipped' };

type Generation = ReturnType<MvccStore['generation']>;

/** A revision that continues the store, with the offsets of its events in the entry. */
export interface CheckedRevision {
  readonly start: number;
  readonly end: number;
}

/** The outcome of an entry that was not applied completely. `result` holds the reason as text. */
export const refusedWith = (store: MvccStore, problem: string): Outcome => ({
  type: 'featureEntry',
  revision: store.revision,
  result: utf8(problem),
});

export class Following {
  /** Undefined on a member that has never followed. */
  record: FollowRecord | undefined;
  /** Whether this member is a follower that has not been promoted. */
  isOn = false;
  /** No revision above this one is applied. The replay of a backup sets it, to stop in the middle of an entry. */
  revisionMax: number = Infinity;
  readonly #store: MvccStore;
  readonly #lessor: Lessor;
  readonly #auth: AuthState;

  constructor(store: MvccStore, lessor: Lessor, auth: AuthState) {
    this.#store = store;
    this.#lessor = lessor;
    this.#auth = auth;
  }

  load(): void {
    const store = this.#store;
    const isEnabled = storedFeatures(store) !== undefined && isReadyFor(store, following);
    const row = isEnabled ? store.table(FOLLOW_TABLE).get(FOLLOW_RECORD_KEY) : undefined;
    this.#set(row && (JSON.parse(textOf(row)) as FollowRecord));
  }

  /** Returns the leases whose granted TTL the source has yet to be asked for. */
  unconfirmedLeases(): readonly LeaseId[] {
    return Array.from(this.#store.table(FOLLOW_TABLE).entries(), ([key]) => textOf(key))
      .filter((key) => key.startsWith(LEASE_PREFIX))
      .map((key) => BigInt(key.slice(LEASE_PREFIX.length)) as LeaseId);
  }

  /**
   * Checks the revision that begins at offset `start`, without writing. Returns where it ends, or the reason why it does not continue the
   * store. The versions are compared here because the store assigns its own, which would hide a difference.
   */
  *check(events: Buffer, start: number, meter: WorkMeter): Steps<CheckedRevision | string> {
    const revision = this.#store.revision + 1;
    if (!this.isOn || revision > this.revisionMax) return 'the member does not follow';
    // One revision can change a key twice.
    const changed = new Map<Key, Generation>();
    let end = start;
    for (const event of eventsIn(events, start)) {
      if (event.modRevision !== revision) {
        if (end > start) break;
        return `revision ${event.modRevision} of the source does not follow revision ${revision - 1}`;
      }
      const { key } = event;
      const before = changed.has(key) ? changed.get(key) : this.#store.generation(key);
      const problem = contradiction(event, before);
      if (problem !== undefined) return `revision ${revision} of the source ${problem}`;
      const { createRevision, version } = event;
      changed.set(key, event.isDeletion ? undefined : { createRevision, version });
      end = event.end;
      meter.spend(COST_US.lookup);
      if (meter.isSpent) yield;
    }
    return end > start ? { start, end } : `revision ${revision} of the source has no event`;
  }

  /** Writes the events of a checked revision. The caller begins and ends the request. */
  *write(
    txn: PausableTxn,
    events: Buffer,
    { start, end }: CheckedRevision,
    meter: WorkMeter,
    effects: { push(effect: FollowEffect): unknown },
  ): Steps<void> {
    for (const { isDeletion, key, value, lease } of eventsIn(events.subarray(start, end))) {
      if (isDeletion) txn.deleteRange({ type: 'single', key });
      else {
        // A lease without keys may have been revoked and granted again, with the same ID and another TTL.
        if (lease !== 0n && (this.#lessor.find(lease)?.keyCount ?? 0) === 0) {
          if (!this.#lessor.has(lease)) this.#setTtl(txn, lease, UNKNOWN_TTL_SECONDS);
          txn.table(FOLLOW_TABLE).put(markOf(lease), Uint8Array.of(1));
          effects.push({ type: 'leasesChanged' });
        }
        txn.put(key, value, lease);
      }
      meter.spend(COST_US.record + COST_US.lookup + value.length * COST_US.byte);
      if (meter.isSpent) yield;
    }
  }

  change(
    txn: PausableTxn,
    { set, leases = [], users, lagged }: FollowChange,
    effects: { push(effect: FollowEffect): unknown },
  ): Outcome {
    const before = this.record;
    if (before === undefined || !this.isOn) {
      return refusedWith(this.#store, 'the member does not follow');
    }
    for (const [id, ttlSeconds] of leases) this.#confirm(txn, BigInt(id) as LeaseId, ttlSeconds);
    if (leases.length > 0) effects.push({ type: 'leasesChanged' });
    if (users !== undefined) this.#replaceUsers(txn, users);
    if (lagged !== undefined) {
      const meta = txn.bucket('meta');
      writeDoubtfulTimes(meta, withPeriod(readDoubtfulTimes(meta), lagged));
    }
    const isPromoted = set?.promotedMs !== undefined;
    const after = { ...before, ...set, ...(isPromoted && { promotedRevision: txn.revision }) };
    txn.table(FOLLOW_TABLE).put(FOLLOW_RECORD_KEY, encodeJson(after));
    this.#set(after);
    if (users !== undefined || after.isLocked !== before.isLocked) {
      effects.push({ type: 'usersReplaced' });
    }
    if (isPromoted) effects.push({ type: 'promoted' });
    if (isPromoted && set.promotedBump !== undefined) {
      MvccStore.skipRevisions(txn, set.promotedBump);
      effects.push({ type: 'revisionsSkipped' });
    }
    return DONE;
  }

  #set(record: FollowRecord | undefined): void {
    this.record = record;
    this.isOn = record !== undefined && record.promotedMs === undefined;
  }

  #confirm(txn: PausableTxn, id: LeaseId, ttlSeconds: number): void {
    txn.table(FOLLOW_TABLE).delete(markOf(id));
    const lease = this.#lessor.find(id);
    if (ttlSeconds > 0) {
      if (lease?.ttlSeconds !== ttlSeconds) this.#setTtl(txn, id, ttlSeconds);
      // A lease that still has keys stays, because the revision that deletes them has not arrived yet.
    } else if (lease?.keyCount === 0) endLease(txn, this.#lessor, id);
  }

  #setTtl(txn: PausableTxn, id: LeaseId, ttlSeconds: number): void {
    const lessor = this.#lessor;
    const keys = lessor.has(id) ? lessor.revoke(id) : [];
    const lease = lessor.grant(id, ttlSeconds);
    for (const key of keys) lessor.attach(id, key);
    txn.bucket('lease').put(leaseRecordKey(id), encodeLeaseRecord(lease));
  }

  #replaceUsers(txn: PausableTxn, users: NonNullable<FollowChange['users']>): void {
    for (const name of ['auth', 'authUsers', 'authRoles'] as const) {
      const bucket = txn.bucket(name);
      for (const [key] of [...bucket.entries()]) bucket.delete(key);
      for (const [key, value] of users[name]) {
        bucket.put(Buffer.from(key, 'base64'), Buffer.from(value, 'base64'));
      }
    }
    this.#auth.load((name) => txn.bucket(name));
  }
}

const markOf = (id: LeaseId): Uint8Array => utf8(`${LEASE_PREFIX}${id}`);

/** Returns how an event contradicts the state of its key, or undefined if it does not. */
function contradiction(event: FollowedEvent, before: Generation): string | undefined {
  const name = (): string => quote(Buffer.from(event.key, 'latin1').toString());
  if (event.isDeletion) {
    return before === undefined ? `deletes ${name()}, which the follower does not have` : undefined;
  }
  const version = (before?.version ?? 0) + 1;
  const createRevision = before?.createRevision ?? event.modRevision;
  if (event.version === version && event.createRevision === createRevision) return undefined;
  return `gives ${name()} version ${event.version} and create revision ${event.createRevision}, but the follower expects ${version} and ${createRevision}`;
}
