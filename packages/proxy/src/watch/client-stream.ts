/** `etcdserverpb.Watch` as clients of the proxy see it: one stream with any number of watchers. */
import type { BudgetAccount, MemoryBudget } from '@kv/load';
import { WatchResponse, watchService } from '@kv/proto';
import type { WatchCreateRequest, WatchRequest } from '@kv/proto';
import type { RpcError, StreamCall } from '@kv/rpc';
import { SHED } from '../relay.js';
import { canceledAnswer, type WatchAnswer } from './answer.js';
import type { Link } from './link.js';
import { Watcher, type WatcherOwner } from './watcher.js';

/** A client with more than this many unread bytes gets no new events until it has read them. */
const WAITING_BYTES_MAX = 4 * 1024 * 1024;
/**
 * The limit on create requests that no member has responded to. At the limit, the proxy stops reading from the client.
 */
const UNANSWERED_MAX = 1_000;
/** The objects of a watcher and of its watch at the member. */
const WATCHER_BYTES = 1024;
/** The keys are held in the request, in the name of the watch, and on their way to the member. */
const COPIES_OF_KEYS = 4;
/** Clients expect a header in every response. */
const EMPTY_HEADER: Uint8Array = Uint8Array.of(0x0a, 0);
const NO_ROOM =
  'the proxy has no memory for another watcher of this client; cancel some watchers, or give the proxy more memory';

const bytesOf = ({ key, rangeEnd, filters }: WatchCreateRequest): number =>
  WATCHER_BYTES + COPIES_OF_KEYS * (key.length + rangeEnd.length + 2 * filters.length);

export class ClientStream implements WatcherOwner {
  readonly #call: StreamCall;
  readonly #linkOf: () => Link;
  readonly #watchers = new Map<bigint, Watcher>();
  readonly #unanswered = new Set<Watcher>();
  /** The IDs that the client has chosen for those. */
  readonly #requestedIds = new Set<bigint>();
  readonly #behind = new Set<Watcher>();
  #nextId = 0n;
  readonly #account: BudgetAccount;
  /** The client is not read while one of these holds. */
  #hasManyUnanswered = false;
  #hasUnreadResponses = false;

  /** `linkOf` returns the link that callers with this identity share. */
  constructor(call: StreamCall, linkOf: () => Link, budget: MemoryBudget) {
    this.#account = budget.open({
      client: call.peer.address,
      what: 'watchers',
      shed: () => {
        this.fail(SHED);
      },
    });
    this.#call = call;
    this.#linkOf = linkOf;
    call.onMessage((message) => {
      this.#receive(message);
    });
    call.onDrain(() => {
      for (const watcher of this.#behind) this.#linkOf().add(watcher);
      this.#behind.clear();
      this.#hasUnreadResponses = false;
      this.#resumeIfFree();
    });
    call.onCancel(() => {
      this.#end();
    });
  }

  #receive(message: Uint8Array): void {
    const { requestUnion: request } = this.#decode(message);
    switch (request?.$case) {
      case 'createRequest':
        this.#create(request.value);
        break;
      case 'cancelRequest':
        this.#cancel(request.value.watchId);
        break;
      case 'progressRequest':
        this.#requestProgress();
        break;
      case undefined:
        break;
    }
  }

  /** Frees the watchers if the message is malformed: the transport then ends the call without a cancellation. */
  #decode(message: Uint8Array): WatchRequest {
    try {
      return watchService.watch.request.decode(message);
    } catch (error) {
      this.#end();
      throw error;
    }
  }

  #create(borrowed: WatchCreateRequest): void {
    if (borrowed.watchId !== 0n && this.#isTaken(borrowed.watchId)) {
      this.#refuse('mvcc: duplicate watch ID provided on the WatchStream');
      return;
    }
    if (!this.#account.reserve(bytesOf(borrowed))) {
      this.#refuse(NO_ROOM);
      return;
    }
    const [key, rangeEnd] = [new Uint8Array(borrowed.key), new Uint8Array(borrowed.rangeEnd)];
    const watcher = new Watcher(this, { ...borrowed, key, rangeEnd });
    this.#unanswered.add(watcher);
    if (borrowed.watchId !== 0n) this.#requestedIds.add(borrowed.watchId);
    this.#linkOf().add(watcher);
    if (this.#unanswered.size < UNANSWERED_MAX) return;
    this.#hasManyUnanswered = true;
    this.#call.pause();
  }

  #refuse(cancelReason: string): void {
    const [known] = this.#watchers.values();
    const refusal = WatchResponse.create({
      watchId: -1n,
      created: true,
      canceled: true,
      cancelReason,
    });
    const header = known?.home?.header ?? EMPTY_HEADER;
    this.write(Buffer.concat([header, watchService.watch.response.encode(refusal)]));
  }

  #isTaken(id: bigint): boolean {
    return this.#watchers.has(id) || this.#requestedIds.has(id);
  }

  /** Asks through the link that the watchers are on. A link that is made for nothing else would never be closed. */
  #requestProgress(): void {
    if (this.#watchers.size > this.#behind.size) this.#linkOf().requestProgress(this);
  }

  #cancel(id: bigint): void {
    const watcher = this.#watchers.get(id);
    if (watcher === undefined) return;
    const header = watcher.home?.header ?? new Uint8Array(0);
    this.forget(watcher);
    watcher.home?.remove(watcher);
    this.write(canceledAnswer(header, id));
  }

  #answered(watcher: Watcher): void {
    if (this.#unanswered.delete(watcher)) this.#requestedIds.delete(watcher.request.watchId);
    if (!this.#hasManyUnanswered || this.#unanswered.size >= UNANSWERED_MAX / 2) return;
    this.#hasManyUnanswered = false;
    this.#resumeIfFree();
  }

  #resumeIfFree(): void {
    if (!this.#hasManyUnanswered && !this.#hasUnreadResponses) this.#call.resume();
  }

  nameOf(watcher: Watcher): bigint {
    this.#answered(watcher);
    let id = watcher.request.watchId;
    if (id === 0n) {
      while (this.#isTaken(this.#nextId)) this.#nextId += 1n;
      id = this.#nextId++;
    }
    this.#watchers.set(id, watcher);
    return id;
  }

  write(answer: Uint8Array): boolean {
    if (this.#call.write(answer)) return true;
    // Every request causes a response, so a client that reads none must not be read either.
    this.#hasUnreadResponses = true;
    this.#call.pause();
    return this.#call.bufferedBytes < WAITING_BYTES_MAX;
  }

  fellBehind(watcher: Watcher): void {
    this.#behind.add(watcher);
  }

  forget(watcher: Watcher): void {
    this.#account.release(bytesOf(watcher.request));
    this.#answered(watcher);
    this.#behind.delete(watcher);
    if (watcher.id !== undefined) this.#watchers.delete(watcher.id);
  }

  progress({ bytes }: WatchAnswer): void {
    // A client that has not received all events must not get a progress notification.
    if (this.#behind.size === 0 && this.#unanswered.size === 0) this.write(bytes);
  }

  fail(status: RpcError): void {
    this.#end();
    this.#call.fail(status);
  }

  #end(): void {
    this.#account.close();
    const all = [...this.#watchers.values(), ...this.#unanswered];
    this.#watchers.clear();
    this.#unanswered.clear();
    this.#requestedIds.clear();
    this.#behind.clear();
    for (const watcher of all) watcher.home?.remove(watcher);
  }
}
