/**
 * The frame around a record (pure): etcd v3.7.1 `server/storage/wal/{encoder,decoder}.go`, `walpb/record.proto`.
 *
 * ```
 * 8 bytes little endian: low 56 bits = length of the record, top byte = 0, or 0x80 | count of padding bytes
 * record: 08 type · 10 crc · 1a length data        (walpb.Record; data is absent when it is empty)
 * 0 to 7 zero bytes, so that frames and thus length fields are aligned to 8 and never torn
 * ```
 */

import { WireError, WireReader, WireType } from '@kv/wire';

export const FRAME_HEADER_BYTES = 8;

/** What a disk writes whole or not at all (etcd's `minSectorSize`). Bigger sectors are multiples of it. */
export const SECTOR_BYTES = 512;

export const RecordType = {
  metadata: 1,
  entry: 2,
  state: 3,
  crc: 4,
  snapshot: 5,
} as const;
export type RecordType = (typeof RecordType)[keyof typeof RecordType];

const TWO_32 = 0x1_0000_0000;

/** Zero bytes that follow a record of `recordBytes`. */
export function paddingOf(recordBytes: number): number {
  return -recordBytes & 7;
}

/** The whole frame's size. */
export function frameBytesOf(recordBytes: number): number {
  return FRAME_HEADER_BYTES + recordBytes + paddingOf(recordBytes);
}

export function writeFrameHeader(view: DataView, position: number, recordBytes: number): void {
  const padding = paddingOf(recordBytes);
  view.setUint32(position, recordBytes % TWO_32, true);
  view.setUint32(
    position + 4,
    Math.floor(recordBytes / TWO_32) + (padding === 0 ? 0 : ((0x80 | padding) << 24) >>> 0),
    true,
  );
}

/**
 * The record's length in a frame header: 0 for "nothing here", -1 for bytes that no writer puts there (etcd's readers
 * accept unused bits and other paddings; its writers never produced them, so here they are damage).
 */
export function readFrameHeader(view: DataView, position: number): number {
  const low = view.getUint32(position, true);
  const high = view.getUint32(position + 4, true);
  const recordBytes = (high & 0xff_ffff) * TWO_32 + low;
  const padding = paddingOf(recordBytes % 8);
  return high >>> 24 === (padding === 0 ? 0 : 0x80 | padding) ? recordBytes : -1;
}

/** A decoded record; `start` and `end` bound its data in the bytes that were decoded. */
export interface RecordBounds {
  type: number;
  crc: number;
  start: number;
  end: number;
}

const NO_BYTES = new Uint8Array(0);
const reader: WireReader = new WireReader(NO_BYTES);

/**
 * Decodes the walpb.Record in `bytes` from `start` to `end` into `record`. False if it is none. Fields in any order
 * and number, the last one counts; unknown fields are skipped, as by any protobuf reader.
 */
export function decodeRecord(
  bytes: Uint8Array,
  start: number,
  end: number,
  record: RecordBounds,
): boolean {
  record.type = 0;
  record.crc = 0;
  record.start = end;
  record.end = end;
  reader.reset(bytes, start, end);
  try {
    while (reader.next()) {
      if (reader.is(1, WireType.varint)) record.type = numberOf(reader);
      else if (reader.is(2, WireType.varint)) record.crc = numberOf(reader);
      else if (reader.is(3, WireType.length)) {
        record.start = reader.from;
        record.end = reader.to;
      }
    }
    return true;
  } catch (error) {
    if (error instanceof WireError) return false;
    throw error;
  } finally {
    // The reader would otherwise keep the last mebibyte of the recovery alive for good.
    reader.input = NO_BYTES;
  }
}

/**
 * The number just read, with all its bits: those of a checksum beyond the 32nd, which Go drops, are damage. Beyond 2^53 only
 * the size is right, and that is enough to know it for a number that no writer uses.
 */
export function numberOf({ low, high }: WireReader): number {
  return high * TWO_32 + low;
}
