/**
 * One `Watch` call with many watches of a client.
 *
 * They are told apart by identifiers that we choose. A server that gives others (etcd before 3.4, its grpc-proxy) says in no order whose each is: so the
 * first watch is made alone, and where its identifier is not ours it keeps the stream for itself, while the others go elsewhere.
 */
import {
  WatchRequest,
  watchService,
  WatchCreateRequest,
  type WatchResponse,
} from '@kv/proto/watch';
import type { Timer } from '../calls/clock.js';
import type { MessageStream, StreamClient } from '../calls/raw.js';
import { isRenewable } from '../calls/token.js';
import { Lane, type LaneOwner } from './lane.js';
import { progressRequest, type LinkSettings, type OpenLink } from './link.js';
import { refusalOf } from './resumed.js';
import { SharedProgress } from './shared-progress.js';

/** Above what servers count from by themselves. */
const FIRST_WATCH_ID = 1_000n;
/** For the whole stream. */
const STREAM_WIDE = -1n;

export interface SharedStreamOptions {
  readonly raw: StreamClient;
  readonly requireLeader: boolean;
  /** A stream for one watch alone. */
  readonly openLink: OpenLink;
  /** The server gives identifiers of its own. */
  readonly onOwnIds: () => void;
  /** How long to wait for the answer to a creation; told whether it came in time. */
  readonly patienceMs: () => number;
  readonly onPatience: (wasAnswered: boolean) => void;
  /** Takes no watches any more. */
  readonly onClosed: (stream: SharedStream) => void;
}

export class SharedStream implements LaneOwner {
  readonly #options: SharedStreamOptions;
  readonly #lanes = new Set<Lane>();
  /** Asked for at the server, by identifier; and in order, as it answers, those that it has not answered. */
  readonly #byId = new Map<bigint, Lane>();
  readonly #unanswered: Lane[] = [];
  /** Those that wait until the first was made. */
  #waiting: Lane[] = [];
  readonly #abort = new AbortController();
  readonly #progress: SharedProgress;
  call: MessageStream<WatchRequest, WatchResponse> | undefined;
  #takesIds = false;
  #isClosed = false;
  /** Runs while a creation is not answered. */
  #silence: Timer | undefined;
  /** A watch that is only made for the answer to its creation. */
  #scout: Lane | undefined;
  #lastId = FIRST_WATCH_ID;
  /** The newest that an answer has named. */
  #revision = 0n;

