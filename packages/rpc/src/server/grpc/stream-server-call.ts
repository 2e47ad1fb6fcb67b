/** A streaming call, which delivers messages to callbacks and has backpressure in both directions. */
import type { BudgetAccount } from '@kv/load';
import { RpcCode } from '../../errors.js';
import type { StreamCall, StreamHandler } from '../handler.js';
import type { Connection } from '../connection.js';
import { openStreamAccount } from '../budget/stream-account.js';
import { StreamBuffer } from '../stream-buffer.js';
import type { RequestHead } from './request-head.js';
import { ServerCall } from './server-call.js';
import type { CallContext } from './server-call.js';
import { UnreadBytes } from './unread-bytes.js';

/** The properties of a stream that depend on its method. */
export interface StreamKind {
  readonly handler: StreamHandler;
  /** The client may send more than one message. */
  readonly requestStream: boolean;
}

/** On a connection with more streams than this, one that has not sent a message counts as idle. */
const FEW_STREAMS = 16;

export class StreamServerCall extends ServerCall implements StreamCall {
  readonly #kind: StreamKind;
  readonly #buffer: StreamBuffer;
  /** For the standing cost only: the connection counts the bytes in transit. */
  readonly #account: BudgetAccount | undefined;
  /** DATA that has arrived while the handler was paused. The stream's window bounds it. */
  readonly #unread = new UnreadBytes();
  /** The request of a client that sends only one, which is held until its half-close. */
  #only: Buffer | undefined;
  /** Whether the handler has been notified of the half-close, which must happen only once. */
  #endTaken = false;

  constructor(
    connection: Connection,
    id: number,
    context: CallContext,
    head: RequestHead & { type: 'call' },
    deadlineMs: number | undefined,
    kind: StreamKind,
  ) {
    super(connection, id, context, head, deadlineMs);
    this.#kind = kind;
    this.#buffer = new StreamBuffer(this, context.bufferedBytesMax);
    const { standing, client } = connection.memory;
    this.#account = standing && openStreamAccount(standing, client, this, head.metadata.bytes);
    if (connection.streamCount > FEW_STREAMS) this.#account?.setIdle(true);
    if (kind.requestStream && this.open) this.#runHandler();
  }

  get bufferedBytes(): number {
    return this.queue?.bytes ?? 0;
  }

  onMessage(callback: (message: Uint8Array) => void): void {
    this.#buffer.onMessage = callback;
  }

  onHalfClose(callback: () => void): void {
    this.#buffer.onHalfClose = callback;
  }

  onDrain(callback: () => void): void {
    this.#buffer.onDrain = callback;
  }

  pause(): void {
    this.#buffer.pause();
  }

  resume(): void {
    this.#buffer.resume();
  }

  write(message: Uint8Array): boolean {
    if (!this.open) return false;
    this.send(message);
    const { bufferedBytes } = this;
    const shouldWait = bufferedBytes > 0 && this.connection.memory.shouldWait;
    return this.#buffer.wrote(bufferedBytes, shouldWait) && !this.cancelled;
  }

  end(): void {
    if (this.open) this.succeed();
  }

  readMore(): void {
    while (this.#buffer.isReading()) {
      const piece = this.#unread.shift();
      if (piece === undefined) break;
      const readTo = this.read(piece, 0, piece.length);
      if (!this.open) return;
      this.#unread.unshift(piece.subarray(readTo));
      this.countHeld();
    }
    if (this.#buffer.isReading() && this.remoteClosed) this.takeEnd();
    this.connection.memory.update();
  }

  override onQueueShorter(): void {
    if (this.open) this.#buffer.taken(this.bufferedBytes);
  }

  protected override get heldBytes(): number {
    return this.reader.heldBytes + this.#unread.heldBytes + (this.#only?.length ?? 0);
  }

  protected override takeData(bytes: Buffer, start: number, end: number): void {
    const waits = !this.#buffer.isReading() || this.#unread.bytes > 0;
    const readTo = waits ? start : this.read(bytes, start, end);
    if (readTo >= end || !this.open) return;
    this.#unread.push(bytes, readTo, end);
    this.countHeld();
  }

  protected override takeMessage(message: Buffer): boolean {
    this.#account?.setIdle(false);
    if (this.#kind.requestStream) {
      this.#buffer.deliver(message);
      return this.#buffer.isReading();
    }
    if (this.#only !== undefined) {
      this.finish(
        RpcCode.internal,
        'cardinality violation: received multiple request messages for non-client-streaming RPC',
      );
      return false;
    }
    // Its memory is counted with the rest of this DATA.
    this.#only = Buffer.from(message);
    return true;
  }

  protected override takeEnd(): void {
    if (this.#unread.bytes > 0 || this.#endTaken) return;
    this.#endTaken = true;
    if (this.reader.partial) this.finish(RpcCode.unknown, 'unexpected EOF');
    else if (this.#kind.requestStream) this.#buffer.deliverEnd();
    else this.#serveOnly();
  }

  protected override releaseHeld(): void {
    this.#unread.clear();
    this.#only = undefined;
    this.#account?.close();
  }

  #serveOnly(): void {
    const message = this.#only;
    if (message === undefined) {
      this.finish(
        RpcCode.internal,
        'cardinality violation: received no request message from non-client-streaming RPC',
      );
      return;
    }
    this.#only = undefined;
    this.countHeld();
    this.#runHandler();
    this.#buffer.deliver(message);
    this.#buffer.deliverEnd();
  }

  #runHandler(): void {
    try {
      this.#kind.handler(this);
    } catch (error) {
      this.handlerThrew(error);
    }
  }
}
