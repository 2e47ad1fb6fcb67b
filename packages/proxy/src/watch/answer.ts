/**
 * Reads the fields that the proxy needs from an encoded `WatchResponse`. It can copy the response with another watch
 * ID, and without the events that a watcher already has. Of an event, only its position and revision are decoded.
 */
import { watchService } from '@kv/proto';
import {
  partitionPoint,
  WireReader,
  WireType,
  tagOf,
  varint64Size,
  writeVarint64,
  writeVarint,
} from '@kv/wire';

/** The field numbers of `etcdserverpb.WatchResponse` and its embedded messages. */
const FIELD = {
  header: 1,
  watchId: 2,
  created: 3,
  canceled: 4,
  compactRevision: 5,
  cancelReason: 6,
  fragment: 7,
  events: 11,
  headerRevision: 3,
  eventKv: 2,
  kvModRevision: 3,
} as const;

interface Event {
  /** The byte offset of the field's tag. */
  readonly from: number;
  readonly revision: number;
}

export class WatchAnswer {
  readonly bytes: Uint8Array;
  /** The encoded header field, including its tag. It is empty if there is no header. */
  header: Uint8Array = new Uint8Array(0);
  /** The store's revision when the member responded. */
  revision = 0;
  watchId = 0n;
  created = false;
  canceled = false;
  cancelReason = '';
  /** More of the same revision follow. */
  fragment = false;
  readonly events: Event[] = [];
  /** The byte offsets of the watch ID field, or of the place where it belongs if it is absent. */
  #idFrom = 0;
  #idTo = 0;

  /** Throws a `WireError` if the bytes are not a valid message. */
  constructor(bytes: Uint8Array) {
    this.bytes = bytes;
    const reader = new WireReader(bytes);
    for (let from = 0; reader.next(); from = reader.pos) this.#take(reader, from);
  }

  #take(reader: WireReader, from: number): void {
    const { low, pos } = reader;
    if (reader.is(FIELD.header, WireType.length)) {
      this.header = this.bytes.subarray(from, pos);
      this.revision = numberIn(this.bytes, reader.from, reader.to, FIELD.headerRevision);
      this.#idFrom = this.#idTo = pos;
    } else if (reader.is(FIELD.watchId, WireType.varint)) {
      this.watchId = BigInt.asIntN(64, (BigInt(reader.high) << 32n) | BigInt(low));
      [this.#idFrom, this.#idTo] = [from, pos];
    } else if (reader.is(FIELD.created, WireType.varint)) this.created = low !== 0;
    else if (reader.is(FIELD.canceled, WireType.varint)) this.canceled = low !== 0;
    else if (reader.is(FIELD.cancelReason, WireType.length)) {
      this.cancelReason = new TextDecoder().decode(this.bytes.subarray(reader.from, reader.to));
    } else if (reader.is(FIELD.fragment, WireType.varint)) this.fragment = low !== 0;
    else if (reader.is(FIELD.events, WireType.length)) {
      const revision = modRevisionOf(this.bytes, reader.from, reader.to);
      this.events.push({ from, revision });
    }
  }

  get isProgress(): boolean {
    return this.events.length === 0 && !this.created && !this.canceled;
  }

  /** The revision of the last event, or 0 if there are none. */
  get lastRevision(): number {
    return this.events.at(-1)?.revision ?? 0;
  }

  /**
   * Returns the response for a watcher that needs the events from revision `next` on, or undefined if it already has
   * all of them.
   */
  for(watchId: bigint, next: number): Uint8Array | undefined {
    const { bytes, events } = this;
    // The events are in order of revision, so those that the watcher has come first.
    const oldCount = partitionPoint(events.length, (n) => (events[n]?.revision ?? 0) < next);
    if (oldCount > 0 && oldCount === events.length) return undefined;
    const oldFrom = events[0]?.from ?? bytes.length;
    const oldTo = events[oldCount]?.from ?? bytes.length;
    const id = idField(watchId);
    const rest =
      oldCount === 0
        ? [bytes.subarray(this.#idTo)]
        : [bytes.subarray(this.#idTo, oldFrom), bytes.subarray(oldTo)];
    return Buffer.concat([bytes.subarray(0, this.#idFrom), id, ...rest]);
  }
}

/**
 * Turns the refusal to create a watch again into its cancellation. Go's client ignores a response with `created` that it has not asked for,
 * and would keep its watch open without any event.
 */
export function asCancellation(refusal: WatchAnswer, watchId: bigint): Uint8Array {
  const { response } = watchService.watch;
  return response.encode({ ...response.decode(refusal.bytes), watchId, created: false });
}

/** Returns the response to a cancel request. */
export function canceledAnswer(header: Uint8Array, watchId: bigint): Uint8Array {
  const canceled = Uint8Array.of(tagOf(FIELD.canceled, WireType.varint), 1);
  return Buffer.concat([header, idField(watchId), canceled]);
}

/** Protobuf omits a field whose value is 0. */
function idField(watchId: bigint): Uint8Array {
  if (watchId === 0n) return new Uint8Array(0);
  const bytes = new Uint8Array(1 + varint64Size(watchId));
  writeVarint64(bytes, writeVarint(bytes, 0, tagOf(FIELD.watchId, WireType.varint)), watchId);
  return bytes;
}

const nested: WireReader = new WireReader(new Uint8Array(0));

/** Reads a number from an embedded message. Returns 0 if the field is absent. */
function numberIn(bytes: Uint8Array, from: number, to: number, wanted: number): number {
  const reader = nested.reset(bytes, from, to);
  let value = 0;
  while (reader.next()) {
    if (reader.is(wanted, WireType.varint)) value = reader.high * 2 ** 32 + reader.low;
  }
  return value;
}

function modRevisionOf(bytes: Uint8Array, from: number, to: number): number {
  const reader = nested.reset(bytes, from, to);
  while (reader.next()) {
    if (reader.is(FIELD.eventKv, WireType.length))
      return numberIn(bytes, reader.from, reader.to, FIELD.kvModRevision);
  }
  return 0;
}
