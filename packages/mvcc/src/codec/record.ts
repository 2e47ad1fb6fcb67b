/**
 * Encodes and parses the stored form of one record: a short header followed by the encoded `mvccpb.KeyValue`. The
 * *head* of a record is the header and the message up to its version. The *tail* is the rest: value and lease.
 * DESIGN.md shows the layout.
 *
 * The KeyValue has the same bytes that Go's protobuf writes (fields in ascending order, zero values omitted), so that
 * hashes can be compared with etcd's. Source: etcd v3.7.1 api/mvccpb/kv.proto, server/storage/mvcc/kvstore_txn.go.
 */
import {
  checkBytes,
  checkObject,
  copyBytes,
  varintSize,
  WireReader,
  WireType,
  writeVarint,
  writeVarint64,
} from '@kv/wire';
import type { Key, LeaseId, Revision, StoredKeyValue } from '../model.js';
import { crc32c, crc32cOfView } from '@kv/wire/crc32c';
import { VarintReader } from './head-numbers.js';
import { readInt64, readUint32, writeInt64, writeUint32 } from './fixed-integers.js';

export const TOMBSTONE_FLAG = 1;
export const LEASE_FLAG = 2;
/**
 * The size of the fixed part at the start of a record: the checksums of its head (key and revisions) and its tail
 * (value and lease), and the length of the tail.
 */
export const PREFIX_BYTES = 12;
/** The offset in a record of the length of its tail. */
export const TAIL_LENGTH_AT = 8;
/** An upper bound on the size of a record without its key and value. */
export const OVERHEAD_BYTES_MAX = 128;

// Tags of mvccpb.KeyValue: field number << 3 | wire type.
export const KEY_TAG = 0x0a;
export const CREATE_REVISION_TAG = 0x10;
export const MOD_REVISION_TAG = 0x18;
export const VERSION_TAG = 0x20;
export const VALUE_TAG = 0x2a;
export const LEASE_TAG = 0x30;

/** The parts of an encoded record. All are views of memory that is never written again. */
export interface EncodedRecord {
  readonly head: Uint8Array;
  readonly tail: Uint8Array;
  /** The encoded KeyValue message, which spans the end of `head` and all of `tail`. */
  readonly keyValue: Uint8Array;
  /**
   * The checksum of the record's head, which also covers the checksum of its tail. The store keeps the sum of these
   * checksums over all records, to detect lost ones.
   */
  readonly checksum: number;
}

/**
 * Encodes records into shared buffers (slabs), so that a put needs no allocation of its own. A record that is retained
 * keeps its whole slab alive, so slabs are small.
 */
export class RecordEncoder {
  /** The buffer that holds the most recently encoded record. */
  slab: Uint8Array = new Uint8Array(0);
  /** The offset in `slab` at which the most recently encoded record begins. */
  start = 0;
  #used = 0;
  #buffer = this.slab.buffer;
  #view = new DataView(this.#buffer);

  /** Encodes the record of a put. `value` is copied. */
  put(
    seq: number,
    key: Key,
    value: Uint8Array,
    main: number,
    sub: number,
    created: number,
    version: number,
    lease: LeaseId,
  ): EncodedRecord {
    this.#reserve(key.length + value.length + OVERHEAD_BYTES_MAX);
    const bytes = this.slab;
    const start = this.#used;
    const keyValueStart = writeHeader(bytes, start, seq, main, sub, false, lease);
    let at = writeCounters(bytes, writeKey(bytes, keyValueStart, key), created, main, version);
    const headEnd = at;
    if (value.length > 0) {
      bytes[at++] = VALUE_TAG;
      at = writeVarint(bytes, at, value.length);
      bytes.set(value, at);
      at += value.length;
    }
    if (lease !== 0n) {
      bytes[at++] = LEASE_TAG;
      at = writeVarint64(bytes, at, lease);
    }
    return this.#finish(start, keyValueStart, headEnd, at);
  }

  /** Encodes the record of a deletion (a tombstone). As in etcd, its KeyValue holds only the key. */
  tombstone(seq: number, key: Key, main: number, sub: number): EncodedRecord {
    this.#reserve(key.length + OVERHEAD_BYTES_MAX);
    const start = this.#used;
    const keyValueStart = writeHeader(this.slab, start, seq, main, sub, true, 0n as LeaseId);
    const end = writeKey(this.slab, keyValueStart, key);
    return this.#finish(start, keyValueStart, end, end);
  }

