/**
 * The buffering of one call, shared by all transports: the handler's callbacks, the messages that wait while it has paused, the decision
 * when it must stop writing and may go on (rule 7 of `handler.ts`), and the count of both directions in the memory budget.
 */
import type { BudgetAccount } from '@kv/load';
import { MESSAGE_BYTES, UNCOUNTED_BYTES } from './budget/costs.js';

/** The transport's side of a {@link StreamBuffer}. */
export interface StreamBufferHost {
  /** No callback is called once this is false. */
  readonly open: boolean;
  /** A callback of the handler threw. */
  handlerThrew(error: unknown): void;
  /** The handler has received a message of this size. */
  delivered?(bytes: number): void;
  /** The handler has resumed and has received all that waited: read from the client again. */
  readMore?(): void;
}

/** Stands for the end of the client's messages. */
const HALF_CLOSE = Symbol('half-close');

export class StreamBuffer {
  onMessage: ((message: Uint8Array) => void) | undefined;
  onHalfClose: (() => void) | undefined;
  onDrain: (() => void) | undefined;
  /** Where the buffered bytes are counted. Undefined if the transport counts them for the whole connection. */
  account: BudgetAccount | undefined;
  readonly #host: StreamBufferHost;
  readonly #bufferedBytesMax: number;
  readonly #later: (callback: () => void) => void;
  /** Most streams never pause, and so never need the array. */
  #inbox: (Uint8Array | typeof HALF_CLOSE)[] | undefined;
  #inboxBytes = 0;
  #bufferedBytes = 0;
  #isPaused = false;
  #isBlocked = false;

  /** `later` runs a callback after the running code has returned. */
  constructor(
    host: StreamBufferHost,
    bufferedBytesMax: number,
    later: (callback: () => void) => void = queueMicrotask,
  ) {
    this.#host = host;
    this.#bufferedBytesMax = bufferedBytesMax;
    this.#later = later;
  }

  /** Whether a message would be delivered at once. Any callback may change it. */
  isReading(): boolean {
    return this.#host.open && !this.#isPaused && this.#inbox === undefined;
  }

  /** Whether messages wait for the handler. */
  get hasUnread(): boolean {
    return this.#inbox !== undefined;
  }

  /** Bytes that the handler has written and the client has not taken. */
  get bufferedBytes(): number {
    return this.#bufferedBytes;
  }

  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    if (!this.#isPaused) return;
    this.#isPaused = false;
    this.#later(() => {
      this.#deliverInbox();
    });
  }

  /** A message of the client, borrowed. It is delivered now, or copied until the handler resumes. */
  receive(message: Uint8Array): void {
    if (this.isReading()) this.deliver(message);
    else if (this.#host.open) {
      (this.#inbox ??= []).push(new Uint8Array(message));
      this.#inboxBytes += MESSAGE_BYTES + message.length;
      this.#count();
    }
  }

  /** The client's half-close, which is delivered after its messages. */
  receiveEnd(): void {
    if (this.isReading()) this.deliverEnd();
    else if (this.#host.open) (this.#inbox ??= []).push(HALF_CLOSE);
  }

  /** Delivers a message even if the handler has paused. For the request of a client that sends only one (rule 6). */
  deliver(message: Uint8Array): void {
    if (!this.#host.open) return;
    try {
      this.onMessage?.(message);
    } catch (error) {
      this.#host.handlerThrew(error);
    }
    this.#host.delivered?.(message.length);
  }

  deliverEnd(): void {
    this.#run(this.onHalfClose);
  }

  /**
   * The handler has written, and now `bufferedBytes` wait for the client. Returns whether it may write more. While memory is short
   * (`shouldWait`), it may only as long as the client takes everything.
   */
  wrote(bufferedBytes: number, shouldWait = false): boolean {
    this.#bufferedBytes = bufferedBytes;
    if (bufferedBytes === 0) return !this.#isBlocked;
    this.#count();
    this.#isBlocked ||=
      bufferedBytes > this.#bufferedBytesMax || shouldWait || this.account?.shouldWait === true;
    return !this.#isBlocked;
  }

  /** The client has taken something, and `bufferedBytes` are left. `isHeldBack` keeps the handler blocked all the same. */
  taken(bufferedBytes: number, isHeldBack = false): void {
    this.#bufferedBytes = bufferedBytes;
    this.#count();
    this.account?.progress();
    // Half empty, so that a handler that refills on drain keeps the client busy meanwhile.
    if (!this.#isBlocked || isHeldBack || bufferedBytes > this.#bufferedBytesMax / 2) return;
    this.#isBlocked = false;
    // The transport is emptying its queue right now, so the handler may write only afterwards.
    this.#later(() => {
      if (!this.#isBlocked) this.#run(this.onDrain);
    });
  }

  /** The call is over: drops the messages that the handler has not received. */
  dropUnread(): void {
    this.#inbox = undefined;
    this.#inboxBytes = 0;
    this.#count();
  }

  #deliverInbox(): void {
    while (this.#inbox !== undefined && this.#host.open && !this.#isPaused) {
      const next = this.#inbox.shift();
      if (this.#inbox.length === 0) this.#inbox = undefined;
      if (next === HALF_CLOSE) this.deliverEnd();
      else if (next !== undefined) {
        this.#inboxBytes -= MESSAGE_BYTES + next.length;
        this.#count();
        this.account?.progress();
        this.deliver(next);
      }
    }
    if (this.isReading()) this.#host.readMore?.();
  }

  #count(): void {
    const bytes = this.#inboxBytes + this.#bufferedBytes;
    this.account?.hold(bytes < UNCOUNTED_BYTES ? 0 : bytes);
  }

  #run(callback: (() => void) | undefined): void {
    if (!this.#host.open) return;
    try {
      callback?.();
    } catch (error) {
      this.#host.handlerThrew(error);
    }
  }
}
