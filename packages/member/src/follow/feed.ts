/**
 * One watch of all keys on one member of the source, and the revisions that it has delivered but the follower has not applied yet. A feed
 * never reconnects, so all its revisions come from one history.
 */
import { bufferOver, counterFromHalves, errorOf } from '@kv/base';
import { ResponseHeader, WatchRequest, watchService } from '@kv/proto';
import { lengthFieldSize, WireReader, WireType } from '@kv/wire';
import { EVENTS_FIELD, eventsIn } from '../requests/followed-events.js';
import { SHORT_FOLLOWED_BYTES_MAX } from '../state/following.js';
import { FollowError, type SourceEndpoint } from './ports.js';
import type { SourceMembers } from './source-members.js';

/** The field numbers of `WatchResponse`. */
const Response = { header: 1, canceled: 4, compactRevision: 5, cancelReason: 6 } as const;

/** The WAL takes at most 256 MiB between two syncs. */
const REVISION_BYTES_MAX: number = 192 * 1024 * 1024;
/** The memory of a waiting revision beside its bytes. */
const OVERHEAD_BYTES = 150;

export interface FeedRevision {
  readonly revision: number;
  readonly events: Buffer;
}

export class Feed {
  readonly endpoint: SourceEndpoint;
  /** The newest revision that has arrived. */
  newest = 0;
  readonly #members: SourceMembers;
  readonly #bytesMax: number;
  readonly #ending = new AbortController();
  readonly #waiting: FeedRevision[] = [];
  #bytes = 0;
  #error: Error | undefined;
  #wakeTaker: (() => void) | undefined;
  #wakeReader: (() => void) | undefined;

  /** Watches from revision `from`, inclusive. */
  constructor(members: SourceMembers, endpoint: SourceEndpoint, from: number, bytesMax: number) {
    this.endpoint = endpoint;
    this.#members = members;
    this.#bytesMax = bytesMax;
    void this.#read(from);
  }

  /** Waits for the next revision, and returns it without taking it. Once the watch has ended and none is left, it throws the reason. */
  async peek(): Promise<FeedRevision> {
    for (;;) {
      const [first] = this.#waiting;
      if (first !== undefined) return first;
      if (this.#error !== undefined) throw this.#error;
      await new Promise<void>((resolve) => {
        this.#wakeTaker = resolve;
      });
    }
  }

  /** Removes the waiting revisions up to `revision`, inclusive. */
  dropThrough(revision: number): void {
    const after = this.#waiting.findIndex((each) => each.revision > revision);
    this.#remove(after < 0 ? this.#waiting.length : after);
  }

  /** Removes the events for one log entry: as many whole revisions as are applied at once, or a single larger one. */
  take(): Buffer {
    let count = 0;
    let bytes = 0;
    for (const { events } of this.#waiting) {
      bytes += events.length;
      if (count > 0 && bytes > SHORT_FOLLOWED_BYTES_MAX) break;
      count++;
    }
    const taken = this.#remove(count).map(({ events }) => events);
    return taken.length === 1 ? (taken[0] as Buffer) : Buffer.concat(taken);
  }

  /** Ends the watch. The revisions that have arrived can still be taken. */
  end(error: Error): void {
    this.#error ??= error;
    this.#ending.abort();
    this.#wakeTaker?.();
    this.#wakeReader?.();
  }

  /** Ends the watch and discards what has arrived. */
  abort(error: Error): void {
    this.#remove(this.#waiting.length);
    this.#error = error;
    this.end(error);
  }

  #remove(count: number): readonly FeedRevision[] {
    const removed = this.#waiting.splice(0, count);
    for (const { events } of removed) this.#bytes -= events.length + OVERHEAD_BYTES;
    if (this.#bytes <= this.#bytesMax) this.#wakeReader?.();
    return removed;
  }

  async #read(from: number): Promise<void> {
    // Fragments are not asked for, because the time that etcd takes to cut a response is quadratic in the events of a fragment.
    const all = Uint8Array.of(0);
    const request = WatchRequest.create({
      requestUnion: {
        $case: 'createRequest',
        value: { key: all, rangeEnd: all, startRevision: BigInt(from) },
      },
    });
    const { signal } = this.#ending;
    try {
      for await (const message of this.endpoint.stream(watchService.watch, request, signal)) {
        if (this.#error !== undefined) return;
        this.#receive(bufferOver(message));
        this.#wakeTaker?.();
        if (this.#bytes <= this.#bytesMax) continue;
        await new Promise<void>((resolve) => {
          this.#wakeReader = resolve;
        });
      }
      this.end(new FollowError('unavailable', `${this.endpoint.url}: the watch has ended`));
    } catch (error) {
      this.end(errorOf(error));
    }
  }

  #receive(message: Buffer): void {
    const { url } = this.endpoint;
    const reader = new WireReader(message);
    let start: number | undefined;
    let isCanceled = false;
    let compacted = 0;
    let reason = '';
    while (start === undefined && reader.next()) {
      const { from, to } = reader;
      if (reader.is(Response.header, WireType.length)) {
        this.#members.checkHeader(this.endpoint, ResponseHeader.decode(message.subarray(from, to)));
      } else if (reader.is(Response.canceled, WireType.varint)) isCanceled = reader.low !== 0;
      else if (reader.is(Response.compactRevision, WireType.varint)) {
        compacted = counterFromHalves(reader.low, reader.high);
      } else if (reader.is(Response.cancelReason, WireType.length)) {
        reason = message.toString('utf8', from, to);
      } else if (reader.is(EVENTS_FIELD, WireType.length)) {
        start = to - lengthFieldSize(EVENTS_FIELD, to - from);
      }
    }
    if (compacted > 0) {
      throw new FollowError('gap', `the source has compacted up to revision ${compacted}`);
    }
    if (isCanceled) throw new FollowError('unavailable', `${url} has ended the watch: ${reason}`);
    if (start !== undefined) this.#split(message, start);
  }

  /** A response that was not cut into fragments holds whole revisions. Nothing of a malformed one is kept. */
  #split(message: Buffer, first: number): void {
    const spans: { revision: number; start: number; end: number }[] = [];
    for (const { modRevision, end } of eventsIn(message, first)) {
      const last = spans.at(-1);
      if (last?.revision === modRevision) last.end = end;
      else spans.push({ revision: modRevision, start: last?.end ?? first, end });
    }
    for (const { revision, start, end } of spans) {
      if (end - start > REVISION_BYTES_MAX) {
        throw new FollowError('gap', `revision ${revision} is too large for one log entry`);
      }
      this.#waiting.push({ revision, events: message.subarray(start, end) });
      this.#bytes += end - start + OVERHEAD_BYTES;
      this.newest = revision;
    }
  }
}
