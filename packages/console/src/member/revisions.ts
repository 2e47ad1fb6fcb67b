/** The rows of Changes: collects them from the events of watches, and reads those of the past page by page. */
import { ALL_KEYS, keyAfter, spanOfPrefix, type Bytes, type Span } from '@kv/ctl/browser';
import { goErrorMessage } from '@kv/proto/errors';
import { Event_EventType, type Event } from '@kv/proto/watch';
import { fromBytes } from '../data/bytes.js';
import { previewOf } from '../data/value.js';
import { gapIf, hiddenIn, type Gap, type Listed } from './listed.js';
import { readHead } from './reads.js';
import type { Session } from './session.js';
import { isProgress, overHttp, overWebSocket, watchOf, type Stream } from './streams.js';

const PAGE_ROWS = 100;
const CHANGES_KEPT = 4;
const PREVIEW_BYTES = 256;
/** A watch reads only forwards. So an older page is searched in windows of this many revisions, each before the last, until it is full. */
const WINDOWS = [500, 2000, 8000, 32_000];
const READ_MS_MAX = 60_000;
/** Over HTTP the member cannot be asked whether it has sent everything, so this much silence ends a read. */
export const SILENCE_MS = 1500;

/** Why no stream of changes opens. A last survivor that has stepped aside refuses watches, and no proxy is to blame for that. */
export const noStream = ({ status }: Session): Error =>
  new Error(
    !status.value.hasLeader
      ? 'The console cannot follow changes until this member knows a leader.'
      : 'The console cannot follow changes, because neither a WebSocket nor a streamed response reaches it. If there is a proxy, let it forward WebSockets.',
  );

export const UNCONFIRMED: Gap = {
  type: 'unavailable',
  text: 'No WebSocket reaches the member, so it cannot confirm that it has sent all earlier changes.',
};

export interface KeyChange {
  readonly type: 'created' | 'changed' | 'deleted';
  readonly key: Bytes;
  readonly preview: string;
}

export interface Revision {
  readonly revision: number;
  count: number;
  /** The first few of its changes. */
  readonly changes: KeyChange[];
  /** From the first to the last key that it has changed. */
  span: { readonly start: Bytes; readonly end: Bytes };
  /** When the page received it, if it was written while the page watched. */
  readonly seenMs: number | undefined;
  /** The number of earlier revisions that changed only the same key, and that this one stands for. */
  repeats: number;
  /** The earliest revision that the row stands for. */
  earliest: number;
}

/** Keeps the newest page of the revisions that it is given. */
export class Revisions {
  /** The first revision that the rows cover. */
  from: number;
  /** Whether the store has no revision before `from`. */
  #isCompacted = false;
  readonly #rows = new Map<number, Revision>();

  constructor(from: number) {
    this.from = from;
  }

