/**
 * Encodes and decodes the log entry of a write with an idempotency key. The entry wraps the request, so that a release without the
 * feature exits at it instead of applying the write and forgetting its result.
 *
 * ```
 *  1 byte      the field number that the request has in InternalRaftRequest
 *  1 byte      1 for a retry, otherwise 0
 *  6 + 6 bytes the epoch and the page of `idempotency-since`; the epoch is 0 if the client sent none
 *  1 + n bytes the key, after its length
 *  1 + n bytes the digest of the client's request, after its length
 *  the rest    the request
 * ```
 */
import { hash } from 'node:crypto';
import { crc32 } from 'node:zlib';
import { invariant } from '@kv/wire';
import type { KeyableCommand, KeyedWriteCommand, Since } from './command.js';
import { decodeDeleteRange, decodePut, decodeTxn } from './kv-codec.js';
import { RequestField } from './request-field.js';
import { decodeCompact, decodeLeaseGrant, decodeLeaseRevoke } from './state-codec.js';
import { XXHASH_BYTES_MAX, xxhash32 } from './xxhash.js';

export const KEY_BYTES_MAX = 160;

const NUMBER_BYTES = 6;
const EPOCH_AT = 2;
const PAGE_AT: number = EPOCH_AT + NUMBER_BYTES;
const KEY_AT: number = PAGE_AT + NUMBER_BYTES;
const CHECKSUM_BYTES = 4;
const SHA_BYTES = 16;
const TWO_24 = 0x100_0000;
const TWO_32 = 0x1_0000_0000;

/** What the metadata of a call say about its idempotency. */
export interface Attempt {
  /** Printable ASCII, at most `KEY_BYTES_MAX` characters. */
  readonly key: string;
  readonly since: Since | undefined;
  readonly isRetry: boolean;
}

/** A request with its idempotency key, before it is encoded. */
export class KeyedRequest {
  /** The size of the encoded form. */
  readonly length: number;
  readonly #attempt: Attempt;
  readonly #field: RequestField;
  readonly #request: Uint8Array;
  readonly #original: Uint8Array;
  readonly #digestBytes: number;

  /**
   * `original` is the request as the client sent it. It differs from `request` for a lease whose id the member chose, because each attempt
   * gets another id.
   */
  constructor(attempt: Attempt, field: RequestField, request: Uint8Array, original: Uint8Array) {
    // A replay checks the permissions for the repeated request and returns the response to the first. So if a response can hold data, it
    // must be infeasible to construct another request with the same digest. A put is the hot path, and a checksum is enough for it unless
    // it asks for the previous value.
    const needsSha = field !== RequestField.put || mayAskForPrevious(original);
    this.#attempt = attempt;
    this.#field = field;
    this.#request = request;
    this.#original = original;
    this.#digestBytes = needsSha ? SHA_BYTES : CHECKSUM_BYTES;
    // Three single bytes hold the two lengths, and the field number with which the digest begins.
    this.length = KEY_AT + attempt.key.length + 3 + this.#digestBytes + request.length;
  }

  /** Fills the last `length` bytes of `entry`. */
  writeTo(entry: Buffer): void {
    const { key, since, isRetry } = this.#attempt;
    const start = entry.length - this.length;
    entry[start] = this.#field;
    entry[start + 1] = isRetry ? 1 : 0;
    writeNumber(entry, start + EPOCH_AT, since?.epoch ?? 0);
    writeNumber(entry, start + PAGE_AT, since?.page ?? 0);
    let at = start + KEY_AT;
    entry[at++] = key.length;
    // For a string this short, a loop is faster than a call into native code.
    for (let n = 0; n < key.length; n++) entry[at++] = key.charCodeAt(n);
    entry[at++] = 1 + this.#digestBytes;
    entry[at++] = this.#field;
    if (this.#digestBytes === CHECKSUM_BYTES) writeWord(entry, at, checksumOf(this.#original));
    else hash('sha256', this.#original, 'buffer').copy(entry, at, 0, SHA_BYTES);
    entry.set(this.#request, at + this.#digestBytes);
  }
}

/** The CRC-32 of zlib is native code, which is faster only for a long request. */
function checksumOf(request: Uint8Array): number {
  return request.length <= XXHASH_BYTES_MAX ? xxhash32(request) : crc32(request);
}

/** Writes `NUMBER_BYTES` bytes in big-endian order, without the argument checks that make `writeUIntBE` slow. */
function writeNumber(bytes: Buffer, at: number, value: number): void {
  const high = Math.floor(value / TWO_32);
  bytes[at] = high >>> 8;
  bytes[at + 1] = high;
  writeWord(bytes, at + 2, value >>> 0);
}

function writeWord(bytes: Buffer, at: number, value: number): void {
  bytes[at] = value >>> 24;
  bytes[at + 1] = value >>> 16;
  bytes[at + 2] = value >>> 8;
  bytes[at + 3] = value;
}

function readNumber(bytes: Buffer, at: number): number {
  return readHalf(bytes, at) * TWO_24 + readHalf(bytes, at + 3);
}

function readHalf(bytes: Buffer, at: number): number {
  return ((bytes[at] ?? 0) << 16) | ((bytes[at + 1] ?? 0) << 8) | (bytes[at + 2] ?? 0);
}

/** Returns false only for a PutRequest that has no other fields than a key, a value and a lease, in this order. */
function mayAskForPrevious(put: Uint8Array): boolean {
  let at = 0;
  for (let tag = 0x0a; tag <= 0x12; tag += 8) {
    if (put[at] !== tag) continue;
    let length = 0;
    for (let scale = 1, byte = 0x80; byte >= 0x80; scale *= 128) {
      byte = put[++at] ?? 0;
      length += (byte & 0x7f) * scale;
    }
    at += 1 + length;
  }
  if (put[at] === 0x18) {
    while ((put[++at] ?? 0) >= 0x80);
    at++;
  }
  return at !== put.length;
}

/** Decodes the bytes of `entry` from `start` to `end`. Throws if the wrapped request is malformed. */
export function decodeKeyedWrite(entry: Buffer, start: number, end: number): KeyedWriteCommand {
  const keyAt = start + KEY_AT;
  const digestAt = keyAt + 1 + (entry[keyAt] ?? 0);
  const requestAt = digestAt + 1 + (entry[digestAt] ?? 0);
  invariant(requestAt <= end, 'the entry of a write with a key is complete');
  return {
    type: 'keyedWrite',
    write: decodeWrite(entry[start] ?? 0, entry, requestAt, end),
    isRetry: entry[start + 1] === 1,
    epoch: readNumber(entry, start + EPOCH_AT),
    page: readNumber(entry, start + PAGE_AT),
    entry,
    keyAt,
    digestAt,
    // The wrapper's field number also takes two bytes more than that of the request, and its length may take one more.
    overheadBytes: requestAt - start + 3,
  };
}

function decodeWrite(field: number, entry: Buffer, start: number, end: number): KeyableCommand {
  if (field === RequestField.put) return decodePut(entry, start, end);
  if (field === RequestField.deleteRange) return decodeDeleteRange(entry, start, end);
  if (field === RequestField.txn) return decodeTxn(entry, start, end);
  const bytes = entry.subarray(start, end);
  if (field === RequestField.compact) return decodeCompact(bytes);
  if (field === RequestField.leaseGrant) return decodeLeaseGrant(bytes);
  invariant(field === RequestField.leaseRevoke, 'a write with a key has a known type', { field });
  return decodeLeaseRevoke(bytes);
}
