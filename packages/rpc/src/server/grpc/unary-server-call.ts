/** A unary call. Its handler runs on the bytes as they came, as soon as the message is complete, unless the connection must slow down. */
import type { BudgetAccount } from '@kv/load';
import { RpcCode } from '../../errors.js';
import type { RpcError } from '../../errors.js';
import { CALL_BYTES, shedError } from '../budget/costs.js';
import { openStreamAccount } from '../budget/stream-account.js';
import type { CallQueue } from '../call-queue.js';
import type { PartialReply, UnaryCall, UnaryHandler } from '../handler.js';
import type { Connection } from '../connection.js';
import { ReplyWriter, abandonedCode } from '../partial-reply.js';
import { StreamBuffer } from '../stream-buffer.js';
import type { RequestHead } from './request-head.js';
import { ServerCall } from './server-call.js';
import type { CallContext } from './server-call.js';

const NO_MESSAGE = new Uint8Array(0);
/** A response in parts holds about this much at a time, however long it is. */
const PARTS_BYTES = 256 * 1024;

export class UnaryServerCall extends ServerCall implements UnaryCall {
  request: Uint8Array = NO_MESSAGE;
  /**
   * A slot in which the code in front of the handlers stores the caller. It is declared here so that all calls have one
   * hidden class.
   */
  caller: unknown = undefined;
  readonly #handler: UnaryHandler;
  readonly #calls: CallQueue;
  /** `queued`: the request is complete and has been copied into {@link request}. */
  #stage: 'receiving' | 'queued' | 'started' = 'receiving';
  /** What this call adds to the connection's `callBytes`, and to the charge of its queue. */
  #ownBytes = 0;
  #chargedBytes = 0;
  /** Only a call that may wait for long has an account of its own. */
  readonly #account: BudgetAccount | undefined;
  #parts: StreamBuffer | undefined;

  constructor(
    connection: Connection,
    id: number,
    context: CallContext,
    head: RequestHead & { type: 'call' },
    deadlineMs: number | undefined,
    handler: UnaryHandler,
  ) {
    super(connection, id, context, head, deadlineMs);
    this.#handler = handler;
    const { path } = head.route;
    const mayWait = context.waitingMethods?.has(path);
    this.#calls = connection.callQueue(mayWait === false ? path : undefined);
    const { memory } = connection;
    if (mayWait === true && memory.standing !== undefined) {
      this.#account = openStreamAccount(memory.standing, memory.client, this, head.metadata.bytes);
    } else {
      this.#ownBytes = CALL_BYTES + head.metadata.bytes;
      memory.callBytes += this.#ownBytes;
    }
  }

  override get uploadBytes(): number {
    return this.open ? this.reader.announcedBytes : 0;
  }

  reply(response: Uint8Array): void {
    if (!this.open || this.#parts !== undefined) return;
    this.#calls.learn(response.length);
    this.send(response);
    this.succeed();
  }

  replyInParts(byteLength: number): PartialReply {
    const buffer = new StreamBuffer(this, this.context.bufferedBytesMax);
    const writer = new ReplyWriter(this, buffer, byteLength);
    if (!this.open || !this.begin(byteLength)) return writer;
    this.#parts = buffer;
    const bytes = Math.min(byteLength, PARTS_BYTES);
    this.#calls.learn(bytes);
    this.#charge(Math.max(this.#chargedBytes, bytes));
    this.connection.sender.beginMessage(this, byteLength);
    return writer;
  }

  writePart(part: Uint8Array, isLast: boolean): boolean {
    if (!this.mayQueue()) return false;
    const { sender, memory } = this.connection;
    if (part.length > 0) sender.data(this, part);
    if (isLast) this.succeed();
    return this.#parts?.wrote(this.queue?.bytes ?? 0, memory.shouldWait) ?? false;
  }

  override fail(error: RpcError): void {
    if (this.#parts === undefined) super.fail(error);
    else if (this.open) {
      this.connection.sender.drop(this);
      this.finish(abandonedCode(error.code), error.message);
    }
  }

  /** Runs the handler of a call that has waited in its queue. */
  start(): void {
    const { request } = this;
    this.#leaveQueue();
    this.countHeld();
    this.#run(request);
  }

  override shed(includesRunning: boolean): void {
    const isCharged = this.#ownBytes > 0 && (includesRunning || this.#stage !== 'started');
    if (isCharged) this.abandon(shedError);
    else super.shed(includesRunning);
  }

  override onAbort(): void {
    super.onAbort();
    this.#charge(0);
  }

  override onQueueShorter(): void {
    const bytes = this.queue?.bytes ?? 0;
    if (this.open) this.#parts?.taken(bytes);
    else this.#charge(bytes);
  }

  protected override get heldBytes(): number {
    return this.#stage === 'queued' ? this.request.length : this.reader.heldBytes;
  }

  protected override takeData(bytes: Buffer, start: number, end: number): void {
    // What follows the one message is ignored (rule 6).
    if (this.#stage !== 'receiving') {
      this.connection.consumed(this, end - start);
      return;
    }
    this.read(bytes, start, end);
    if (this.reader.partial && this.open) this.connection.uploads.onPart(this);
  }

  protected override takeMessage(message: Buffer): boolean {
    if (this.#calls.isOpen) this.#run(message);
    else {
      this.#stage = 'queued';
      this.request = new Uint8Array(message);
      this.connection.queuedCallBytes += this.#ownBytes + message.length;
      this.#calls.add(this);
    }
    return false;
  }

  protected override takeEnd(): void {
    if (this.#stage !== 'receiving') return;
    // grpc-go passes on the end of the stream as its own error.
    this.finish(RpcCode.unknown, this.reader.partial ? 'unexpected EOF' : 'EOF');
  }

  protected override releaseHeld(): void {
    const { memory, uploads } = this.connection;
    this.#leaveQueue();
    uploads.leave(this);
    this.request = NO_MESSAGE;
    memory.callBytes -= this.#ownBytes;
    memory.movedBytes += this.#ownBytes;
    this.#ownBytes = 0;
    this.#account?.close();
    this.#charge(this.queue?.bytes ?? 0);
  }

  #run(message: Uint8Array): void {
    this.#stage = 'started';
    this.connection.uploads.leave(this);
    const calls = this.#calls;
    if (calls.isEstimating) this.#charge(this.#ownBytes + message.length + calls.estimateBytes);
    this.request = message;
    try {
      this.#handler(this);
    } catch (error) {
      this.handlerThrew(error);
    }
    // Borrowed until here (rule 4): a call that waits would keep the whole chunk that its message came in.
    this.request = NO_MESSAGE;
  }

  #leaveQueue(): void {
    if (this.#stage !== 'queued') return;
    this.#stage = 'started';
    this.connection.queuedCallBytes -= this.#ownBytes + this.request.length;
    this.#calls.remove(this);
  }

  #charge(bytes: number): void {
    const difference = bytes - this.#chargedBytes;
    this.#chargedBytes = bytes;
    this.#calls.charge(difference);
  }
}
