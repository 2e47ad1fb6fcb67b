/**
 * Converts `mvccpb.KeyValue` messages from another store into our records, for restores and imports. A message in the
 * canonical encoding that Go's protobuf writes is copied unchanged. Any other message is decoded and encoded again.
 */
import { Buffer } from 'node:buffer';
import { varintSize, WireReader, writeVarint } from '@kv/wire';
import { crc32cOfView } from '@kv/wire/crc32c';
import type { Key, LeaseId } from '../model.js';
import { readUint32, writeInt64, writeUint32 } from './fixed-integers.js';
import { VarintReader } from './head-numbers.js';
import {
  CREATE_REVISION_TAG,
  KEY_TAG,
  LEASE_FLAG,
  LEASE_TAG,
  MOD_REVISION_TAG,
  PREFIX_BYTES,
  RecordEncoder,
  TOMBSTONE_FLAG,
  VALUE_TAG,
  VERSION_TAG,
  type EncodedRecord,
  type HeadReader,
} from './record.js';
import { ViewCache } from './view-cache.js';

const NOTHING: Uint8Array = new Uint8Array(0);

/**
 * An encoded KeyValue message, with the revision and the tombstone mark that the source store keeps outside the
 * message.
 */
export interface KeyValueSource {
  readonly main: number;
  readonly sub: number;
  readonly isTombstone: boolean;
  readonly bytes: Uint8Array;
  readonly start: number;
  /** The offset in `bytes` at which the message ends, exclusive. */
  readonly end: number;
}

export class KeyValueRecord {
  headBytes = 0;
  tailBytes = 0;
  #seq = 0;
  #main = 0;
  #sub = 0;
  #isTombstone = false;
  #lease = 0n as LeaseId;
  /** The buffer that holds the source message, from `start` to `end`. */
  #bytes: Uint8Array = NOTHING;
  #start = 0;
  #end = 0;
  /**
   * The number of leading bytes of the message that go into the record's head: the key, the revisions and the version.
   */
  #headKeyBytes = 0;
  #keyBytes = 0;
  /** The newly encoded record, if the message was not canonical and so could not be copied. */
  #encoded: EncodedRecord | undefined;
  readonly #numbers = new VarintReader();
  readonly #reader = new WireReader(NOTHING);
  readonly #views = new ViewCache();
  readonly #encoder = new RecordEncoder();

  /**
   * Parses a message and computes the size of its record. The bytes are borrowed until `write`. Throws WireError if
   * they are not a KeyValue.
   */
  read(seq: number, { main, sub, isTombstone, bytes, start, end }: KeyValueSource): void {
    this.#seq = seq;
    this.#main = main;
    this.#sub = sub;
    this.#isTombstone = isTombstone;
    this.#bytes = bytes;
    this.#start = start;
    this.#end = end;
    this.#lease = 0n as LeaseId;
    this.#encoded = this.#isCanonical() ? undefined : this.#reencode();
    if (this.#encoded !== undefined) {
      this.headBytes = this.#encoded.head.length;
      this.tailBytes = this.#encoded.tail.length;
      return;
    }
    const numbersBytes = varintSize(seq) + varintSize(main) + varintSize(sub);
    const leaseBytes = this.#lease === 0n ? 0 : 8;
    this.headBytes = PREFIX_BYTES + 1 + numbersBytes + leaseBytes + this.#headKeyBytes;
    this.tailBytes = end - start - this.#headKeyBytes;
  }

