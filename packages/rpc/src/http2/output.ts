/**
 * The pending output of a connection. Frames are packed into chunks, so that all responses of one event-loop iteration
 * leave in one write. Small payloads are copied next to each other, and large ones are passed on without a copy.
 */
import { FrameType, FRAME_HEADER_BYTES } from './frame.js';
import { isSingleUse, SINGLE_USE_BYTES_MIN } from './single-use.js';

const CHUNK_BYTES_MIN = 512;
const CHUNK_BYTES_MAX = 64 * 1024;
/** A payload from this size on is not copied. */
const PASSED_BYTES_MIN = 4096;
/** Up to this size, a loop copies faster than a call. That covers the header blocks of most responses. */
const LOOPED_BYTES_MAX = 8;
const noChunk = Buffer.alloc(0);

/**
 * An idle connection holds no chunk, because those of thousands of connections would take more memory than all active
 * work.
 */
export class Output {
  #chunk: Buffer = noChunk;
  /** `#chunk[#start, #at)` is written and not yet taken. */
  #start = 0;
  #at = 0;
  #complete: Uint8Array[] = [];
  /** The single-use payloads that have been appended completely. */
  #used: Uint8Array[] = [];
  #bytes = 0;
  /** The DATA frame that is last in the output, and so can still become longer; stream 0 when there is none. */
  #dataStreamId = 0;
  #dataBytes = 0;
  /** Where its header is: in a chunk that is not taken yet. */
  #dataChunk: Buffer = noChunk;
  #dataAt = 0;
  /** The number of leading bytes that are not urgent, and may wait for more output. */
  #calmBytes = 0;
  /**
   * The size of the next chunk. It is what the last two writes needed, so that one chunk is enough even if short and
   * long writes alternate.
   */
  #chunkBytes = CHUNK_BYTES_MIN;
  /** What was taken the last time. */
  #takenBytes = 0;

  /** Bytes waiting to be taken. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Whether nothing in the output is urgent. */
  get calm(): boolean {
    return this.#calmBytes === this.#bytes;
  }

  /** Marks the output that was added after the first `before` bytes as not urgent. */
  calmSince(before: number): void {
    if (this.#calmBytes === before) this.#calmBytes = this.#bytes;
  }

  /** Begins a frame; exactly `length` bytes of payload are appended next. */
  header(length: number, type: number, flags: number, streamId: number): void {
    this.#reserve(FRAME_HEADER_BYTES);
    const chunk = this.#chunk;
    const at = this.#at;
    writeLength(chunk, at, length);
    chunk[at + 3] = type;
    chunk[at + 4] = flags;
    writeUint32(chunk, at + 5, streamId);
    this.#at = at + FRAME_HEADER_BYTES;
    this.#bytes += FRAME_HEADER_BYTES;
    this.#dataStreamId = 0;
  }

  /**
   * Makes room for `length` bytes of DATA, which are appended next. They extend the previous frame if that is DATA of
   * the same stream and stays within `payloadBytesMax`, and otherwise start a new one. Many small messages then cost
   * the peer only one frame.
   */
  data(length: number, streamId: number, payloadBytesMax: number): void {
    if (this.#dataStreamId === streamId && this.#dataBytes + length <= payloadBytesMax) {
      this.#dataBytes += length;
      writeLength(this.#dataChunk, this.#dataAt, this.#dataBytes);
      return;
    }
    this.header(length, FrameType.data, 0, streamId);
    this.#dataStreamId = streamId;
    this.#dataBytes = length;
    this.#dataChunk = this.#chunk;
    this.#dataAt = this.#at - FRAME_HEADER_BYTES;
  }

  /** Appends a number of 32 bits to the frame begun. */
  uint32(value: number): void {
    this.#reserve(4);
    this.#at = writeUint32(this.#chunk, this.#at, value);
    this.#bytes += 4;
  }

  /** Appends the prefix of an uncompressed gRPC message of `length` bytes. */
  messagePrefix(length: number): void {
    this.#reserve(5);
    this.#chunk[this.#at] = 0;
    this.#at = writeUint32(this.#chunk, this.#at + 1, length);
    this.#bytes += 5;
  }

  /** Appends `payload[start, end)`, which the caller does not change any more. */
  append(payload: Uint8Array, start: number, end: number): void {
    if (end - start <= LOOPED_BYTES_MAX) {
      this.#appendFew(payload, start, end);
      return;
    }
    const whole = start === 0 && end === payload.length;
    const part = whole ? payload : payload.subarray(start, end);
    if (part.length < PASSED_BYTES_MIN) {
      this.#reserve(part.length);
      this.#chunk.set(part, this.#at);
      this.#at += part.length;
    } else {
      this.#seal();
      this.#complete.push(part);
    }
    this.#bytes += part.length;
    if (payload.length >= SINGLE_USE_BYTES_MIN && end === payload.length && isSingleUse(payload)) {
      this.#used.push(payload);
    }
  }

  /** A whole frame. */
  frame(type: number, flags: number, streamId: number, payload: Uint8Array): void {
    this.header(payload.length, type, flags, streamId);
    this.append(payload, 0, payload.length);
  }

  /** Everything that waits, in order; the caller writes it. */
  take(): Uint8Array[] {
    this.#seal();
    const taken = this.#complete;
    if (taken.length === 0) return taken;
    const needed = Math.max(this.#bytes, this.#takenBytes);
    if (needed * 4 < this.#chunkBytes && this.#chunkBytes > CHUNK_BYTES_MIN) this.#chunkBytes /= 2;
    this.#takenBytes = this.#bytes;
    this.#complete = [];
    this.#bytes = 0;
    this.#calmBytes = 0;
    this.#dataStreamId = 0;
    this.#dataChunk = noChunk;
    this.#chunk = noChunk;
    this.#start = 0;
    this.#at = 0;
    return taken;
  }

  /** Returns the payloads whose memory can be freed once everything taken so far has been written. */
  takeUsed(): readonly Uint8Array[] {
    const used = this.#used;
    if (used.length > 0) this.#used = [];
    return used;
  }

  #appendFew(payload: Uint8Array, start: number, end: number): void {
    this.#reserve(end - start);
    const chunk = this.#chunk;
    let at = this.#at;
    for (let i = start; i < end; i++) chunk[at++] = payload[i] ?? 0;
    this.#at = at;
    this.#bytes += end - start;
  }

  #reserve(bytes: number): void {
    if (this.#chunk.length - this.#at >= bytes) return;
    this.#seal();
    // The current chunk was too small, so the next one is larger.
    if (this.#chunk.length > 0) this.#chunkBytes = Math.min(CHUNK_BYTES_MAX, this.#chunkBytes * 2);
    this.#chunk = Buffer.allocUnsafe(Math.max(this.#chunkBytes, bytes));
    this.#start = 0;
    this.#at = 0;
  }

  #seal(): void {
    if (this.#at === this.#start) return;
    this.#complete.push(this.#chunk.subarray(this.#start, this.#at));
    this.#start = this.#at;
  }
}

/** Buffer's own method spends longer checking its arguments than writing. Returns the offset after the number. */
function writeUint32(chunk: Buffer, at: number, value: number): number {
  chunk[at] = value >>> 24;
  writeLength(chunk, at + 1, value);
  return at + 4;
}

/** The first three bytes of a frame. */
function writeLength(chunk: Buffer, at: number, length: number): void {
  chunk[at] = length >>> 16;
  chunk[at + 1] = length >>> 8;
  chunk[at + 2] = length;
}
