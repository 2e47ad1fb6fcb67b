/** The base of calls on an HTTP/2 stream, as handlers see them: their start, their end and their cancellation. */
import { RpcCode, RpcError } from '../../errors.js';
import { shedError } from '../budget/costs.js';
import type { HeaderMetadata } from './metadata.js';
import type { Peer } from '../handler.js';
import type { Connection } from '../connection.js';
import { ErrorCode } from '../../http2/frame.js';
import { Http2Stream } from '../stream.js';
import { decompress } from './decompress.js';
import type { DeadlineNode, Deadlines } from './deadlines.js';
import { MessageReader } from './message-reader.js';
import type { MessageSink } from './message-reader.js';
import type { RequestHead } from './request-head.js';
import type { Route } from './routes.js';

/** What all calls of a connection share. */
export interface CallContext {
  readonly peer: Peer;
  readonly deadlines: Deadlines;
  readonly receiveMessageBytesMax: number;
  readonly bufferedBytesMax: number;
  readonly onHandlerError: (path: string, error: unknown) => void;
  /** See `TransportOptions.waitingMethods`. */
  readonly waitingMethods?: ReadonlySet<string> | undefined;
}

const OK = { code: RpcCode.ok, message: '' };

/** The text of grpc-go for a deadline that has passed. */
export const DEADLINE_EXCEEDED = 'context deadline exceeded';

/** A stream that was refused before it became a call. Further frames on it are ignored. */
export class RefusedStream extends Http2Stream {
  override onData(_bytes: Buffer, start: number, end: number): void {
    this.connection.consumed(this, end - start);
  }
  override onRemoteEnd(): void {
    // The response has already been sent.
  }
  override onAbort(): void {
    // No handler is waiting.
  }
  override onQueueShorter(): void {
    // Only the end of the stream was queued.
  }
}

export abstract class ServerCall extends Http2Stream implements DeadlineNode, MessageSink {
  readonly metadata: HeaderMetadata;
  readonly deadlineMs: number | undefined;
  nextInBucket: DeadlineNode | undefined;
  previousInBucket: DeadlineNode | undefined;
  protected readonly context: CallContext;
  protected readonly route: Route;
  protected readonly reader: MessageReader;
  readonly #encoding: string;
  readonly #contentBytes: number | undefined;
  #receivedBytes = 0;
  /** The part of {@link heldBytes} that is included in the connection's total. */
  #countedBytes = 0;
  #state: 'open' | 'ended' | 'cancelled' = 'open';
  #headSent = false;
  #onCancel: (() => void) | undefined;
  /** On the monotonic clock, or 0 if durations are not measured. */
  readonly #startedMs: number;

  constructor(
    connection: Connection,
    id: number,
    context: CallContext,
    head: RequestHead & { type: 'call' },
    deadlineMs: number | undefined,
  ) {
    super(connection, id);
    this.context = context;
    this.route = head.route;
    this.metadata = head.metadata;
    this.deadlineMs = deadlineMs;
    this.reader = new MessageReader(context.receiveMessageBytesMax);
    this.#encoding = head.encoding;
    this.#contentBytes = head.contentBytes;
    if (deadlineMs !== undefined) context.deadlines.add(this, deadlineMs);
    const { observer } = this.route;
    this.#startedMs = observer?.lasted === undefined ? 0 : performance.now();
    observer?.started();
  }

  get peer(): Peer {
    return this.context.peer;
  }

  get open(): boolean {
    return this.#state === 'open';
  }

  get cancelled(): boolean {
    return this.#state === 'cancelled';
  }

  onCancel(callback: () => void): void {
    if (this.open) this.#onCancel = callback;
    else if (this.cancelled) callback();
  }

  fail(error: RpcError): void {
    this.finish(error.code, error.message);
  }

  onDeadline(): void {
    this.#abandon(RpcCode.deadlineExceeded, DEADLINE_EXCEEDED);
  }

  /** Ends the call for both sides, even if its handler has finished, and drops what the client has not taken. */
  abandon(error: RpcError): void {
    this.#abandon(error.code, error.message);
  }

