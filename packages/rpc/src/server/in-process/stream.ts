/** A streaming call inside the process: the handler's end and the caller's, with backpressure in both directions. */
import type { MemoryBudget } from '@kv/load';
import { RpcCode, RpcError } from '../../errors.js';
import type { StreamCall, StreamHandler } from '../handler.js';
import type { Route } from '../grpc/routes.js';
import { openStreamAccount } from '../budget/stream-account.js';
import { StreamBuffer } from '../stream-buffer.js';
import { Outgoing } from './outgoing.js';
import { InProcessCall } from './call.js';
import type { InProcessOptions, OnHandlerError } from './call.js';

/** The caller's end. Reading it to its end, leaving the loop over it, or `cancel` frees it. One reader only. */
export interface CallerStream extends AsyncIterable<Uint8Array> {
  /** Resolves when the handler has received the message, which is borrowed until then, or when the call has ended. */
  send(message: Uint8Array): Promise<void>;
  /** No more messages from the caller. */
  finish(): void;
  cancel(): void;
}

/** The properties of a stream that depend on its method and its transport. */
export interface InProcessStreamKind {
  readonly handler: StreamHandler;
  /** The caller may send more than one message. */
  readonly requestStream: boolean;
  readonly bufferedBytesMax: number;
  readonly budget: MemoryBudget | undefined;
  /** Why a message of the caller is refused. */
  readonly refusal: (message: Uint8Array) => RpcError | undefined;
}

export class InProcessStream extends InProcessCall implements StreamCall, CallerStream {
  readonly #kind: InProcessStreamKind;
  readonly buffer: StreamBuffer;
  readonly #outgoing: Outgoing;
  /** The messages of a caller that may send only one, until its half-close. */
  #only: Uint8Array[] = [];
  /** Senders that wait until the handler has received all messages. */
  readonly #senders: (() => void)[] = [];
  #started = false;

  constructor(
    route: Route,
    kind: InProcessStreamKind,
    options: InProcessOptions,
    onHandlerError: OnHandlerError,
  ) {
    super(route, options, onHandlerError);
    this.#kind = kind;
    this.buffer = new StreamBuffer(this, kind.bufferedBytesMax);
    this.#outgoing = new Outgoing(this.buffer);
    if (kind.budget !== undefined) {
      this.buffer.account = openStreamAccount(kind.budget, options.peer.address, this);
    }
    if (this.isWanted() && kind.requestStream) this.#start();
    this.watch();
  }

  // The caller's end.

  send(message: Uint8Array): Promise<void> {
    if (!this.open) return Promise.resolve();
    const refusal = this.#kind.refusal(message);
    if (refusal !== undefined) {
      this.cancelWith(refusal);
      return Promise.resolve();
    }
    this.route.observer?.received(message.length);
    if (this.#started) this.buffer.receive(message);
    else this.#only.push(message);
    if (this.#started && !this.buffer.hasUnread) return Promise.resolve();
    return new Promise((resolve) => {
      this.#senders.push(resolve);
    });
  }

  finish(): void {
    if (!this.open) return;
    if (this.#started) this.buffer.receiveEnd();
    else this.#startWithOnly();
  }

  [Symbol.asyncIterator](): AsyncIterator<Uint8Array> {
    return this.#outgoing.read(() => {
      this.cancel();
    });
  }

  override abandon(error: RpcError): void {
    super.abandon(error);
    this.#outgoing.drop(error);
  }

  // The handler's end.

  get bufferedBytes(): number {
    return this.buffer.bufferedBytes;
  }

  write(message: Uint8Array): boolean {
    if (!this.open) return false;
    this.route.observer?.sent(message.length);
    return this.#outgoing.write(message);
  }

  end(): void {
    this.settle(undefined);
  }

  delivered(): void {
    if (!this.buffer.hasUnread) this.#wakeSenders();
  }

  readMore(): void {
    this.#wakeSenders();
  }

  protected override over(error: RpcError | undefined): void {
    this.#only = [];
    this.buffer.dropUnread();
    this.#wakeSenders();
    this.#outgoing.end(error);
  }

  #start(): void {
    this.#started = true;
    this.run(() => {
      this.#kind.handler(this);
    });
  }

  /** A handler that takes a single message starts with that message and the half-close (rule 6). */
  #startWithOnly(): void {
    const [message, second] = this.#only.splice(0);
    if (message === undefined || second !== undefined) {
      const text = 'cardinality violation: a call of this method has exactly one request message';
      this.cancelWith(new RpcError(RpcCode.internal, text));
      return;
    }
    this.#start();
    this.buffer.receive(message);
    this.buffer.receiveEnd();
  }

  #wakeSenders(): void {
    for (const wake of this.#senders.splice(0)) wake();
  }
}
