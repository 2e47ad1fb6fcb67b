/**
 * Splits the bytes of a connection into frames, however they are chunked. A frame that lies within one chunk is passed
 * on without a copy. One that is split is assembled in a temporary buffer, so an idle connection holds no memory.
 */
import {
  ConnectionError,
  ErrorCode,
  CLIENT_PREFACE,
  FRAME_HEADER_BYTES,
  FRAME_PAYLOAD_BYTES_MAX,
} from './frame.js';

/** Takes frames: `payload` is `bytes[start, end)`, borrowed until the function returns. */
export interface FrameSink {
  onFrame(
    type: number,
    flags: number,
    streamId: number,
    bytes: Buffer,
    start: number,
    end: number,
  ): void;
}

export class FrameReader {
  readonly #sink: FrameSink;
  #prefaceAt: number;
  /** The buffer of an incomplete frame. It has the size of a frame header until the frame's length is known. */
  #partial: Buffer | undefined;
  #partialBytes = 0;

  /** `from`: the end that sends the bytes. A client begins with its preface, a server with a frame. */
  constructor(sink: FrameSink, from: 'client' | 'server' = 'client') {
    this.#sink = sink;
    this.#prefaceAt = from === 'client' ? 0 : CLIENT_PREFACE.length;
  }

  /** Whether the client's preface has arrived whole. */
  get greeted(): boolean {
    return this.#prefaceAt === CLIENT_PREFACE.length;
  }

  /** Memory of the frame that has begun and not ended. */
  get heldBytes(): number {
    return this.#partial?.length ?? 0;
  }

  /** Throws {@link ConnectionError}; nothing may be read afterwards. */
  read(chunk: Buffer): void {
    let at = this.greeted ? 0 : this.#readPreface(chunk);
    if (this.#partial !== undefined) at = this.#complete(this.#partial, chunk, at);
    while (chunk.length - at >= FRAME_HEADER_BYTES) {
      const end = at + FRAME_HEADER_BYTES + payloadBytes(chunk, at);
      if (end > chunk.length) break;
      this.#emit(chunk, at, end);
      at = end;
    }
    if (at < chunk.length) this.#begin(chunk, at);
  }

  #readPreface(chunk: Buffer): number {
    const length = Math.min(chunk.length, CLIENT_PREFACE.length - this.#prefaceAt);
    if (chunk.compare(CLIENT_PREFACE, this.#prefaceAt, this.#prefaceAt + length, 0, length) !== 0) {
      throw new ConnectionError(ErrorCode.protocolError, 'the peer does not speak HTTP/2');
    }
    this.#prefaceAt += length;
    return length;
  }

  #begin(chunk: Buffer, at: number): void {
    const known = chunk.length - at >= FRAME_HEADER_BYTES;
    this.#partial = Buffer.allocUnsafe(FRAME_HEADER_BYTES + (known ? payloadBytes(chunk, at) : 0));
    this.#partialBytes = chunk.copy(this.#partial, 0, at);
  }

  /** Adds what the frame that has begun still lacks; returns where the next frame begins. */
  #complete(partial: Buffer, chunk: Buffer, start: number): number {
    const at = start + this.#fill(partial, chunk, start);
    if (this.#partialBytes < partial.length) return at;
    const length = FRAME_HEADER_BYTES + payloadBytes(partial, 0);
    if (partial.length < length) {
      // Only now the length is known.
      const whole = Buffer.allocUnsafe(length);
      partial.copy(whole);
      this.#partial = whole;
      return this.#complete(whole, chunk, at);
    }
    this.#partial = undefined;
    this.#emit(partial, 0, length);
    return at;
  }

  #fill(partial: Buffer, chunk: Buffer, start: number): number {
    const copied = chunk.copy(partial, this.#partialBytes, start);
    this.#partialBytes += copied;
    return copied;
  }

  #emit(bytes: Buffer, start: number, end: number): void {
    const type = bytes[start + 3] ?? 0;
    const flags = bytes[start + 4] ?? 0;
    const streamId = bytes.readUInt32BE(start + 5) & 0x7fff_ffff;
    this.#sink.onFrame(type, flags, streamId, bytes, start + FRAME_HEADER_BYTES, end);
  }
}

function payloadBytes(bytes: Buffer, at: number): number {
  const length = bytes.readUIntBE(at, 3);
  if (length > FRAME_PAYLOAD_BYTES_MAX) {
    throw new ConnectionError(
      ErrorCode.frameSizeError,
      `a frame of ${String(length)} bytes exceeds ${String(FRAME_PAYLOAD_BYTES_MAX)}`,
    );
  }
  return length;
}