  /**
   * Writes the record's head (key and revisions) and tail (value and lease) at offset `start`, and returns the checksum
   * of the head.
   */
  write(into: Uint8Array, start: number): number {
    const bytes = this.#bytes;
    const encoded = this.#encoded;
    const lease = this.#lease;
    const tailBytes = this.tailBytes;
    const headEnd = start + this.headBytes;
    if (encoded !== undefined) {
      into.set(encoded.head, start);
      into.set(encoded.tail, headEnd);
      return encoded.checksum;
    }
    let at = start + PREFIX_BYTES;
    into[at++] = (this.#isTombstone ? TOMBSTONE_FLAG : 0) | (lease === 0n ? 0 : LEASE_FLAG);
    at = writeVarint(into, at, this.#seq);
    at = writeVarint(into, at, this.#main);
    at = writeVarint(into, at, this.#sub);
    if (lease !== 0n) {
      writeInt64(into, at, lease);
      at += 8;
    }
    // Create the Uint8Array view directly, because `subarray` is slow on a Buffer.
    into.set(
      new Uint8Array(bytes.buffer, bytes.byteOffset + this.#start, this.#end - this.#start),
      at,
    );
    const view = this.#views.of(into);
    writeUint32(into, start + 4, crc32cOfView(view, headEnd, headEnd + tailBytes));
    writeUint32(into, start + 8, tailBytes);
    const checksum = crc32cOfView(view, start + 4, headEnd);
    writeUint32(into, start, checksum);
    return checksum;
  }

  /**
   * Fills `head` with the revision, the offsets, and the tail's length and checksum of the record that `write` has just
   * written. This takes a fraction of the time of parsing the record.
   */
  locate(head: HeadReader, written: Uint8Array, start: number): void {
    if (this.#encoded !== undefined) {
      head.parse(written, start, written.length);
      return;
    }
    head.main = this.#main;
    head.sub = this.#sub;
    head.isTombstone = this.#isTombstone;
    head.headEnd = start + this.headBytes;
    head.keyValueStart = head.headEnd - this.#headKeyBytes;
    head.keyStart = head.keyValueStart + 1 + varintSize(this.#keyBytes);
    head.keyEnd = head.keyStart + this.#keyBytes;
    head.tailBytes = this.tailBytes;
    head.tailChecksum = readUint32(written, start + 4);
  }

  /**
   * Whether the message is encoded exactly as we would encode it: the expected fields in order, each number in its
   * shortest form, and nothing else.
   */
  #isCanonical(): boolean {
    const bytes = this.#bytes;
    const end = this.#end;
    const numbers = this.#numbers;
    const start = this.#start;
    numbers.reset(bytes, start, end);
    numbers.expect(KEY_TAG);
    const keyBytes = this.#shortest();
    if (keyBytes === 0) return false;
    this.#keyBytes = keyBytes;
    numbers.skip(keyBytes);
    if (!this.#isTombstone) {
      numbers.expect(CREATE_REVISION_TAG);
      if (this.#shortest() === 0) return false;
      numbers.expect(MOD_REVISION_TAG);
      if (this.#shortest() !== this.#main) return false;
      numbers.expect(VERSION_TAG);
      if (this.#shortest() === 0) return false;
    }
    this.#headKeyBytes = numbers.offset - start;
    if (numbers.failed) return false;
    return numbers.offset === end || (!this.#isTombstone && this.#readTail());
  }

  #readTail(): boolean {
    const bytes = this.#bytes;
    const end = this.#end;
    const numbers = this.#numbers;
    if (bytes[numbers.offset] === VALUE_TAG) {
      numbers.skip(1);
      const valueBytes = this.#shortest();
      if (valueBytes === 0) return false;
      numbers.skip(valueBytes);
    }
    if (numbers.failed) return false;
    if (numbers.offset === end) return true;
    if (bytes[numbers.offset] !== LEASE_TAG) return false;
    const reader = this.#reader.reset(bytes, numbers.offset + 1, end);
    this.#lease = reader.int64() as LeaseId;
    return this.#lease !== 0n && reader.done && bytes[end - 1] !== 0;
  }

  /**
   * Reads a varint. Returns 0 if it is not in its shortest form. Callers reject 0 anyway, because a canonical message
   * omits fields that are zero.
   */
  #shortest(): number {
    const value = this.#numbers.read();
    return this.#bytes[this.#numbers.offset - 1] === 0 ? 0 : value;
  }

  #reencode(): EncodedRecord {
    const encoder = this.#encoder;
    const isTombstone = this.#isTombstone;
    const main = this.#main;
    const seq = this.#seq;
    const sub = this.#sub;
    const reader = this.#reader.reset(this.#bytes, this.#start, this.#end);
    let key = NOTHING;
    let value = NOTHING;
    let created = 0;
    let version = 0;
    let lease = 0n;
    while (!reader.done) {
      const tag = reader.fieldTag();
      if (tag === KEY_TAG) key = reader.bytes();
      else if (tag === CREATE_REVISION_TAG) created = reader.counter();
      else if (tag === VERSION_TAG) version = reader.counter();
      else if (tag === VALUE_TAG) value = reader.bytes();
      else if (tag === LEASE_TAG) lease = reader.int64();
      else reader.skip(tag);
    }
    const name = Buffer.from(key.buffer, key.byteOffset, key.length).toString('latin1') as Key;
    return isTombstone
      ? encoder.tombstone(seq, name, main, sub)
      : encoder.put(seq, name, value, main, sub, created, version, lease as LeaseId);
  }
}
