/**
 * The watches of all callers with one identity, on one stream to a member.
 *
 * Each watcher starts with a watch of its own, so that the member itself creates or refuses it. Once two watches on the
 * same keys have reached the same revision, one takes over the watchers of both, and the other is cancelled. A broken
 * stream is reopened at any member, and each watch resumes at the first revision that one of its watchers lacks.
 */
import { KvError } from '@kv/client/raw';
import type { CallMetadata, MessageStream, RawClient } from '@kv/client/raw';
import { watchService } from '@kv/proto';
import { findWatchCancelReasonKey, type WatchCancelReasonKey } from '@kv/proto/errors';
import { RpcCode, RpcError } from '@kv/rpc';
import { rawMethod, statusOf } from '../upstream.js';
import { WatchAnswer } from './answer.js';
import { Source } from './source.js';
import type { Watcher, WatcherHome, WatcherOwner } from './watcher.js';

/** Translates the messages between the proxy's clients and the members. */
export interface WatchTranslation {
  readonly request?: (bytes: Uint8Array) => Uint8Array;
  readonly response?: (bytes: Uint8Array) => Uint8Array;
}

export interface LinkOptions {
  readonly client: RawClient;
  readonly metadata: CallMetadata;
  readonly translation: WatchTranslation;
  /** Called when the last watcher has left, so that the link can be dropped. */
  readonly onIdle: () => void;
}

/** A caller that requires a leader gets "no leader" this long after the last member became unreachable. */
const LEADERLESS_MS = 5_000;
const RETRY_MS_FIRST = 50;
const RETRY_MS_MAX = 2_000;
/** Requests for progress that come within this time are sent as one, so that a flood of them does not pile up before the member. */
const PROGRESS_INTERVAL_MS = 5;
const method = rawMethod(watchService.watch);
const same = (bytes: Uint8Array): Uint8Array => bytes;
/** After these statuses, the stream is reopened. Any other status is passed on to the watchers. */
const PASSING: readonly number[] = [RpcCode.unavailable, RpcCode.internal, RpcCode.cancelled];
/** A new login cures these refusals. Tokens expire while a watch is open, and only the caller has the password. */
const NEEDS_LOGIN: readonly (WatchCancelReasonKey | undefined)[] = [
  'invalidAuthToken',
  'authOldRevision',
  'userEmpty',
];
const LOG_IN_AGAIN = new RpcError(
  RpcCode.unavailable,
  'the proxy could not resume a watch with the token of this stream; log in again, and watch from the last revision',
);

export class Link implements WatcherHome {
  readonly #options: LinkOptions;
  readonly #sources = new Set<Source>();
  /** For each name, a watch that has caught up. The others of that name merge with it. */
  readonly #keepers = new Map<string, Source>();
  readonly #where = new Map<Watcher, Source>();
  /** The watches that the member has confirmed, by their IDs. `#unanswered` has the others, in order of creation. */
  readonly #byId = new Map<bigint, Source>();
  #unanswered: Source[] = [];
  readonly #wantProgress = new Set<WatcherOwner>();
  readonly #closing = new AbortController();
  #stream: MessageStream<Uint8Array, Uint8Array> | undefined;
  #progressRequest: 'none' | 'sent' | 'due' = 'none';
  /** The last header that the member has sent. */
  header: Uint8Array = new Uint8Array(0);
  /** The number of responses that the members did not have to send because watches were shared. */
  sharedAnswers = 0;

  constructor(options: LinkOptions) {
    this.#options = options;
  }

  /** Watchers beyond the first of each watch. */
  get sharingCount(): number {
    return this.#where.size - this.#sources.size;
  }

