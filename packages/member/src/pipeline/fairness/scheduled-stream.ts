/**
 * Wraps a stream, so that each of its messages is handled only when the scheduler allows it. Once a few messages are
 * queued, the stream is paused, and HTTP/2 flow control holds back the rest. The handler may therefore get those few
 * messages after it has paused the stream itself.
 */
import type { Entry, Scheduler, Work, WorkKind, WorkQueue } from '@kv/load';
import { StreamCallWrapper, type RpcError, type StreamCall } from '@kv/rpc';
import { rpcErrorOf } from '../status.js';
import { QUEUED_BYTES, type HandlerFailed } from './scheduled-call.js';
import { park, unpark } from './parked-bytes.js';

/**
 * The stream is paused once this many bytes of its messages are queued, which is about 60 small messages. With room for
 * only one, a stream that renews thousands of leases would get one renewal per event-loop iteration.
 */
const WAITING_BYTES_MAX: number = 16 * 1024;

export class ScheduledStream extends StreamCallWrapper {
  readonly #scheduler: Scheduler;
  readonly #kind: WorkKind;
  readonly #failed: HandlerFailed;
  #handlerCancel: (() => void) | undefined;
  #waitingBytes = 0;
  #isPausedByHandler = false;
  #hasEnded = false;
  /**
   * The scheduler queue that holds this stream's waiting messages. Later messages join the same queue even if the
   * stream's user changes, so that they keep their order.
   */
  #queue: WorkQueue | undefined;
  /** The places of the waiting messages in that queue, oldest first. */
  #entries: (Entry | undefined)[] | undefined;

  constructor(inner: StreamCall, scheduler: Scheduler, kind: WorkKind, failed: HandlerFailed) {
    super(inner);
    this.#scheduler = scheduler;
    this.#kind = kind;
    this.#failed = failed;
  }

  override onMessage(callback: (message: Uint8Array) => void): void {
    this.inner.onMessage((message) => {
      const startedMs = this.#scheduler.begin(this.#kind, this.peer);
      if (startedMs !== undefined) {
        callback(message);
        this.#scheduler.finish(this.#kind, startedMs);
        return;
      }
      const copy = park(message);
      this.#postpone(QUEUED_BYTES + copy.length, () => {
        callback(unpark(copy));
      });
    });
  }

  override onHalfClose(callback: () => void): void {
    this.inner.onHalfClose(() => {
      if (this.#waitingBytes === 0) callback();
      else this.#postpone(QUEUED_BYTES, callback);
    });
  }

  override pause(): void {
    this.#isPausedByHandler = true;
    this.inner.pause();
  }

  override resume(): void {
    this.#isPausedByHandler = false;
    if (this.#waitingBytes === 0) this.inner.resume();
  }

  #postpone(bytes: number, deliver: () => void): void {
    const work: Work = {
      bytes,
      run: () => {
        this.#waitingBytes -= bytes;
        this.#onTaken();
        this.#deliver(deliver);
      },
      refuse: () => {
        this.#abort();
      },
    };
    if (this.#waitingBytes > 0 && this.#queue !== undefined) this.#queue.add(work, 0);
    else this.#queue = this.#scheduler.enqueue(this, this.#kind, work);
    this.#waitingBytes += bytes;
    if (this.#entries !== undefined) this.#entries.push(this.#queue.newest);
    else {
      this.#entries = [this.#queue.newest];
      this.inner.onCancel(this.#onCancel.bind(this));
    }
    if (this.#waitingBytes >= WAITING_BYTES_MAX) this.inner.pause();
  }

  /** Most streams are idle most of the time, so they keep nothing for waiting messages while they have none. */
  #onTaken(): void {
    this.#entries?.shift();
    if (this.#entries?.length !== 0) return;
    this.#entries = undefined;
    if (this.#handlerCancel !== undefined) this.inner.onCancel(this.#handlerCancel);
  }

  #onCancel(): void {
    this.#dropWaiting();
    this.#handlerCancel?.();
  }

  #dropWaiting(): void {
    for (const entry of this.#entries ?? []) this.#queue?.remove(entry);
    this.#entries = undefined;
  }

  #deliver(deliver: () => void): void {
    if (this.cancelled) return;
    try {
      deliver();
    } catch (error) {
      this.#failed(this, error);
    }
    if (this.#waitingBytes === 0 && !this.#isPausedByHandler) this.inner.resume();
  }

  /** Fails the whole stream when a queued message is refused, because a stream must not skip a message. */
  #abort(): void {
    if (this.cancelled) return;
    this.fail(rpcErrorOf('tooManyRequests'));
    this.#handlerCancel?.();
  }

  override get cancelled(): boolean {
    return this.#hasEnded || this.inner.cancelled;
  }

  override onCancel(callback: () => void): void {
    this.#handlerCancel = callback;
    // While messages wait, the inner call has a callback that drops them first.
    if (this.#entries === undefined) this.inner.onCancel(callback);
  }

  override end(): void {
    this.#hasEnded = true;
    this.#dropWaiting();
    this.inner.end();
  }

  override fail(error: RpcError): void {
    this.#hasEnded = true;
    this.#dropWaiting();
    this.inner.fail(error);
  }
}