  override shed(_includesRunning: boolean): void {
    if (this.queue !== undefined || this.#countedBytes > 0) this.abandon(shedError);
  }

  /** What a handler throws ends this call and nothing else (rule 5). */
  handlerThrew(error: unknown): void {
    this.context.onHandlerError(this.route.path, error);
    this.finish(RpcCode.internal, 'internal error');
  }

  override onAbort(): void {
    this.#run(this.#cancel(RpcCode.cancelled));
  }

  override onData(bytes: Buffer, start: number, end: number): void {
    this.#receivedBytes += end - start;
    if (!this.open) this.connection.consumed(this, end - start);
    else this.takeData(bytes, start, end);
  }

  override onRemoteEnd(): void {
    if (!this.open) return;
    // RFC 9113 §8.1.1: a body of another length than was announced makes the request malformed.
    if (this.#contentBytes !== undefined && this.#contentBytes !== this.#receivedBytes) {
      this.connection.reset(this.id, ErrorCode.protocolError);
    } else {
      this.takeEnd();
    }
  }

  messageRead(compressed: boolean, message: Buffer): boolean {
    const plain = compressed
      ? decompress(message, this.#encoding, this.context.receiveMessageBytesMax)
      : message;
    if (plain instanceof RpcError) {
      this.messageFailed(plain);
      return false;
    }
    this.route.observer?.received(plain.length);
    return this.takeMessage(plain);
  }

  /** Fails a request that cannot be served. This also ends the call for its handler. */
  messageFailed(problem: RpcError): void {
    const callback = this.#cancel(problem.code);
    this.#sendStatus(problem.code, problem.message);
    this.#run(callback);
  }

  /** DATA while the call is open; {@link read} it now or later. */
  protected abstract takeData(bytes: Buffer, start: number, end: number): void;
  /** Receives a complete message, which is borrowed. Returning false stops the reading after it. */
  protected abstract takeMessage(message: Buffer): boolean;
  /** The client's half-close, while the call is open. */
  protected abstract takeEnd(): void;

  /** Reads messages from DATA, and credits the bytes to the client's window. Returns the offset at which it stopped. */
  protected read(bytes: Buffer, start: number, end: number): number {
    const at = this.reader.read(bytes, start, end, this);
    this.connection.consumed(this, at - start);
    this.countHeld();
    return at;
  }

  /** Memory that this call holds for what it received. */
  protected get heldBytes(): number {
    return this.reader.heldBytes;
  }

  /** Accounts for {@link heldBytes} after it changed. */
  protected countHeld(): void {
    if (!this.open) return;
    const { connection } = this;
    const bytes = this.heldBytes;
    connection.heldBytes += bytes - this.#countedBytes;
    this.#countedBytes = bytes;
    if (bytes > 0 && connection.heldBytes > connection.limits.heldBytesMax) {
      connection.resetForPeer(this.id, ErrorCode.enhanceYourCalm);
    }
  }

  protected send(message: Uint8Array): void {
    if (this.begin(message.length)) this.connection.sender.message(this, message);
  }

  /** Prepares for a response message. False if the call had to be abandoned instead. */
  protected begin(byteLength: number): boolean {
    if (!this.mayQueue()) return false;
    this.#sendHead();
    this.route.observer?.sent(byteLength);
    return true;
  }

  /** Abandons the call and returns false if the connection must not queue any more. */
  protected mayQueue(): boolean {
    if (!this.connection.memory.isOverrun) return true;
    this.abandon(shedError);
    return false;
  }

  protected succeed(): void {
    this.finish(OK.code, OK.message);
  }

  /** Ends the call on behalf of its handler. */
  protected finish(code: RpcCode, message: string): void {
    if (this.#state !== 'open') return;
    this.#state = 'ended';
    this.#release();
    this.#tellEnd(code);
    this.#sendStatus(code, message);
  }

  #abandon(code: RpcCode, message: string): void {
    // Drop the queued data, so that the trailers are sent at once. A client that gets them in the middle of a message
    // reports an error.
    this.connection.sender.drop(this);
    const callback = this.#cancel(code);
    this.#sendStatus(code, message);
    this.onQueueShorter();
    this.#run(callback);
  }

  #sendHead(): void {
    if (this.#headSent) return;
    this.#headSent = true;
    this.connection.sender.head(this);
  }

  #sendStatus(code: RpcCode, message: string): void {
    if (this.localClosed) return;
    const { sender } = this.connection;
    if (this.#headSent) {
      sender.finish(this, code === RpcCode.ok ? OK : { code, message });
    } else if (code === RpcCode.ok) {
      this.#sendHead();
      sender.finish(this, OK);
    } else {
      sender.refuse(this, 200, { code, message });
    }
  }

  /** Cancels the call unless it has ended; returns the handler's callback, to be run last. */
  #cancel(code: RpcCode): (() => void) | undefined {
    if (this.#state !== 'open') return undefined;
    this.#state = 'cancelled';
    const callback = this.#onCancel;
    this.#release();
    this.#tellEnd(code);
    return callback;
  }

  #tellEnd(code: RpcCode): void {
    const { observer } = this.route;
    observer?.handled(code);
    observer?.lasted?.(performance.now() - this.#startedMs);
  }

  #release(): void {
    this.#onCancel = undefined;
    this.context.deadlines.remove(this);
    this.connection.heldBytes -= this.#countedBytes;
    this.#countedBytes = 0;
    this.reader.clear();
    this.releaseHeld();
  }

  /** Releases what was held for the handler, once the call has ended. */
  protected abstract releaseHeld(): void;

  #run(callback: (() => void) | undefined): void {
    if (callback === undefined) return;
    try {
      callback();
    } catch (error) {
      this.context.onHandlerError(this.route.path, error);
    }
  }
}
