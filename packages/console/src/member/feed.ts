/** Follows the changes of a prefix with bounded memory and CPU time, however fast the store is written. */
import { spanOfPrefix, type Bytes, type Span } from '@kv/ctl/browser';
import { goErrorMessage } from '@kv/proto/errors';
import { nowMs, pause } from '../data/clock.js';
import { hiddenIn, type Gap, type Listed } from './listed.js';
import { readHead } from './reads.js';
import { noStream, Revisions, SILENCE_MS, UNCONFIRMED, type Revision } from './revisions.js';
import type { Session } from './session.js';
import { isProgress, overHttp, overWebSocket, watchOf, type Stream } from './streams.js';

/** A new feed starts this many revisions in the past. */
const FIRST_REVISIONS = 500;
/**
 * How many revisions the feed may be behind the store. It starts with the first figure, and takes the next each time that it cannot keep up, so
 * that it shows the present within seconds however large the revisions are.
 */
const REVISIONS_BEHIND = [FIRST_REVISIONS, 100, 10, 10, 0];
/** The feed goes beyond this figure only while the store is being written. Otherwise it would skip the newest changes of a burst that is over. */
const QUIET_LEVEL_MAX = 2;
/** A watch that delivers more than this within one window is closed for the length of another. */
const WINDOW_MS = 1000;
const WINDOW_EVENTS_MAX = 2000;
const WINDOW_BYTES_MAX = 4_000_000;
/** A watch that has lasted this long had caught up, so its end is a new burst of writes. */
const CALM_MS = 10_000;
/** A proxy can stop forwarding a stream without closing it. So each stream is replaced after this time, and must be confirmed within it. */
const STREAM_MS = 15_000;
const CHECK_MS = 250;

interface Cursor {
  readonly span: Span;
  /** The first revision that the feed does not have, or 0 at the start. */
  next: number;
}

/** Why a stream has ended. It is `unconfirmed` if it ended before the member had created its watches. */
type Ending = 'flooded' | 'compacted' | 'expired' | 'broken' | 'unconfirmed';

export class Feed {
  /** Rises with every change of the list. */
  version = 0;
  #revisions = new Revisions(1);
  #hidden: readonly Gap[] = [];
  /** The last revision of each stretch that was left out, because the store was written faster than the feed reads. */
  #skipped: number[] = [];
  /** Whether the member has confirmed the watches, and they have not broken since. */
  #isWatching = false;
  /** Whether the member has shown that the feed has all earlier changes, since its stream last broke. */
  #isConfirmed = false;
  /** Set for a stream that cannot ask for that: when it will have been silent about the past for long enough to show the list all the same. */
  #shownAtMs = Infinity;

