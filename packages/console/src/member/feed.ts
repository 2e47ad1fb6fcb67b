/** Follows the changes of a prefix with bounded memory and CPU time, however fast the store is written. */
import { KvError, type WatchEvent } from '@kv/client/browser';
import { spanOfPrefix, type Bytes, type Span } from '@kv/ctl/browser';
import { fromBytes } from '../data/bytes.js';
import { pause } from '../data/clock.js';
import { previewOf } from '../data/value.js';
import { readPage, selectorOf } from './reads.js';
import type { Session } from './session.js';

const REVISIONS_KEPT = 100;
const CHANGES_KEPT = 4;
/** A new feed starts this many revisions in the past. */
export const FIRST_REVISIONS = 500;
/**
 * How many revisions the feed may be behind the store. It starts with the first figure, and takes the next each time that it cannot keep up, so
 * that it shows the present within seconds however large the revisions are.
 */
const REVISIONS_BEHIND = [FIRST_REVISIONS, 100, 10, 0];
/** A watch that delivers more than this within one window is closed for the length of another. */
const WINDOW_MS = 1000;
const WINDOW_EVENTS_MAX = 2000;
const WINDOW_BYTES_MAX = 4_000_000;
/** A watch that has lasted this long had caught up, so its end is a new burst of writes. */
const CALM_MS = 10_000;
const PREVIEW_BYTES = 256;

export interface KeyChange {
  readonly type: 'created' | 'changed' | 'deleted';
  readonly key: Bytes;
  readonly preview: string;
}

export interface Revision {
  readonly revision: number;
  readonly count: number;
  /** The first few of its changes. */
  readonly changes: KeyChange[];
  /** The number of earlier revisions that changed only the same key, and that this one stands for. */
  repeats: number;
}

export class Feed {
  /** Whether the store was written faster than the feed reads, so that it has left out revisions. */
  hasSkipped = false;
  /** Whether the member has responded. */
  isStarted = false;
  /** Rises with every change of the feed. */
  version = 0;
  readonly #revisions = new Map<number, Revision>();

  /** Newest first. */
  get revisions(): Revision[] {
    return this.#sorted().slice(0, REVISIONS_KEPT);
  }

  /** Rejects when the signal aborts or a request fails. Resolves at once if the user may read no key of the prefix. */
  async follow(session: Session, prefix: Bytes, signal: AbortSignal): Promise<void> {
    const spans = session.readable(spanOfPrefix(prefix));
    this.isStarted = spans.length === 0;
    await Promise.all(spans.map((span) => this.#followSpan(session, span, signal)));
  }

  async #followSpan(session: Session, span: Span, signal: AbortSignal): Promise<never> {
    let next = 0;
    for (let level = 0; ;) {
      const behind = REVISIONS_BEHIND[level] ?? 0;
      const head = Number((await readPage(session, span, { countOnly: true }, signal)).revision);
      this.isStarted = true;
      if (next > 0 && next < head - behind) this.hasSkipped = true;
      // A store that was restored from a backup is behind the feed, whose revisions then no longer exist.
      if (next > head + 1) this.#revisions.clear();
      next = Math.max(1, head - behind, next > head + 1 ? 0 : next);
      try {
        const startMs = performance.now();
        next = await this.#watch(session, span, next, signal);
        level = performance.now() - startMs > CALM_MS ? 1 : level + 1;
        await pause(WINDOW_MS, signal);
      } catch (error) {
        if (!(error instanceof KvError) || error.code !== 'compacted') throw error;
        const newest = this.revisions[0]?.revision ?? 0;
        next = error.compactRevision ?? Math.max(newest, head) + 1;
      }
    }
  }

  /** Returns the revision at which to go on, once the watch has delivered too much. */
  async #watch(
    session: Session,
    span: Span,
    startRevision: number,
    signal: AbortSignal,
  ): Promise<number> {
    let window = { startMs: performance.now(), events: 0, bytes: 0 };
    for await (const { events, revision } of session.client.watch(selectorOf(span), {
      startRevision,
      signal,
    })) {
      if (performance.now() - window.startMs > WINDOW_MS)
        window = { startMs: performance.now(), events: 0, bytes: 0 };
      this.#add(events);
      window.events += events.length;
      for (const { kv } of events) window.bytes += kv.bytes.length;
      if (window.events > WINDOW_EVENTS_MAX || window.bytes > WINDOW_BYTES_MAX) return revision + 1;
    }
    throw new Error('the watch has ended');
  }

  #add(events: readonly WatchEvent[]): void {
    for (const { type, isCreate, kv } of events) {
      const revision = kv.modRevision;
      const { count = 0, changes = [] } = this.#revisions.get(revision) ?? {};
      if (changes.length < CHANGES_KEPT) {
        changes.push({
          type: type === 'delete' ? 'deleted' : isCreate ? 'created' : 'changed',
          key: fromBytes(kv.key),
          preview: previewOf(fromBytes(kv.bytes.subarray(0, PREVIEW_BYTES)), fromBytes(kv.key)),
        });
      }
      this.#revisions.set(revision, { revision, count: count + 1, changes, repeats: 0 });
    }
    this.#collapse();
    if (this.#revisions.size > 2 * REVISIONS_KEPT) {
      const kept = this.revisions;
      this.#revisions.clear();
      for (const each of kept) this.#revisions.set(each.revision, each);
    }
    this.version++;
  }

  /** Keeps only the newest of the revisions that change one key, so that a heartbeat does not push everything else out of the feed. */
  #collapse(): void {
    const newest = new Map<Bytes, Revision>();
    for (const each of this.#sorted()) {
      const [change] = each.changes;
      if (each.count > 1 || change?.type !== 'changed') continue;
      const kept = newest.get(change.key);
      if (kept === undefined) newest.set(change.key, each);
      else {
        kept.repeats += each.repeats + 1;
        this.#revisions.delete(each.revision);
      }
    }
  }

  #sorted(): Revision[] {
    return [...this.#revisions.values()].sort((a, b) => b.revision - a.revision);
  }
}