  /** Newest first. */
  get rows(): Revision[] {
    return [...this.#rows.values()].sort((a, b) => b.revision - a.revision);
  }

  /** What lies before the rows. */
  get gaps(): Gap[] {
    const { from } = this;
    if (this.#isCompacted)
      return gapIf(true, 'unavailable', `History before revision ${from} was compacted.`);
    // Revision 1 is the empty store.
    if (from <= 2) return [];
    return [{ type: 'cutOff', text: `This list goes back to revision ${from}.`, next: from - 1 }];
  }

  compactedAt(revision: number): void {
    [this.from, this.#isCompacted] = [revision, true];
    this.#dropOld();
  }

  /** `seenAt` gives the time of a revision, if the caller knows it. */
  add(events: readonly Event[], seenAt?: (revision: number) => number | undefined): void {
    for (const { type, kv } of events) {
      if (kv === undefined) continue;
      const [revision, key] = [Number(kv.modRevision), fromBytes(kv.key)];
      const end = keyAfter(key);
      const row = this.#rows.get(revision) ?? {
        revision,
        count: 0,
        changes: [],
        span: { start: key, end },
        seenMs: seenAt?.(revision),
        repeats: 0,
        earliest: revision,
      };
      this.#rows.set(revision, row);
      row.count++;
      if (key < row.span.start) row.span = { ...row.span, start: key };
      if (end > row.span.end) row.span = { ...row.span, end };
      if (row.changes.length === CHANGES_KEPT) continue;
      const isCreate = kv.createRevision === kv.modRevision;
      row.changes.push({
        type: type === Event_EventType.DELETE ? 'deleted' : isCreate ? 'created' : 'changed',
        key,
        preview: previewOf(fromBytes(kv.value.subarray(0, PREVIEW_BYTES)), key),
      });
    }
    this.#collapse();
    const surplus = this.rows[PAGE_ROWS];
    if (surplus !== undefined && surplus.revision >= this.from) {
      [this.from, this.#isCompacted] = [surplus.revision + 1, false];
    }
    this.#dropOld();
  }

  #dropOld(): void {
    for (const revision of this.#rows.keys()) if (revision < this.from) this.#rows.delete(revision);
  }

  /** Keeps only the newest of the revisions that change one key, so that a heartbeat does not push everything else out of the list. */
  #collapse(): void {
    const newest = new Map<Bytes, Revision>();
    for (const each of this.rows) {
      const [change] = each.changes;
      if (each.count > 1 || change?.type !== 'changed') continue;
      const kept = newest.get(change.key);
      if (kept === undefined) newest.set(change.key, each);
      else {
        kept.repeats += each.repeats + 1;
        kept.earliest = Math.min(kept.earliest, each.earliest);
        this.#rows.delete(each.revision);
      }
    }
  }
}

interface Window {
  readonly spans: readonly Span[];
  readonly from: number;
  /** It must not be beyond the store's revision. */
  readonly until: number;
}

interface Read {
  readonly revisions: Revisions;
  /** Whether the member has shown that there are no further events in the window. */
  readonly isConfirmed: boolean;
}

/** Reads a page of the changes of a prefix up to a revision. `head` is the member's revision, if the user may read any of the keys. */
export async function readChanges(
  session: Session,
  prefix: Bytes,
  last: number,
  signal: AbortSignal,
): Promise<Listed<Revision> & { readonly head?: number }> {
  const hidden = hiddenIn(session, spanOfPrefix(prefix));
  const spans = session.readable(spanOfPrefix(prefix));
  if (spans[0] === undefined) return { items: [], gaps: hidden };
  const head = await readHead(session, spans[0], signal);
  let until = Math.min(last, head);
  const items: Revision[] = [];
  let [older, isConfirmed]: [Gap[], boolean] = [[], true];
  for (const size of WINDOWS) {
    const read = await readWindow(
      session,
      { spans, from: Math.max(1, until - size + 1), until },
      signal,
    );
    items.push(...read.revisions.rows);
    isConfirmed &&= read.isConfirmed;
    older = read.revisions.gaps;
    if (older[0]?.type !== 'cutOff' || items.length >= PAGE_ROWS) break;
    until = read.revisions.from - 1;
  }
  return { items, gaps: [...hidden, ...older, ...(isConfirmed ? [] : [UNCONFIRMED])], head };
}

/** Returns a span with all readable keys that a revision has changed. A watch finds them without a scan of the store. */
export async function spanOfRevision(
  session: Session,
  revision: number,
  signal: AbortSignal,
): Promise<Span> {
  const window = { spans: session.readable(ALL_KEYS), from: revision, until: revision };
  const { revisions, isConfirmed } = await readWindow(session, window, signal);
  return (isConfirmed ? revisions.rows[0]?.span : undefined) ?? ALL_KEYS;
}

async function readWindow(session: Session, window: Window, signal: AbortSignal): Promise<Read> {
  const read =
    (await readOver(overWebSocket, session, window, signal)) ??
    (await readOver(overHttp, session, window, signal));
  if (read === undefined) throw noStream(session);
  return read;
}

/** Resolves with undefined if this kind of stream does not reach the member. */
async function readOver(
  stream: Stream,
  session: Session,
  window: Window,
  signal: AbortSignal,
): Promise<Read | undefined> {
  const { spans, from, until } = window;
  const revisions = new Revisions(from);
  const watches = spans.map((span, at) => watchOf(span, from, at));
  const open = new Set(watches.map(({ watchId }) => watchId));
  const stop = new AbortController();
  const running = AbortSignal.any([signal, stop.signal, AbortSignal.timeout(READ_MS_MAX)]);
  let silence: ReturnType<typeof setTimeout> | undefined;
  let [isReached, compactRevision] = [false, 0];
  let refusal: string | undefined;
  try {
    for await (const response of stream(session, watches, running, () => true)) {
      isReached = true;
      compactRevision = Number(response.compactRevision);
      if (response.created && response.canceled) refusal = goErrorMessage(response.cancelReason);
      if (response.canceled || compactRevision > 0) break;
      revisions.add(response.events.filter(({ kv }) => (kv?.modRevision ?? 0n) <= until));
      if ((response.events.at(-1)?.kv?.modRevision ?? 0n) >= until) open.delete(response.watchId);
      if (open.size === 0 || isProgress(response)) return { revisions, isConfirmed: true };
      clearTimeout(silence);
      if (stream === overHttp)
        silence = setTimeout(() => {
          stop.abort();
        }, SILENCE_MS);
    }
  } catch {
    if (stop.signal.aborted) return { revisions, isConfirmed: false };
  } finally {
    clearTimeout(silence);
    stop.abort();
  }
  signal.throwIfAborted();
  if (!isReached) return undefined;
  if (compactRevision === 0) throw new Error(refusal ?? 'The member did not send all changes.');
  const rest =
    compactRevision > until
      ? { revisions: new Revisions(from), isConfirmed: true }
      : await readWindow(session, { spans, from: compactRevision, until }, signal);
  if (rest.revisions.from <= compactRevision) rest.revisions.compactedAt(compactRevision);
  return rest;
}