  #reserve(bytes: number): void {
    if (this.#used + bytes <= this.slab.length) return;
    this.slab = new Uint8Array(Math.max(SLAB_BYTES, bytes));
    this.#buffer = this.slab.buffer;
    this.#view = new DataView(this.#buffer);
    this.#used = 0;
  }

  #finish(start: number, keyValueStart: number, headEnd: number, end: number): EncodedRecord {
    const bytes = this.slab;
    writeUint32(bytes, start + 4, crc32cOfView(this.#view, headEnd, end));
    writeUint32(bytes, start + TAIL_LENGTH_AT, end - headEnd);
    const checksum = crc32cOfView(this.#view, start + 4, headEnd);
    writeUint32(bytes, start, checksum);
    this.#used = end;
    this.start = start;
    // `subarray` would take nearly twice as long as the constructor.
    return {
      head: new Uint8Array(this.#buffer, start, headEnd - start),
      tail: new Uint8Array(this.#buffer, headEnd, end - headEnd),
      keyValue: new Uint8Array(this.#buffer, keyValueStart, end - keyValueStart),
      checksum,
    };
  }
}

const SLAB_BYTES = 8192;

/**
 * Writes the header fields that follow the checksums and the tail's length. Returns the offset at which the KeyValue
 * starts.
 */
function writeHeader(
  bytes: Uint8Array,
  start: number,
  seq: number,
  main: number,
  sub: number,
  tombstone: boolean,
  lease: LeaseId,
): number {
  let at = start + PREFIX_BYTES;
  bytes[at++] = (tombstone ? TOMBSTONE_FLAG : 0) | (lease === 0n ? 0 : LEASE_FLAG);
  at = writeVarint(bytes, at, seq);
  at = writeVarint(bytes, at, main);
  at = writeVarint(bytes, at, sub);
  if (lease !== 0n) {
    writeInt64(bytes, at, lease);
    at += 8;
  }
  return at;
}

/** Writes the fields of a KeyValue that lie between its key and its value, and returns the offset after them. */
export function writeCounters(
  bytes: Uint8Array,
  start: number,
  created: number,
  main: number,
  version: number,
): number {
  bytes[start] = CREATE_REVISION_TAG;
  let at = writeVarint(bytes, start + 1, created);
  bytes[at] = MOD_REVISION_TAG;
  at = writeVarint(bytes, at + 1, main);
  bytes[at] = VERSION_TAG;
  return writeVarint(bytes, at + 1, version);
}

/** Returns the size of a KeyValue without value and lease. Each of its four fields has a tag of one byte. */
export function keyOnlyBytes(
  keyBytes: number,
  created: number,
  main: number,
  version: number,
): number {
  const counterBytes = varintSize(created) + varintSize(main) + varintSize(version);
  return 4 + varintSize(keyBytes) + keyBytes + counterBytes;
}

function writeKey(bytes: Uint8Array, start: number, key: Key): number {
  bytes[start] = KEY_TAG;
  let at = writeVarint(bytes, start + 1, key.length);
  for (let i = 0; i < key.length; i++) bytes[at++] = key.charCodeAt(i);
  return at;
}

/**
 * Parses the heads of records (the parts with the key and the revisions) without allocating an object for each: `read`
 * fills this object's fields, which stay valid until the next `read`. The input is not trusted. If it is damaged,
 * `read` returns false and `problem` describes the damage.
 */
export class HeadReader {
  checksum = 0;
  tailChecksum = 0;
  tailBytes = 0;
  seq = 0;
  isTombstone = false;
  main = 0;
  sub = 0;
  lease: LeaseId = 0n as LeaseId;
  created = 0;
  version = 0;
  keyValueStart = 0;
  keyStart = 0;
  keyEnd = 0;
  /** The offset at which the record's head (key and revisions) ends and its tail (value and lease) starts. */
  headEnd = 0;
  problem: string | undefined;
  readonly #reader = new VarintReader();

  /**
   * Parses the head at `bytes[start]` and verifies its checksum. Returns false if it is damaged. The bytes from `end`
   * on are never read.
   */
  read(bytes: Uint8Array, start: number, end: number): boolean {
    if (!this.parse(bytes, start, end)) return false;
    if (crc32c(bytes, start + 4, this.headEnd) === this.checksum) return true;
    return this.#fail('the checksum of the header does not match');
  }

  /**
   * Like `read`, but without verifying the checksum. It is for bytes that never left this process, or whose checksum
   * the caller verifies in bulk.
   */
  parse(bytes: Uint8Array, start: number, end: number): boolean {
    const reader = this.#reader;
    this.problem = undefined;
    if (end - start <= PREFIX_BYTES) return this.#fail('the record is cut short');
    this.checksum = readUint32(bytes, start);
    this.tailChecksum = readUint32(bytes, start + 4);
    this.tailBytes = readUint32(bytes, start + TAIL_LENGTH_AT);
    const flags = bytes[start + PREFIX_BYTES] ?? 0;
    this.isTombstone = (flags & TOMBSTONE_FLAG) !== 0;
    reader.reset(bytes, start + PREFIX_BYTES + 1, end);
    this.seq = reader.read();
    this.main = reader.read();
    this.sub = reader.read();
    this.lease = 0n as LeaseId;
    if ((flags & LEASE_FLAG) !== 0) {
      const at = reader.offset;
      reader.skip(8);
      if (!reader.failed) this.lease = readInt64(bytes, at) as LeaseId;
    }
    this.keyValueStart = reader.offset;
    this.#readKeyValue(reader);
    this.headEnd = reader.offset;
    return reader.failed ? this.#fail('the header of the record does not parse') : true;
  }

  /**
   * Verifies the tail (value and lease) of the record whose head was just read. Returns false and sets `problem` if the
   * tail is damaged or extends past `end`.
   */
  readTail(bytes: Uint8Array, end: number): boolean {
    const tailEnd = this.headEnd + this.tailBytes;
    if (tailEnd > end) return this.#fail('the value is cut short');
    if (crc32c(bytes, this.headEnd, tailEnd) !== this.tailChecksum) {
      return this.#fail('the checksum of the value does not match');
    }
    return true;
  }

  #readKeyValue(reader: VarintReader): void {
    reader.expect(KEY_TAG);
    const keyLength = reader.read();
    this.keyStart = reader.offset;
    reader.skip(keyLength);
    this.keyEnd = reader.offset;
    this.created = 0;
    this.version = 0;
    if (this.isTombstone) return;
    reader.expect(CREATE_REVISION_TAG);
    this.created = reader.read();
    reader.expect(MOD_REVISION_TAG);
    reader.read();
    reader.expect(VERSION_TAG);
    this.version = reader.read();
  }

  #fail(problem: string): false {
    this.problem = problem;
    return false;
  }
}

/** Encodes a KeyValue without its value, for `keys_only` reads. It has a lease only if one is passed. */
export function encodeKeyOnly(
  key: Key,
  created: number,
  main: number,
  version: number,
  lease: LeaseId = 0n as LeaseId,
): Uint8Array {
  const bytes = new Uint8Array(
    keyOnlyBytes(key.length, created, main, version) + (lease === 0n ? 0 : 11),
  );
  let at = writeCounters(bytes, writeKey(bytes, 0, key), created, main, version);
  if (lease !== 0n) {
    bytes[at++] = LEASE_TAG;
    at = writeVarint64(bytes, at, lease);
  }
  return at === bytes.length ? bytes : bytes.subarray(0, at);
}

/** Builds the KeyValue of a DELETE event, which holds only the key and `mod_revision`. */
export function deletedKeyValue(key: Key, main: number): StoredKeyValue {
  const bytes = new Uint8Array(2 + varintSize(key.length) + key.length + varintSize(main));
  const at = writeKey(bytes, 0, key);
  bytes[at] = MOD_REVISION_TAG;
  writeVarint(bytes, at + 1, main);
  return {
    key,
    createRevision: 0 as Revision,
    modRevision: main as Revision,
    version: 0,
    lease: 0n as LeaseId,
    encoded: bytes,
  };
}

/** Returns a copy of the pair's value, which is empty if it has none. */
export function valueOf(kv: StoredKeyValue): Uint8Array {
  checkObject(kv, 'kv');
  checkBytes(kv.encoded, 'kv.encoded');
  return copyBytes(borrowValue(kv));
}

/** Like `valueOf`, without the copy. The bytes belong to the store's cache, so changing them would change what later reads return. */
export function borrowValue(kv: StoredKeyValue): Uint8Array {
  const reader = new WireReader(kv.encoded);
  while (reader.next()) {
    if (reader.is(5, WireType.length)) return kv.encoded.subarray(reader.from, reader.to);
  }
  return kv.encoded.subarray(kv.encoded.length);
}
