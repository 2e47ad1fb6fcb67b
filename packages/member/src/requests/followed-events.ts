/**
 * Reads the events that a follower copies. They are the `events` fields of the source's watch responses, which go into the log entry as
 * they arrived, so the same reader serves a response and an entry.
 */
import { counterFromHalves, signedFromHalves } from '@kv/base';
import type { Key, LeaseId } from '@kv/mvcc';
import { WireReader, WireType } from '@kv/wire';

/** The field number of `events` in a `WatchResponse`. */
export const EVENTS_FIELD = 11;

const Event = { type: 1, kv: 2 } as const;
const KeyValue = { key: 1, createRevision: 2, modRevision: 3, version: 4, value: 5, lease: 6 };
const NO_BYTES: Buffer = Buffer.alloc(0);

export interface FollowedEvent {
  readonly isDeletion: boolean;
  readonly key: Key;
  /** A view into the bytes that were read. */
  readonly value: Buffer;
  readonly lease: LeaseId;
  readonly createRevision: number;
  readonly modRevision: number;
  readonly version: number;
  /** The offset of the first byte after this event. */
  readonly end: number;
}

/** Yields the events from offset `start` on. Throws WireError if the bytes are malformed. */
export function* eventsIn(bytes: Buffer, start = 0): Generator<FollowedEvent, void> {
  const reader = new WireReader(bytes, start);
  const inner = new WireReader(bytes);
  while (reader.next()) {
    if (reader.is(EVENTS_FIELD, WireType.length)) {
      yield readEvent(bytes, inner.reset(bytes, reader.from, reader.to), reader.to);
    }
  }
}

function readEvent(bytes: Buffer, reader: WireReader<Buffer>, end: number): FollowedEvent {
  const event = {
    isDeletion: false,
    key: '' as Key,
    value: NO_BYTES,
    lease: 0n as LeaseId,
    createRevision: 0,
    modRevision: 0,
    version: 0,
    end,
  };
  let from = 0;
  let to = 0;
  while (reader.next()) {
    if (reader.is(Event.type, WireType.varint)) event.isDeletion = reader.low !== 0;
    else if (reader.is(Event.kv, WireType.length)) ({ from, to } = reader);
  }
  reader.reset(bytes, from, to);
  while (reader.next()) {
    const { field, low, high } = reader;
    if (reader.wireType === WireType.length) {
      if (field === KeyValue.key)
        event.key = bytes.toString('latin1', reader.from, reader.to) as Key;
      else if (field === KeyValue.value) event.value = bytes.subarray(reader.from, reader.to);
    } else if (field === KeyValue.lease) event.lease = signedFromHalves(low, high) as LeaseId;
    else if (field === KeyValue.createRevision) event.createRevision = counterFromHalves(low, high);
    else if (field === KeyValue.modRevision) event.modRevision = counterFromHalves(low, high);
    else if (field === KeyValue.version) event.version = counterFromHalves(low, high);
  }
  return event;
}
