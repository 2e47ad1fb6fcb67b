/** The few protobuf fields of etcd's own small messages: walpb.Snapshot and snappb.snapshot. Cold paths only. */
import { toIndex, toTerm, EMPTY_CONF_STATE, type SnapshotMeta } from '@kv/raft';
import { decodeConfState, encodeConfState } from '@kv/raft/codec';
import { WireError, WireReader, WireType, WireWriter } from '@kv/wire';
import { numberOf } from './record.js';

/** walpb.Snapshot: index = 1, term = 2, conf_state = 3; the last only above index 0, as etcd writes it. */
export function encodeSnapshotRecord(meta: SnapshotMeta): Uint8Array {
  const writer = new WireWriter().uint32(0x08).int64(BigInt(meta.index));
  writer.uint32(0x10).int64(BigInt(meta.term));
  if (meta.index !== 0) writer.uint32(0x1a).bytes(encodeConfState(meta.confState));
  return writer.finish();
}

/** Undefined if these are not its bytes. Throws RaftError('malformed') for a bad conf state. */
export function decodeSnapshotRecord(bytes: Uint8Array): SnapshotMeta | undefined {
  return unlessMalformed(() => {
    const reader = new WireReader(bytes);
    let index = toIndex(0);
    let term = toTerm(0);
    let confState: Uint8Array = new Uint8Array(0);
    while (!reader.done) {
      const tag = reader.fieldTag();
      if (tag === 0x08) index = toIndex(reader.counter());
      else if (tag === 0x10) term = toTerm(reader.counter());
      // A message in several parts is the message of all their bytes.
      else if (tag === 0x1a) confState = Uint8Array.of(...confState, ...reader.bytes());
      else reader.skip(tag);
    }
    return {
      index,
      term,
      confState: confState.length === 0 ? EMPTY_CONF_STATE : decodeConfState(confState),
    };
  });
}

/** snappb.snapshot: crc = 1, data = 2. */
export function encodeSnapshotFile(crc: number, data: Uint8Array): Uint8Array {
  return new WireWriter().uint32(0x08).uint32(crc).uint32(0x12).bytes(data).finish();
}

/** Undefined if these are not its bytes. `data` is borrowed. */
export function decodeSnapshotFile(
  bytes: Uint8Array,
): { readonly crc: number; readonly data: Uint8Array } | undefined {
  return unlessMalformed(() => {
    const reader = new WireReader(bytes);
    let crc = 0;
    let data: Uint8Array = new Uint8Array(0);
    while (reader.next()) {
      if (reader.is(1, WireType.varint)) crc = numberOf(reader);
      else if (reader.is(2, WireType.length)) data = bytes.subarray(reader.from, reader.to);
    }
    return { crc, data };
  });
}

function unlessMalformed<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch (error) {
    if (error instanceof WireError) return undefined;
    throw error;
  }
}
