/** Reads keys and events from their protobuf encoding. A value is reduced to its length and checksum, and is never copied. */
import { crc32 } from 'node:zlib';

/** A KeyValue message. The workload's revisions stay far below 2^53, but lease IDs use all 64 bits. */
export interface KeyRecord {
  /** One character for each byte. */
  key: string;
  createRevision: number;
  modRevision: number;
  version: number;
  valueBytes: number;
  valueCrc: number;
  lease: bigint;
}

export interface EventRecord {
  readonly isDelete: boolean;
  readonly kv: KeyRecord;
  readonly prevKv: KeyRecord | undefined;
}

/** Returns what the event of a deletion has in place of the key's record. */
export function tombstone(key: string, modRevision: number): KeyRecord {
  return { key, createRevision: 0, modRevision, version: 0, valueBytes: 0, valueCrc: 0, lease: 0n };
}

/** Steps through the fields of a message that has only varints and fields with a length. */
class Fields {
  field = 0;
  /** The value of a varint, or the length of any other field. */
  value = 0;
  /** Where the field's content starts and ends. */
  start = 0;
  end: number;
  readonly #bytes: Buffer;
  readonly #limit: number;

  constructor(bytes: Buffer, start: number, end: number) {
    this.#bytes = bytes;
    this.end = start;
    this.#limit = end;
  }

  next(): boolean {
    if (this.end === this.#limit) return false;
    let at = this.end;
    const tag = this.#bytes[at++] ?? 0;
    this.start = at;
    let value = 0;
    for (let scale = 1, byte = 128; byte >= 128; scale *= 128) {
      byte = this.#bytes[at++] ?? 0;
      value += (byte & 127) * scale;
    }
    if ((tag & 2) !== 0) {
      this.start = at;
      at += value;
    }
    if ((tag & 0x85) !== 0 || at > this.#limit) throw new Error('a response is malformed');
    this.field = tag >> 3;
    this.value = value;
    this.end = at;
    return true;
  }

  /** The exact value of a varint that a double cannot hold. */
  int64(): bigint {
    let value = 0n;
    for (let at = this.end - 1; at >= this.start; at -= 1) {
      value = (value << 7n) | BigInt((this.#bytes[at] ?? 0) & 127);
    }
    return BigInt.asIntN(64, value);
  }
}

const KV = { key: 1, createRevision: 2, modRevision: 3, version: 4, value: 5, lease: 6 };
const EVENT = { type: 1, kv: 2, prevKv: 3 };
const HEADER_REVISION = 3;

export function readKeyRecord(bytes: Buffer, start: number, end: number): KeyRecord {
  const record = tombstone('', 0);
  for (const at = new Fields(bytes, start, end); at.next();) {
    if (at.field === KV.key) record.key = bytes.toString('latin1', at.start, at.end);
    else if (at.field === KV.createRevision) record.createRevision = at.value;
    else if (at.field === KV.modRevision) record.modRevision = at.value;
    else if (at.field === KV.version) record.version = at.value;
    else if (at.field === KV.lease) record.lease = at.int64();
    else if (at.field === KV.value) {
      record.valueBytes = at.value;
      record.valueCrc = crc32(new Uint8Array(bytes.buffer, bytes.byteOffset + at.start, at.value));
    }
  }
  return record;
}

export function readEventRecord(bytes: Buffer, start: number, end: number): EventRecord {
  let isDelete = false;
  let kv: KeyRecord | undefined;
  let prevKv: KeyRecord | undefined;
  for (const at = new Fields(bytes, start, end); at.next();) {
    if (at.field === EVENT.type) isDelete = at.value !== 0;
    else if (at.field === EVENT.kv) kv = readKeyRecord(bytes, at.start, at.end);
    else if (at.field === EVENT.prevKv) prevKv = readKeyRecord(bytes, at.start, at.end);
  }
  if (kv === undefined) throw new Error('an event has no key');
  return { isDelete, kv, prevKv };
}

/** Returns the revision of a ResponseHeader. */
export function readRevision(bytes: Buffer, start: number, end: number): number {
  for (const at = new Fields(bytes, start, end); at.next();) {
    if (at.field === HEADER_REVISION) return at.value;
  }
  return 0;
}

const PARTS = [
  'key',
  'modRevision',
  'createRevision',
  'version',
  'valueBytes',
  'valueCrc',
  'lease',
] as const;

/** Describes the first difference between two records, or returns undefined if they are equal. */
export function differenceOf(
  found: KeyRecord | undefined,
  expected: KeyRecord | undefined,
): string | undefined {
  if (found === undefined) return expected === undefined ? undefined : 'is missing';
  if (expected === undefined) return 'should not exist';
  const part = PARTS.find((name) => found[name] !== expected[name]);
  return part && `has the ${part} ${String(found[part])}, not ${String(expected[part])}`;
}
