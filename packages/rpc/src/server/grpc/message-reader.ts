/**
 * Reads length-prefixed messages from DATA frames (gRPC over HTTP/2, "Length-Prefixed-Message"), however they are
 * split. A message within one frame is passed on without a copy. The size limit is checked from the prefix, and memory
 * is allocated only as bytes arrive.
 */
import { RpcCode, RpcError } from '../../errors.js';
import { freeBytes } from '../../http2/single-use.js';

export interface MessageSink {
  /** Receives a message, which is borrowed. Returning false stops the reading after it. */
  messageRead(compressed: boolean, message: Buffer): boolean;
  messageFailed(problem: RpcError): void;
}

/** Returns grpc-go's error if a message of this length is too large. */
export function refusalOfSize(length: number, messageBytesMax: number): RpcError | undefined {
  if (length <= messageBytesMax) return undefined;
  const text = `grpc: received message larger than max (${String(length)} vs. ${String(messageBytesMax)})`;
  return new RpcError(RpcCode.resourceExhausted, text);
}

const PREFIX_BYTES = 5;
/** First size of the buffer of a message that comes in pieces. */
const FIRST_BUFFER_BYTES = 512;

export class MessageReader {
  readonly #messageBytesMax: number;
  /** The message that has begun and not ended; most calls never have one. */
  #piece: Piece | undefined;

  constructor(messageBytesMax: number) {
    this.#messageBytesMax = messageBytesMax;
  }

  /** Whether a message has begun and not ended. */
  get partial(): boolean {
    return this.#piece !== undefined;
  }

  /** The length on the wire of the message that has begun; 0 if there is none or its prefix is incomplete. */
  get announcedBytes(): number {
    return this.#piece?.prefixed === true ? PREFIX_BYTES + this.#piece.messageBytes : 0;
  }

  /** Bytes of memory held for the message that has begun. */
  get heldBytes(): number {
    return this.#piece?.body?.length ?? 0;
  }

  /**
   * Reads `bytes[start, end)`. Returns the offset at which it stopped, which is before `end` if the sink or an error
   * has stopped it.
   */
  read(bytes: Buffer, start: number, end: number, sink: MessageSink): number {
    let at = start;
    while (at < end) {
      if (this.#piece === undefined && end - at >= PREFIX_BYTES) {
        const length = bytes.readUInt32BE(at + 1);
        if (!this.#check(bytes[at] ?? 0, length, sink)) return end;
        const messageStart = at + PREFIX_BYTES;
        const messageEnd = messageStart + length;
        if (messageEnd <= end) {
          const goOn = sink.messageRead(bytes[at] === 1, bytes.subarray(messageStart, messageEnd));
          at = messageEnd;
          if (!goOn) return at;
          continue;
        }
      }
      const piece = (this.#piece ??= new Piece());
      at = piece.readPrefix(bytes, at, end);
      if (!piece.prefixed) return at;
      if (!this.#check(piece.flag, piece.messageBytes, sink)) return end;
      at = piece.readBody(bytes, at, end);
      if (piece.missingBytes > 0) return at;
      this.#piece = undefined;
      if (!sink.messageRead(piece.flag === 1, piece.message)) return at;
    }
    return at;
  }

  /** Drops the message that has begun, and frees its memory at once. */
  clear(): void {
    if (this.#piece?.body !== undefined) freeBytes(this.#piece.body);
    this.#piece = undefined;
  }

  #check(flag: number, length: number, sink: MessageSink): boolean {
    if (flag > 1) {
      const text = `grpc: received unexpected payload format ${String(flag)}`;
      sink.messageFailed(new RpcError(RpcCode.internal, text));
      return false;
    }
    const refusal = refusalOfSize(length, this.#messageBytesMax);
    if (refusal === undefined) return true;
    sink.messageFailed(refusal);
    return false;
  }
}

/** A message in pieces. */
class Piece {
  readonly #prefix: Buffer = Buffer.alloc(PREFIX_BYTES);
  #prefixLength = 0;
  body: Buffer | undefined;
  #bodyLength = 0;

  get prefixed(): boolean {
    return this.#prefixLength === PREFIX_BYTES;
  }

  get flag(): number {
    return this.#prefix[0] ?? 0;
  }

  get messageBytes(): number {
    return this.#prefix.readUInt32BE(1);
  }

  get missingBytes(): number {
    return this.messageBytes - this.#bodyLength;
  }

  get message(): Buffer {
    return this.body ?? Buffer.alloc(0);
  }

  readPrefix(bytes: Buffer, start: number, end: number): number {
    const stop = Math.min(end, start + PREFIX_BYTES - this.#prefixLength);
    this.#prefixLength += bytes.copy(this.#prefix, this.#prefixLength, start, stop);
    return stop;
  }

  readBody(bytes: Buffer, start: number, end: number): number {
    const stop = Math.min(end, start + this.missingBytes);
    if (stop > start) {
      bytes.copy(this.#room(stop - start), this.#bodyLength, start, stop);
      this.#bodyLength += stop - start;
    }
    return stop;
  }

  /**
   * Returns the message's buffer with room for `more` bytes. It grows by doubling, so a client cannot make the server
   * allocate much more than it has sent.
   */
  #room(more: number): Buffer {
    const needed = this.#bodyLength + more;
    const { body } = this;
    if (body !== undefined && body.length >= needed) return body;
    const doubled = Math.max(FIRST_BUFFER_BYTES, needed, (body?.length ?? 0) * 2);
    const wider = Buffer.allocUnsafeSlow(Math.min(this.messageBytes, doubled));
    if (body !== undefined) {
      body.copy(wider, 0, 0, this.#bodyLength);
      freeBytes(body);
    }
    this.body = wider;
    return wider;
  }
}
