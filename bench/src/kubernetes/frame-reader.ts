/** Cuts the bytes of a connection into HTTP/2 frames (RFC 9113 §4.1). The payload of DATA frames is passed on in pieces, without a copy. */

export const FRAME_HEAD_BYTES = 9;
export const FrameType = {
  data: 0,
  headers: 1,
  reset: 3,
  settings: 4,
  ping: 6,
  goAway: 7,
  window: 8,
} as const;
const PADDED = 0x8;

/** The bytes are only valid during the call. */
export interface FrameSink {
  onData(stream: number, bytes: Buffer, start: number, end: number): void;
  /** Receives every frame but DATA. */
  onFrame(type: number, flags: number, stream: number, payload: Buffer): void;
}

/** The default of SETTINGS_MAX_FRAME_SIZE, which Go's gRPC client keeps. */
export const PAYLOAD_BYTES_MAX = 16_384;

export class FrameReader {
  readonly #sink: FrameSink;
  readonly #head = Buffer.alloc(FRAME_HEAD_BYTES);
  readonly #payload = Buffer.alloc(PAYLOAD_BYTES_MAX);
  /** The bytes of the current frame that have arrived, including its head. */
  #arrived = 0;

  constructor(sink: FrameSink) {
    this.#sink = sink;
  }

  take(bytes: Buffer, end: number): void {
    const head = this.#head;
    for (let at = 0; at < end;) {
      while (this.#arrived < FRAME_HEAD_BYTES && at < end) head[this.#arrived++] = bytes[at++] ?? 0;
      if (this.#arrived < FRAME_HEAD_BYTES) return;
      const length = head.readUIntBE(0, 3);
      const type = head.readUInt8(3);
      const flags = head.readUInt8(4);
      const stream = head.readUInt32BE(5);
      if (length > PAYLOAD_BYTES_MAX || (type === FrameType.data && (flags & PADDED) !== 0)) {
        throw new Error('the server sent a frame that is too long, or padded');
      }
      const offset = this.#arrived - FRAME_HEAD_BYTES;
      const count = Math.min(length - offset, end - at);
      if (type === FrameType.data) this.#sink.onData(stream, bytes, at, at + count);
      else bytes.copy(this.#payload, offset, at, at + count);
      at += count;
      this.#arrived += count;
      if (offset + count < length) return;
      this.#arrived = 0;
      if (type !== FrameType.data) {
        this.#sink.onFrame(type, flags, stream, this.#payload.subarray(0, length));
      }
    }
  }
}
