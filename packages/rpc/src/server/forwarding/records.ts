/**
 * The records that two threads exchange. All records of one event-loop iteration are packed into one buffer, which is
 * transferred without a copy, and whose messages are read in place.
 *
 * A batch begins with the number of bytes that its sender has read since its last one (8 bytes). A record is its kind
 * (1 byte), the number of its call or place (4), the length of its body (4), and the body.
 */
import { freeBytes } from '../../http2/single-use.js';

/** A record that belongs to no call has the number of a place instead. */
export const RecordKind = {
  /** From the thread with the sockets. */
  peer: 1,
  metadata: 2,
  unary: 3,
  stream: 4,
  message: 5,
  halfClose: 6,
  cancel: 7,
  /** How much of what was written the client's stream has taken. */
  taken: 8,
  counts: 9,
  /** Nothing follows. */
  last: 10,
  /** From the thread with the handlers. */
  reply: 11,
  write: 12,
  end: 13,
  fail: 14,
  /** Bytes of messages that the handler of a stream has got. */
  consumed: 15,
  /** The length of a response whose parts follow as `write` records, the last one as `reply`. */
  replyInParts: 16,
  /** In place of a `write`: the length of its bytes (4), and the plan from which the other thread makes them. */
  plan: 17,
  /** From the thread with the sockets, for every plan: that length (4), and whether the bytes were sent (1). */
  planned: 18,
} as const;
export type RecordKind = (typeof RecordKind)[keyof typeof RecordKind];

const BATCH_HEADER_BYTES = 8;
const RECORD_HEADER_BYTES = 9;
const FIRST_BATCH_BYTES = 4096;
const KEPT_BATCH_BYTES_MAX = 256 * 1024;

export class BatchWriter {
  #batch: Buffer | undefined;
  #at = BATCH_HEADER_BYTES;
  /** What the last batch needed: the next one is as large. */
  #batchBytes = FIRST_BATCH_BYTES;

  /** Bytes of records that wait to be taken. */
  get bytes(): number {
    return this.#at - BATCH_HEADER_BYTES;
  }

  /** Begins a record; returns the buffer, in which the caller fills `[at, at + bodyBytes)` before anything else is written. */
  begin(kind: RecordKind, place: number, bodyBytes: number): Buffer {
    const batch = this.#reserve(RECORD_HEADER_BYTES + bodyBytes);
    const at = this.#at;
    batch[at] = kind;
    batch.writeUInt32LE(place, at + 1);
    batch.writeUInt32LE(bodyBytes, at + 5);
    this.#at = at + RECORD_HEADER_BYTES + bodyBytes;
    return batch;
  }

  /** Where the body of the record begins that {@link begin} began last. */
  bodyAt(bodyBytes: number): number {
    return this.#at - bodyBytes;
  }

  /** A record whose body is `body`, copied. */
  write(kind: RecordKind, place: number, body: Uint8Array): void {
    const batch = this.begin(kind, place, body.length);
    batch.set(body, this.bodyAt(body.length));
  }

  text(kind: RecordKind, place: number, text: string): void {
    this.write(kind, place, Buffer.from(text));
  }

  /** Returns all records since the last call, in a buffer that can be transferred. */
  take(readBytes: number): Buffer {
    const batch = this.#reserve(0);
    batch.writeDoubleLE(readBytes, 0);
    const taken = batch.subarray(0, this.#at);
    this.#batchBytes = Math.min(
      KEPT_BATCH_BYTES_MAX,
      Math.max(FIRST_BATCH_BYTES, ceilPower(this.#at)),
    );
    this.#batch = undefined;
    this.#at = BATCH_HEADER_BYTES;
    return taken;
  }

  #reserve(bytes: number): Buffer {
    const batch = this.#batch;
    const needed = this.#at + bytes;
    if (batch !== undefined && batch.length >= needed) return batch;
    const size = Math.max(this.#batchBytes, ceilPower(needed));
    // The buffer must not come from Node's pool, because it is transferred to another thread.
    const wider = Buffer.from(new ArrayBuffer(size));
    if (batch !== undefined) {
      wider.set(batch.subarray(0, this.#at));
      if (batch.length > KEPT_BATCH_BYTES_MAX) freeBytes(batch);
    }
    this.#batch = wider;
    return wider;
  }
}

const ceilPower = (bytes: number): number => 2 ** Math.ceil(Math.log2(bytes));

/**
 * Receives a record, whose body is `bytes[start, end)`. The receiver owns the buffer, but keeping any view of it keeps
 * all of it alive.
 */
export type RecordSink = (
  kind: number,
  place: number,
  bytes: Buffer,
  start: number,
  end: number,
) => void;

/** Calls `sink` for each record of a batch; returns how many bytes the other side says that it has read. */
export function readBatch(batch: Buffer, sink: RecordSink): number {
  for (let at = BATCH_HEADER_BYTES; at < batch.length;) {
    const start = at + RECORD_HEADER_BYTES;
    const end = start + batch.readUInt32LE(at + 5);
    sink(batch[at] ?? 0, batch.readUInt32LE(at + 1), batch, start, end);
    at = end;
  }
  return batch.readDoubleLE(0);
}