  constructor(options: SharedStreamOptions) {
    this.#options = options;
    this.#progress = new SharedProgress(options.raw.clock, () => {
      this.#lookForLateOnes();
      this.call?.send(progressRequest);
    });
  }

  get watchCount(): number {
    return this.#lanes.size;
  }

  add(request: WatchCreateRequest, settings: LinkSettings): Lane {
    const lane = new Lane(this, request, settings);
    if (settings.signal?.aborted === true) {
      lane.end(settings.signal.reason);
      return lane;
    }
    this.#lanes.add(lane);
    this.#waiting.push(lane);
    if (this.#lanes.size === 1 && this.call === undefined) void this.#run();
    else this.#makeWaiting();
    return lane;
  }

  /** Ends with the call; never rejects. */
  async #run(): Promise<void> {
    const { raw, requireLeader } = this.#options;
    let reason: unknown;
    try {
      const { signal } = this.#abort;
      this.call = await raw.stream(watchService.watch, { signal, requireLeader });
      this.#makeWaiting();
      for await (const answer of this.call) this.#take(answer);
    } catch (error) {
      reason = error;
    }
    this.#close();
    this.#progress.stop();
    this.#silence?.cancel();
    for (const lane of this.#lanes) lane.end(reason);
  }

  #close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#options.onClosed(this);
  }

  #makeWaiting(): void {
    if (this.call === undefined) return;
    if (!this.#takesIds && this.#unanswered.length > 0) return;
    const now = this.#takesIds ? this.#waiting.length : 1;
    for (const lane of this.#waiting.splice(0, now)) this.#make(lane, lane.next);
  }

  #make(lane: Lane, startRevision: bigint): void {
    lane.watchId = this.#lastId += 1n;
    lane.askedFrom = startRevision;
    lane.made = undefined;
    this.#byId.set(lane.watchId, lane);
    this.#unanswered.push(lane);
    this.#silence ??= this.#listen();
    const value = { ...lane.request, watchId: lane.watchId, startRevision };
    this.call?.send(WatchRequest.create({ requestUnion: { $case: 'createRequest', value } }));
  }

  #listen(): Timer {
    const { raw, patienceMs } = this.#options;
    return raw.clock.after(patienceMs(), () => {
      this.#giveWay();
    });
  }

  /** The connection may be dead, or its member hang. New watches, and those that were never made, do better elsewhere. */
  #giveWay(): void {
    this.#options.onPatience(false);
    this.#close();
    for (const lane of this.#lanes) {
      if (lane.next !== lane.request.startRevision || lane.made !== undefined) continue;
      lane.end();
      this.leave(lane);
    }
  }

  #unmake({ watchId }: Lane): void {
    if (!this.#byId.delete(watchId)) return;
    const value = { watchId };
    this.call?.send(WatchRequest.create({ requestUnion: { $case: 'cancelRequest', value } }));
  }

  #take(answer: WatchResponse): void {
    const revision = answer.header?.revision ?? 0n;
    if (revision > this.#revision) this.#revision = revision;
    if (answer.created) {
      this.#created(answer, revision);
      return;
    }
    const lane = this.#byId.get(answer.watchId);
    if (lane === undefined) {
      if (answer.watchId === STREAM_WIDE && !answer.canceled) this.#progress.answered(answer);
    } else if (!answer.canceled) {
      lane.push(answer);
      if (lane.isFull) this.#moveOut(lane);
    } else if (answer.compactRevision > 0n && isAhead(lane, answer)) {
      // See `#beginAll`.
      this.#byId.delete(lane.watchId);
      this.#make(lane, lane.next);
    } else this.#ended(lane, answer);
  }

  #created(answer: WatchResponse, revision: bigint): void {
    const at = this.#unanswered.findIndex(({ watchId }) => watchId === answer.watchId);
    const [lane] = this.#unanswered.splice(Math.max(0, at), 1);
    if (lane === undefined) return;
    this.#silence?.cancel();
    this.#silence = this.#unanswered.length > 0 ? this.#listen() : undefined;
    this.#options.onPatience(true);
    if (at >= 0) this.#takesIds = true;
    else if (!answer.canceled) this.#keepFor(lane, answer.watchId);
    if (lane.isOver) {
      this.#unmake(lane);
      if (lane === this.#scout) this.#beginAll();
    } else if (answer.canceled) {
      // The token with which the stream was opened is no longer good for new watches.
      if (isRenewable(refusalOf(answer).details)) this.#close();
      this.#ended(lane, answer);
    } else {
      lane.made = { atMs: this.#options.raw.clock.monotonicMs(), revision };
      lane.push(answer);
      // One that begins in the future would keep the server from telling any progress.
      if (at >= 0 && lane.next > revision + 1n) this.#moveOut(lane);
    }
    this.#makeWaiting();
  }

  /** The server has other identifiers: one watch is all that this stream can carry. */
  #keepFor(lane: Lane, watchId: bigint): void {
    this.#byId.delete(lane.watchId);
    lane.watchId = watchId;
    this.#byId.set(watchId, lane);
    this.#options.onOwnIds();
    this.#close();
    for (const other of this.#waiting) {
      this.#lanes.delete(other);
      other.end();
    }
    this.#waiting = [];
    if (this.#lanes.size === 0) this.#end();
  }

  #ended(lane: Lane, answer: WatchResponse): void {
    this.#byId.delete(lane.watchId);
    lane.push(answer);
    lane.end();
    this.leave(lane);
  }

  /** To a stream of its own. */
  #moveOut(lane: Lane): void {
    const request = { ...lane.request, startRevision: lane.next };
    lane.goOn(Promise.resolve(this.#options.openLink(request, lane.settings)));
    this.leave(lane);
  }

  leave(lane: Lane): void {
    if (!this.#lanes.delete(lane)) return;
    this.#progress.forget(lane);
    this.#waiting = this.#waiting.filter((other) => other !== lane);
    this.#unmake(lane);
    if (this.#lanes.size > 0) return;
    this.#end();
  }

  /** Nobody watches any more. */
  #end(): void {
    this.#close();
    if (this.call === undefined) this.#abort.abort(new Error('the watch is over'));
    else this.call.cancel();
  }

  requestProgress(lane: Lane): void {
    this.#progress.want(lane);
  }

  /**
   * A watch from the revision after the newest, as after a list, begins with the next write, and until then the server tells no progress. Whether there are
   * such shows the answer to a creation: it names the newest revision.
   */
  #lookForLateOnes(): void {
    if (this.#scout !== undefined || !this.#takesIds || !this.#mayBeLate().next().value) return;
    this.#scout = new Lane(this, WatchCreateRequest.create({ key: Uint8Array.of(0) }), {});
    this.#scout.end();
    this.#make(this.#scout, 0n);
  }

  *#mayBeLate(): Generator<Lane, void, undefined> {
    for (const lane of this.#lanes) {
      const isFresh = lane.made !== undefined && lane.askedFrom === lane.next;
      if (isFresh && lane.askedFrom > this.#revision) yield lane;
    }
  }

  /** Makes them again from one revision earlier; what they have had already is left out. */
  #beginAll(): void {
    this.#scout = undefined;
    for (const lane of this.#mayBeLate()) {
      this.#unmake(lane);
      this.#make(lane, lane.next - 1n);
    }
  }
}

/** Whether history begins behind what was asked for, and not behind what the reader lacks. */
function isAhead({ askedFrom, next }: Lane, { compactRevision }: WatchResponse): boolean {
  return askedFrom < next && compactRevision <= next;
}