  /** A watch delivers the oldest changes first. Until it has reached the present, the first row is not the newest change. */
  get #hasCaughtUp(): boolean {
    return this.#isConfirmed || performance.now() >= this.#shownAtMs;
  }

  get isLive(): boolean {
    return this.#isWatching && this.#hasCaughtUp;
  }

  /** Newest first. Undefined while the feed is catching up. */
  get listed(): Listed<Revision> | undefined {
    const { rows: items, gaps: older } = this.#revisions;
    const isInDoubt = !this.#isConfirmed && this.#shownAtMs < Infinity;
    if (!this.#hasCaughtUp) return undefined;
    const places = this.#holes();
    const text = `Some revisions up to ${places[0]} are left out, because there were too many. The list marks where.`;
    const skipped: Gap[] = places.length > 0 ? [{ type: 'skipped', text, places }] : [];
    return {
      items,
      gaps: [...this.#hidden, ...skipped, ...older, ...(isInDoubt ? [UNCONFIRMED] : [])],
    };
  }

  /** Rejects when the signal aborts or a request fails. Resolves at once if the user may read no key of the prefix. */
  async follow(session: Session, prefix: Bytes, signal: AbortSignal): Promise<void> {
    this.#hidden = hiddenIn(session, spanOfPrefix(prefix));
    const spans = session.readable(spanOfPrefix(prefix));
    const [first] = spans;
    if (first === undefined) {
      this.#confirm();
      return;
    }
    const cursors = spans.map((span): Cursor => ({ span, next: 0 }));
    let [stream, level, behind, headBefore] = [overWebSocket, 0, FIRST_REVISIONS, 0];
    for (;;) {
      while (isUnwanted(session, stream) && !signal.aborted) await pause(CHECK_MS, signal);
      const head = await readHead(session, first, signal);
      this.#advance(cursors, head, behind);
      const startMs = performance.now();
      const ending = await this.#watch(session, stream, cursors, head, signal);
      signal.throwIfAborted();
      if (ending === 'expired') {
        [level, behind] = [0, Infinity];
      } else if (ending === 'flooded') {
        // No stream may last long enough to confirm a quiet span, and a busy one has reached the present.
        if (cursors.some(({ next }) => next > head)) this.#confirm();
        if (performance.now() - startMs > CALM_MS) level = 1;
        else if (level < QUIET_LEVEL_MAX || head > headBefore) level++;
        headBefore = head;
        behind = REVISIONS_BEHIND[level] ?? 0;
        await pause(WINDOW_MS, signal);
      } else if (ending !== 'compacted') {
        [this.#isWatching, this.#isConfirmed, this.#shownAtMs] = [false, false, Infinity];
        behind = FIRST_REVISIONS;
        if (ending === 'broken') await pause(WINDOW_MS, signal);
        else if (stream === overHttp) throw noStream(session);
        else stream = overHttp;
      }
    }
  }

  /** Newest first. Stretches without a row between them count as one, so there are never more of them than rows. */
  #holes(): number[] {
    const { rows, from } = this.#revisions;
    return this.#skipped
      .filter((last) => last >= from)
      .sort((a, b) => b - a)
      .filter((last, at, all) => {
        const newer = all[at - 1];
        return (
          newer === undefined || rows.some(({ revision }) => last < revision && revision <= newer)
        );
      });
  }

  #confirm(): void {
    this.#isConfirmed = true;
    this.version++;
  }

  /** Moves the cursors to at most `behind` revisions before the store's present revision. */
  #advance(cursors: readonly Cursor[], head: number, behind: number): void {
    // A store that was restored from a backup is behind the feed, whose revisions then no longer exist.
    if (cursors.some(({ next }) => next === 0 || next > head + 1)) {
      this.#revisions = new Revisions(Math.max(1, head - FIRST_REVISIONS));
      [this.#skipped, this.#isConfirmed] = [[], false];
      for (const cursor of cursors) cursor.next = this.#revisions.from;
    }
    for (const cursor of cursors.filter(({ next }) => next < head - behind)) {
      cursor.next = head - behind;
      this.#skipped = [cursor.next - 1, ...this.#holes()];
    }
    this.version++;
  }

  /** Reads one stream, and moves the cursors along. Rejects if the member refuses a watch. */
  async #watch(
    session: Session,
    stream: Stream,
    cursors: readonly Cursor[],
    head: number,
    signal: AbortSignal,
  ): Promise<Ending> {
    const watches = cursors.map(({ span, next }, at) => watchOf(span, next, at));
    const seenAt = (revision: number): number | undefined =>
      revision > head ? nowMs() : undefined;
    const stop = new AbortController();
    const running = AbortSignal.any([signal, stop.signal]);
    void supervise(session, stream, stop, running);
    const silent = new Set(cursors);
    let unconfirmed = watches.length;
    let refusal: string | undefined;
    let window = { startMs: performance.now(), events: 0, bytes: 0 };
    try {
      for await (const response of stream(session, watches, running, () => !this.#isConfirmed)) {
        const { created, canceled, compactRevision, events } = response;
        if (created && canceled) refusal = goErrorMessage(response.cancelReason);
        const cursor = cursors[Number(response.watchId) - 1];
        if (cursor !== undefined && compactRevision > 0n) {
          cursor.next = Number(compactRevision);
          this.#revisions.compactedAt(cursor.next);
          return 'compacted';
        }
        if (canceled) break;
        if (created && --unconfirmed === 0) this.#isWatching = true;
        const last = events.at(-1)?.kv;
        const isAboutPast = (last?.modRevision ?? 0n) <= head;
        if (stream === overHttp && unconfirmed === 0 && isAboutPast && !this.#hasCaughtUp)
          this.#shownAtMs = performance.now() + SILENCE_MS;
        if (isProgress(response)) this.#confirm();
        if (cursor === undefined || last === undefined) continue;
        silent.delete(cursor);
        cursor.next = Number(last.modRevision) + 1;
        this.#revisions.add(events, seenAt);
        if (cursors.every(({ next }) => next > head)) this.#confirm();
        this.version++;
        if (performance.now() - window.startMs > WINDOW_MS)
          window = { startMs: performance.now(), events: 0, bytes: 0 };
        window.events += events.length;
        for (const { kv } of events) window.bytes += kv?.value.length ?? 0;
        if (window.events > WINDOW_EVENTS_MAX || window.bytes > WINDOW_BYTES_MAX) return 'flooded';
      }
    } catch {
      // If the member has gone, the read before the next stream reports that.
    } finally {
      stop.abort();
    }
    if (refusal !== undefined) throw new Error(refusal);
    if (stop.signal.reason === INTERRUPTED) return 'broken';
    if (unconfirmed > 0) return 'unconfirmed';
    if (stop.signal.reason !== EXPIRED) return 'broken';
    // A span that stayed silent had no changes up to the start of this stream. The next one need not search those revisions again.
    for (const cursor of silent) cursor.next = Math.max(cursor.next, head + 1);
    this.#confirm();
    return 'expired';
  }
}

const EXPIRED = new Error('the stream is being replaced');
const INTERRUPTED = new Error('the stream is not wanted now');

/** A stream may never notice that the member is lost. And all tabs share six HTTP connections to a host, so a hidden tab does not hold one. */
const isUnwanted = ({ link }: Session, stream: Stream): boolean =>
  link.value !== 'connected' || (stream === overHttp && document.hidden);

/** Ends a stream when its time is up, or when it is not wanted. */
async function supervise(
  session: Session,
  stream: Stream,
  stop: AbortController,
  running: AbortSignal,
): Promise<void> {
  const endMs = performance.now() + STREAM_MS;
  while (!running.aborted) {
    await pause(CHECK_MS, running);
    if (isUnwanted(session, stream)) stop.abort(INTERRUPTED);
    else if (performance.now() > endMs) stop.abort(EXPIRED);
  }
}
