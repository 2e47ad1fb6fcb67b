/** Decides whether a new watch continues the history that the follower has. */
import { bufferOver } from '@kv/base';
import type { Key, MvccStore } from '@kv/mvcc';
import { KeyValue, kvService, RangeRequest } from '@kv/proto';
import { invariant } from '@kv/wire';
import { eventsIn } from '../requests/followed-events.js';
import type { Feed } from './feed.js';
import type { FollowerParts } from './parts.js';
import { FollowError, wireKeyIn, type SourceEndpoint } from './ports.js';
import { PROBE, REQUEST_TIMEOUT_MS } from './source-members.js';

/** The last change of each key in one revision, in order. A compaction at that revision removes the earlier ones. */
class LastChanges {
  readonly #changes = new Map<Key, string>();

  get isEmpty(): boolean {
    return this.#changes.size === 0;
  }

  add(
    key: Key,
    put?: { createRevision: number; version: number; lease: bigint; value: Buffer },
  ): void {
    const text =
      put && `${put.createRevision} ${put.version} ${put.lease} ${put.value.toString('latin1')}`;
    this.#changes.delete(key);
    this.#changes.set(key, text ?? 'deleted');
  }

  equals(other: LastChanges): boolean {
    if (this.#changes.size !== other.#changes.size) return false;
    const theirs = other.#changes.entries();
    for (const [key, text] of this.#changes) {
      const [theirKey, theirText] = theirs.next().value ?? [];
      if (key !== theirKey || text !== theirText) return false;
    }
    return true;
  }
}

/** Whether this member has compacted `revision` away. */
export async function hasCompacted(endpoint: SourceEndpoint, revision: number): Promise<boolean> {
  if (revision < 1) return false;
  const request = RangeRequest.create({ ...PROBE, revision: BigInt(revision), serializable: true });
  try {
    await endpoint.call(kvService.range, request, REQUEST_TIMEOUT_MS);
    return false;
  } catch (error) {
    const key = wireKeyIn(error);
    if (key === 'compacted' || key === 'futureRevision') return key === 'compacted';
    throw error;
  }
}

export function wentBack(found: number, own: number): FollowError {
  const text = `the source is at revision ${found}, but the follower has revision ${own}`;
  return new FollowError('diverged', text);
}

export class Resumption {
  readonly #parts: FollowerParts;

  constructor(parts: FollowerParts) {
    this.#parts = parts;
  }

  /** Throws unless the endpoint belongs to the source, and the source has at least the follower's revision. */
  async checkSource(endpoint: SourceEndpoint): Promise<void> {
    const { members, context } = this.#parts;
    await members.statusOf(endpoint);
    const own = context.state.store.revision;
    const found = await members.revisionAt(endpoint);
    if (found < own) throw wentBack(found, own);
  }

  /** Throws unless the feed repeats the follower's newest revision exactly. Afterwards the feed holds only later revisions. */
  async compareNewest(feed: Feed): Promise<void> {
    const { store } = this.#parts.context.state;
    const { revision } = store;
    const own = await this.#changesAt(store);
    // The first revision of a store has no event, and neither has one to which a restore has bumped it.
    if (own.isEmpty) return;
    const theirs = new LastChanges();
    let first = await feed.peek();
    for (; first.revision < revision; first = await feed.peek()) feed.dropThrough(revision - 1);
    if (first.revision === revision) {
      for (const event of eventsIn(first.events))
        theirs.add(event.key, event.isDeletion ? undefined : event);
    }
    feed.dropThrough(revision);
    if (own.equals(theirs)) return;
    // etcd 3.5.17 can lose the deletions of its compact revision, so a difference at that revision proves nothing.
    if (await hasCompacted(feed.endpoint, revision - 1)) {
      throw new FollowError('gap', `the source has compacted revision ${revision}`);
    }
    const text = `revision ${revision} has other events at ${feed.endpoint.url} than in the follower`;
    throw new FollowError('diverged', text);
  }

  async #changesAt(store: MvccStore): Promise<LastChanges> {
    const changes = new LastChanges();
    const cursor = store.history({ range: { type: 'all' }, from: store.revision, inParts: true });
    for (;;) {
      const batch = cursor.next();
      invariant('events' in batch, 'the newest revision is never compacted away');
      for (const { type, kv } of batch.events) {
        if (type === 'delete') changes.add(kv.key);
        else changes.add(kv.key, { ...kv, value: bufferOver(KeyValue.decode(kv.encoded).value) });
      }
      if (batch.done) return changes;
      await new Promise<void>((resolve) => {
        this.#parts.clock.soon(resolve);
      });
    }
  }
}
