/** Puts a header block together from a HEADERS frame and its CONTINUATION frames (RFC 9113 §4.3, §6.2, §6.10). */
import { ConnectionError, ErrorCode, Flag, unpaddedEnd } from './frame.js';

const PRIORITY_BYTES = 5;
const noBytes = Buffer.alloc(0);

export interface HeaderBlockLimits {
  /** The limit on the encoded size of a block, over all its frames. */
  readonly headerBlockBytesMax: number;
  /** CONTINUATION frames of one block. */
  readonly continuationFramesMax: number;
}

export class HeaderBlock {
  readonly #limits: HeaderBlockLimits;
  streamId = 0;
  endStream = false;
  /** The stream was declared to depend on itself, a stream error (RFC 7540 §5.3.1). */
  selfDependent = false;
  /** A block has begun and not ended: nothing but CONTINUATION may come. */
  open = false;
  #bytes: Buffer = noBytes;
  #start = 0;
  #end = 0;
  #continuations = 0;

  constructor(limits: HeaderBlockLimits) {
    this.#limits = limits;
  }

  /** Memory of the block that has begun and not ended. */
  get heldBytes(): number {
    return this.open ? this.#end : 0;
  }

  /** Takes a HEADERS frame; true when the block is complete (and borrowed until the next frame). */
  begin(flags: number, streamId: number, bytes: Buffer, start: number, end: number): boolean {
    let first = start;
    let last = end;
    if ((flags & Flag.padded) !== 0) {
      last = unpaddedEnd(bytes, start, end);
      first += 1;
    }
    this.selfDependent = false;
    if ((flags & Flag.priority) !== 0) {
      this.selfDependent =
        first + 4 <= end && (bytes.readUInt32BE(first) & 0x7fff_ffff) === streamId;
      first += PRIORITY_BYTES;
    }
    if (last < first) {
      throw new ConnectionError(ErrorCode.protocolError, 'HEADERS shorter than its priority');
    }
    this.streamId = streamId;
    this.endStream = (flags & Flag.endStream) !== 0;
    this.#continuations = 0;
    this.open = (flags & Flag.endHeaders) === 0;
    // An incomplete block is copied, because it must outlive the chunk that it came in.
    this.#bytes = this.open ? Buffer.from(bytes.subarray(first, last)) : bytes;
    this.#start = this.open ? 0 : first;
    this.#end = this.open ? last - first : last;
    return !this.open;
  }

  continue(flags: number, streamId: number, bytes: Buffer, start: number, end: number): boolean {
    if (!this.open || streamId !== this.streamId) {
      throw new ConnectionError(ErrorCode.protocolError, 'CONTINUATION without its HEADERS');
    }
    this.#continuations += 1;
    const { headerBlockBytesMax, continuationFramesMax } = this.#limits;
    const tooMany = this.#continuations > continuationFramesMax;
    if (tooMany || this.#end + end - start > headerBlockBytesMax) {
      throw new ConnectionError(ErrorCode.enhanceYourCalm, 'a header block without end');
    }
    this.#bytes = Buffer.concat([this.#bytes, bytes.subarray(start, end)]);
    this.#end = this.#bytes.length;
    this.open = (flags & Flag.endHeaders) === 0;
    return !this.open;
  }

  /** Decodes the complete block, once. */
  decode<T>(hpack: { decode(block: Buffer, start: number, end: number): T }): T {
    const bytes = this.#bytes;
    // Drop the reference, or the chunk would live as long as the connection.
    this.#bytes = noBytes;
    return hpack.decode(bytes, this.#start, this.#end);
  }
}
