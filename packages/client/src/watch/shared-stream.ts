/**
 * One `Watch` stream that carries many watches of a client.
 *
 * The client chooses the watch IDs. A server that assigns its own (etcd before 3.4, and its grpc-proxy) may confirm
 * watches in any order, so its IDs cannot be matched to the requests. The first watch is therefore created alone. If it
 * gets another ID than it asked for, it keeps the stream for itself, and the other watches move to other streams.
 *
 * The others are created through a window. Otherwise thousands of requests would hold up every later call on a slow link, and all of them would be
 * sent again if the stream broke.
 */
import { COMBINE_REVISIONS } from '@kv/proto/combine-revisions';
import {
  WatchRequest,
  watchService,
  WatchCreateRequest,
  type WatchResponse,
} from '@kv/proto/watch';
import type { Timer } from '../calls/clock.js';
import type { ClientStream, StreamClient } from '../calls/raw.js';
import { isRenewable } from '../calls/token.js';
import { Lane, type LaneOwner } from './lane.js';
import { progressRequest, type LinkSettings, type OpenLink } from './link.js';
import { refusalOf } from './resumed.js';
import { SharedProgress } from './shared-progress.js';

/** This is above the first IDs that a server assigns itself, so the two cannot be confused. */
const FIRST_WATCH_ID = 1_000n;
/** The limit on create requests that have had no response. */
const CREATING_MAX = 64;
/** The watch ID of a response that applies to the whole stream. */
const STREAM_WIDE = -1n;

export interface SharedStreamOptions {
  readonly raw: StreamClient;
  readonly requireLeader: boolean;
  /** Opens a stream for one watch alone. */
  readonly openLink: OpenLink;
  /** Called if the server assigns its own watch IDs. */
  readonly onOwnIds: () => void;
  /** The time limit for the response to a create request. `onPatience` is called with whether the response came in time. */
  readonly patienceMs: () => number;
  readonly onPatience: (wasAnswered: boolean) => void;
  /** Called when the stream accepts no more watches. */
  readonly onClosed: (stream: SharedStream) => void;
}

export class SharedStream implements LaneOwner {
  readonly #options: SharedStreamOptions;
  readonly #lanes = new Set<Lane>();
  /**
   * The watches that were requested from the server, by ID. `#unanswered` has those that it has not confirmed yet, in
   * order of their requests.
   */
  readonly #byId = new Map<bigint, Lane>();
  readonly #unanswered: Lane[] = [];
  /** The watches that wait for room in the window, with the revision at which each is to start. */
  readonly #waiting = new Map<Lane, bigint>();
  readonly #abort = new AbortController();
  readonly #progress: SharedProgress;
  call: ClientStream<WatchRequest, WatchResponse> | undefined;
  #takesIds = false;
  #isClosed = false;
  /** Runs while a create request has no response. */
  #silence: Timer | undefined;
  /** A watch that is created only to learn the current revision from the response. */
  #scout: Lane | undefined;
  #lastId = FIRST_WATCH_ID;
  /** The highest revision in any response so far. */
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
    this.#waiting.set(lane, lane.next);
    if (this.#lanes.size === 1 && this.call === undefined) void this.#run();
    else this.#makeWaiting();
    return lane;
  }

  /** Reads the stream until it ends. Never rejects. */
  async #run(): Promise<void> {
    const { raw, requireLeader } = this.#options;
    let reason: unknown;
    try {
      const { signal } = this.#abort;
      const metadata = [[COMBINE_REVISIONS, 'true']] as const;
      this.call = await raw.stream(watchService.watch, { signal, requireLeader, metadata });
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
    const creatingMax = this.#takesIds ? CREATING_MAX : 1;
    for (const [lane, startRevision] of this.#waiting) {
      if (this.#unanswered.length >= creatingMax) return;
      this.#waiting.delete(lane);
      this.#make(lane, startRevision);
    }
  }

  /** Creates a watch again that the server no longer has. */
  #remake(lane: Lane, startRevision: bigint): void {
    lane.made = undefined;
    this.#waiting.set(lane, startRevision);
    this.#makeWaiting();
  }

  #make(lane: Lane, startRevision: bigint): void {
    lane.watchId = this.#lastId += 1n;
    lane.askedFrom = startRevision;
    this.#byId.set(lane.watchId, lane);
    this.#unanswered.push(lane);
    this.#silence ??= this.#listen();
    const value = { ...lane.request, watchId: lane.watchId, startRevision };
    this.call?.send(WatchRequest.create({ requestUnion: { $case: 'createRequest', value } }));
  }

  #listen(): Timer | undefined {
    return this.call?.whenOverdue(this.#options.patienceMs(), () => {
      this.#giveWay();
    });
  }

  /**
   * The connection may be dead, or its member may hang. New watches, and those that were never created, move to another
   * stream.
   */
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
      this.#remake(lane, lane.next);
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
      // The token with which the stream was opened is no longer valid for new watches.
      if (isRenewable(refusalOf(answer).details)) this.#close();
      this.#ended(lane, answer);
    } else {
      lane.made = { atMs: this.#options.raw.clock.monotonicMs(), revision };
      lane.push(answer);
      // A watch that starts at a future revision would keep the server from sending progress notifications on this
      // stream.
      if (at >= 0 && lane.next > revision + 1n) this.#moveOut(lane);
    }
    this.#makeWaiting();
  }

  /** The server assigns its own IDs, so this stream can carry only this one watch. */
  #keepFor(lane: Lane, watchId: bigint): void {
    this.#byId.delete(lane.watchId);
    lane.watchId = watchId;
    this.#byId.set(watchId, lane);
    this.#options.onOwnIds();
    this.#close();
    for (const other of this.#waiting.keys()) {
      this.#lanes.delete(other);
      other.end();
    }
    this.#waiting.clear();
    if (this.#lanes.size === 0) this.#end();
  }

  #ended(lane: Lane, answer: WatchResponse): void {
    this.#byId.delete(lane.watchId);
    lane.push(answer);
    lane.end();
    this.leave(lane);
  }

  /** Moves the watch to a stream of its own. */
  #moveOut(lane: Lane): void {
    const request = { ...lane.request, startRevision: lane.next };
    lane.goOn(Promise.resolve(this.#options.openLink(request, lane.settings)));
    this.leave(lane);
  }

  leave(lane: Lane): void {
    if (!this.#lanes.delete(lane)) return;
    this.#progress.forget(lane);
    this.#waiting.delete(lane);
    this.#unmake(lane);
    if (this.#lanes.size > 0) return;
    this.#end();
  }

  /** Ends the stream after its last watch has left. */
  #end(): void {
    this.#close();
    if (this.call === undefined) this.#abort.abort(new Error('the watch is over'));
    else this.call.cancel();
  }

  requestProgress(lane: Lane): void {
    this.#progress.want(lane);
  }

  /**
   * A watch from the revision after the current one, as after a listing, starts only with the next write. Until then
   * the server sends no progress notifications. To find such watches, this creates a throwaway watch, whose response
   * has the current revision.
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

  /** Recreates those watches one revision earlier. Their buffers drop the events that they have already seen. */
  #beginAll(): void {
    this.#scout = undefined;
    for (const lane of this.#mayBeLate()) {
      this.#unmake(lane);
      this.#remake(lane, lane.next - 1n);
    }
  }
}

/**
 * Whether the compaction has removed only the extra revision that `#beginAll` requested, and nothing that the reader
 * still needs.
 */
function isAhead({ askedFrom, next }: Lane, { compactRevision }: WatchResponse): boolean {
  return askedFrom < next && compactRevision <= next;
}
