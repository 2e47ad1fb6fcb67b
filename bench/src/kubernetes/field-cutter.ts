/**
 * Cuts a stream of gRPC messages into their top-level protobuf fields while the bytes arrive. A page of 10,000 pods has 70 MB.
 * Collecting and then decoding it would stall the generator, and the stall would count as the latency of the writes in flight.
 */

/** Receives the fields. `bytes` is only valid during the call. */
export interface FieldSink {
  onNumber(field: number, value: number): void;
  onBytes(field: number, bytes: Buffer, start: number, end: number): void;
  onMessageEnd(): void;
}

const MESSAGE_HEAD_BYTES = 5;
const NO_BYTES = Buffer.alloc(0);

export class FieldCutter {
  readonly #sink: FieldSink;
  readonly #isWrapped: boolean;
  /** The beginning of a field that was cut off at the end of a chunk, and the length at which to try it again. */
  #held: Buffer = NO_BYTES;
  #heldBytes = 0;
  #wantedBytes = 0;
  /** The bytes of the current message that have not been cut yet. */
  #leftBytes = 0;
  #isBeforeWrapper = false;

  /** If `isWrapped`, each message has another message as its only field, and the sink receives the fields of that one. */
  constructor(sink: FieldSink, isWrapped = false) {
    this.#sink = sink;
    this.#isWrapped = isWrapped;
  }

  get isBetweenMessages(): boolean {
    return this.#leftBytes === 0 && this.#heldBytes === 0;
  }

  take(bytes: Buffer, start: number, end: number): void {
    let at = start;
    while (this.#heldBytes > 0 && at < end) {
      const count = Math.min(this.#wantedBytes - this.#heldBytes, end - at);
      this.#hold(bytes, at, at + count);
      at += count;
      if (this.#heldBytes < this.#wantedBytes) return;
      // No more than one field is ever held, so it is cut either completely or not at all.
      if (this.#cut(this.#held, 0, this.#heldBytes) > 0) this.#heldBytes = 0;
    }
    if (at < end) at = this.#cut(bytes, at, end);
    if (at < end) this.#hold(bytes, at, end);
  }

  #hold(bytes: Buffer, start: number, end: number): void {
    if (this.#held.length < this.#wantedBytes) {
      const larger = Buffer.allocUnsafe(2 * this.#wantedBytes);
      this.#held.copy(larger, 0, 0, this.#heldBytes);
      this.#held = larger;
    }
    this.#heldBytes += bytes.copy(this.#held, this.#heldBytes, start, end);
  }

  /** Returns the offset of the first byte that it could not use. */
  #cut(bytes: Buffer, start: number, end: number): number {
    let at = start;
    while (at < end) {
      const used =
        this.#leftBytes === 0 ? this.#cutHead(bytes, at, end) : this.#cutField(bytes, at, end);
      if (used === 0) break;
      at += used;
      if (this.#leftBytes === 0) this.#sink.onMessageEnd();
    }
    return at;
  }

  #cutHead(bytes: Buffer, start: number, end: number): number {
    if (end - start < MESSAGE_HEAD_BYTES) return this.#waitFor(MESSAGE_HEAD_BYTES);
    this.#leftBytes = bytes.readUInt32BE(start + 1);
    this.#isBeforeWrapper = this.#isWrapped;
    return MESSAGE_HEAD_BYTES;
  }

  #cutField(bytes: Buffer, start: number, end: number): number {
    const tag = bytes[start] ?? 0;
    // The responses of the workload have only varints and fields with a length, all with numbers below 16.
    if ((tag & 0x85) !== 0) throw new Error(`a response has a field with the unknown tag ${tag}`);
    let at = start + 1;
    let value = 0;
    for (let scale = 1, byte = 128; byte >= 128; scale *= 128) {
      if (at === end) return this.#waitFor(end - start + 1);
      byte = bytes[at++] ?? 0;
      value += (byte & 127) * scale;
    }
    const hasLength = (tag & 2) !== 0;
    const used = at - start + (hasLength && !this.#isBeforeWrapper ? value : 0);
    if (used > this.#leftBytes) throw new Error('a field of a response is longer than its message');
    if (used > end - start) return this.#waitFor(used);
    this.#leftBytes -= used;
    if (this.#isBeforeWrapper) this.#isBeforeWrapper = false;
    else if (hasLength) this.#sink.onBytes(tag >> 3, bytes, at, at + value);
    else this.#sink.onNumber(tag >> 3, value);
    return used;
  }

  #waitFor(bytes: number): 0 {
    this.#wantedBytes = bytes;
    return 0;
  }
}