  add(watcher: Watcher): void {
    const source = new Source(watcher);
    watcher.home = this;
    this.#where.set(watcher, source);
    this.#sources.add(source);
    if (this.#stream !== undefined) this.#create(source);
    else if (this.#sources.size === 1) void this.#run();
  }

  remove(watcher: Watcher): void {
    const source = this.#where.get(watcher);
    this.#where.delete(watcher);
    source?.watchers.delete(watcher);
    if (source?.watchers.size === 0) this.#drop(source);
  }

  requestProgress(owner: WatcherOwner): void {
    this.#wantProgress.add(owner);
    if (this.#progressRequest === 'none') this.#askForProgress();
    else this.#progressRequest = 'due';
  }

  #askForProgress(): void {
    this.#send({ requestUnion: { $case: 'progressRequest', value: {} } });
    this.#progressRequest = 'sent';
    setTimeout(() => {
      if (this.#progressRequest === 'due') this.#askForProgress();
      else this.#progressRequest = 'none';
    }, PROGRESS_INTERVAL_MS).unref();
  }

  #create(source: Source): void {
    this.#unanswered.push(source);
    const { request = same } = this.#options.translation;
    this.#stream?.send(request(source.create()));
  }

  #drop(source: Source): void {
    this.#sources.delete(source);
    if (this.#keepers.get(source.name) === source) this.#keepers.delete(source.name);
    if (source.id !== undefined) this.#cancel(source.id);
    if (this.#sources.size > 0) return;
    this.#closing.abort();
    this.#options.onIdle();
  }

  #cancel(watchId: bigint): void {
    this.#byId.delete(watchId);
    this.#send({ requestUnion: { $case: 'cancelRequest', value: { watchId } } });
  }

  #send(request: Parameters<typeof watchService.watch.request.encode>[0]): void {
    this.#stream?.send(watchService.watch.request.encode(request));
  }

  async #run(): Promise<void> {
    const { signal } = this.#closing;
    const isOpen = (): boolean => !signal.aborted;
    for (let pauseMs = RETRY_MS_FIRST; isOpen(); pauseMs = Math.min(RETRY_MS_MAX, 2 * pauseMs)) {
      try {
        this.#stream = await this.#open();
        this.#byId.clear();
        this.#keepers.clear();
        this.#unanswered = [];
        for (const source of this.#sources) this.#create(source);
        if (this.#wantProgress.size > 0) this.#askForProgress();
        for await (const bytes of this.#stream) {
          pauseMs = RETRY_MS_FIRST;
          this.#receive(bytes);
        }
      } catch (error) {
        if (isOpen() && !isPassing(error)) this.#fail(statusOf(error));
      }
      this.#stream = undefined;
      if (isOpen()) await this.#options.client.pause(pauseMs, signal).catch(() => undefined);
    }
  }

  async #open(): Promise<MessageStream<Uint8Array, Uint8Array>> {
    const { client, metadata } = this.#options;
    const leaderless = new AbortController();
    const wantsLeader = metadata.some(([name, value]) => name === 'hasleader' && value === 'true');
    const timer = setTimeout(() => {
      const noLeader = new RpcError(RpcCode.unavailable, 'etcdserver: no leader');
      if (wantsLeader) leaderless.abort(noLeader);
    }, LEADERLESS_MS);
    try {
      const signal = AbortSignal.any([this.#closing.signal, leaderless.signal]);
      return await client.stream(method, { metadata, signal });
    } finally {
      clearTimeout(timer);
    }
  }

  #receive(bytes: Uint8Array): void {
    const { response = same } = this.#options.translation;
    const answer = new WatchAnswer(response(bytes));
    this.header = answer.header;
    const source = answer.created ? this.#unanswered.shift() : this.#byId.get(answer.watchId);
    if (source === undefined) {
      if (answer.isProgress) this.#progress(answer);
      return;
    }
    if (answer.created && NEEDS_LOGIN.includes(findWatchCancelReasonKey(answer.cancelReason))) {
      // A watcher that was never confirmed gets the refusal itself, as it would from a member.
      for (const { id, owner } of [...source.watchers])
        if (id !== undefined) owner.fail(LOG_IN_AGAIN);
    }
    if (!this.#sources.has(source)) {
      // The watch has no watchers left, but could not be cancelled until this response gave its ID.
      if (answer.created && !answer.canceled) this.#cancel(answer.watchId);
      return;
    }
    this.sharedAnswers += source.watchers.size - 1;
    for (const slow of source.take(answer)) {
      this.#where.delete(slow);
      slow.home = undefined;
      slow.owner.fellBehind(slow);
    }
    if (answer.canceled) {
      for (const watcher of source.watchers) this.#where.delete(watcher);
      source.watchers.clear();
      source.id = undefined;
      this.#byId.delete(answer.watchId);
    } else if (answer.created) this.#byId.set(answer.watchId, source);
    if (source.watchers.size === 0) this.#drop(source);
    else this.#share(source);
  }

  /** Merges two watches that would deliver the same events from now on. */
  #share(source: Source): void {
    const keeper = this.#keepers.get(source.name);
    if (keeper === source || (keeper !== undefined && this.#merge(keeper, source))) return;
    if (source.isCurrent && (keeper === undefined || this.#merge(source, keeper)))
      this.#keepers.set(source.name, source);
  }

  /** Returns false, without any effect, if a watcher would miss an event. */
  #merge(keeper: Source, leaver: Source): boolean {
    if (!keeper.canAbsorb(leaver)) return false;
    for (const watcher of leaver.watchers) {
      keeper.watchers.add(watcher);
      this.#where.set(watcher, keeper);
    }
    leaver.watchers.clear();
    this.#drop(leaver);
    return true;
  }

  #progress(answer: WatchAnswer): void {
    for (const owner of this.#wantProgress) owner.progress(answer);
    this.#wantProgress.clear();
  }

  #fail(status: RpcError): void {
    // A member may refuse an old token for the whole stream, and Go's client would not resume after that status.
    if (status.code === RpcCode.unauthenticated) {
      for (const { id, owner } of [...this.#where.keys()]) {
        if (id !== undefined) owner.fail(LOG_IN_AGAIN);
      }
    }
    const owners = new Set(Array.from(this.#where.keys(), ({ owner }) => owner));
    for (const owner of owners) owner.fail(status);
  }
}

function isPassing(error: unknown): boolean {
  if (!(error instanceof KvError)) return false;
  return error.code !== 'noLeader' && PASSING.includes(error.grpcCode ?? -1);
}
