/**
 * Removes the namespace from the keys of a response that passes through in parts.
 *
 * The length of a gRPC message, and of each message inside it, is sent before its content, and the proxy does not know how many keys will
 * follow. So every pair keeps its length. The bytes of the prefix become an earlier value of the field `key`, filled with zeros, which
 * every protobuf decoder overwrites with the real key that follows. A single byte goes into a longer encoding of the key's length.
 */
import { RpcCode, RpcError } from '@kv/rpc';
import { messagesNestedMax, WireType } from '@kv/wire';
import type { PartRewriter } from '../relay.js';

/** The fields of a message that lead to keys, by number. */
export interface Shape {
  readonly [field: number]: Shape | 'key';
}

const PAIR: Shape = { 1: 'key' };
const range: Shape = { 2: PAIR };
const put: Shape = { 2: PAIR };
const deleteRange: Shape = { 3: PAIR };
const txn: Record<number, Shape> = {};
txn[3] = { 1: range, 2: put, 3: deleteRange, 4: txn };

export const responseShapes: Readonly<Record<'range' | 'put' | 'deleteRange' | 'txn', Shape>> = {
  range,
  put,
  deleteRange,
  txn,
};

const KEY_TAG = 0x0a;
const VARINT_BYTES_MAX = 10;
/** A field whose length takes one byte has at most this many bytes in all. */
const SHORT_FIELD_BYTES_MAX = 129;

export function prefixStripper(shape: Shape, prefixBytes: number): PartRewriter {
  const stripper = new PrefixStripper(shape, prefixBytes);
  return (part) => stripper.rewrite(part);
}

class PrefixStripper {
  readonly #prefixBytes: number;
  /** The messages that have begun, and the offsets at which they end. */
  readonly #open: { readonly shape: Shape; readonly end: number }[];
  /** The start of a field whose tag or length was cut by the end of the last part. */
  #carried: Uint8Array = new Uint8Array(0);
  /** The offset in the response of the first byte of `#carried`. */
  #offset = 0;
  /**
   * The bytes of the current field that are still to be passed through. `#replacement` overwrites the bytes before
   * them.
   */
  #skippedBytes = 0;
  #replacement: Uint8Array = new Uint8Array(0);
  /** The last varint. */
  #value = 0;

  constructor(shape: Shape, prefixBytes: number) {
    this.#prefixBytes = prefixBytes;
    this.#open = [{ shape, end: Infinity }];
  }

  rewrite(part: Uint8Array): Uint8Array {
    const bytes = Buffer.concat([this.#carried, part]);
    let at = 0;
    while (at < bytes.length) {
      const left = bytes.length - at;
      if (this.#replacement.length > 0) {
        const fitting = this.#replacement.subarray(0, left);
        bytes.set(fitting, at);
        this.#replacement = this.#replacement.subarray(fitting.length);
        at += fitting.length;
      } else if (this.#skippedBytes > 0) {
        const skipped = Math.min(left, this.#skippedBytes);
        this.#skippedBytes -= skipped;
        at += skipped;
      } else if (!this.#beginField(bytes, at)) break;
    }
    this.#carried = Uint8Array.from(bytes.subarray(at));
    this.#offset += at;
    return bytes.subarray(0, at);
  }

  /** Decides what to do with the field at `start`. Returns false if its tag or length is not complete yet. */
  #beginField(bytes: Buffer, start: number): boolean {
    while ((this.#open.at(-1)?.end ?? Infinity) <= this.#offset + start) this.#open.pop();
    const tagEnd = this.#varint(bytes, start);
    if (tagEnd === undefined) return false;
    const tag = this.#value;
    const type = tag & 7;
    if (type === WireType.fixed32 || type === WireType.fixed64) {
      this.#skippedBytes = tagEnd - start + (type === WireType.fixed32 ? 4 : 8);
      return true;
    }
    if (type !== WireType.varint && type !== WireType.length) throw malformed();
    const end = this.#varint(bytes, tagEnd);
    if (end === undefined) return false;
    const length = type === WireType.length ? this.#value : 0;
    const inner = type === WireType.length ? this.#open.at(-1)?.shape[tag >>> 3] : undefined;
    if (inner === undefined) this.#skippedBytes = end - start + length;
    else if (inner === 'key') {
      if (length < this.#prefixBytes) throw malformed();
      this.#skippedBytes = length - this.#prefixBytes;
      this.#replacement = keyHead(this.#skippedBytes, end - start + this.#prefixBytes);
    } else {
      const depth = this.#open.push({ shape: inner, end: this.#offset + end + length });
      if (depth > 2 * messagesNestedMax) throw malformed();
      this.#skippedBytes = end - start;
    }
    return true;
  }

  /** Returns where the varint at `start` ends, or undefined if the part ends first. */
  #varint(bytes: Buffer, start: number): number | undefined {
    this.#value = 0;
    for (let at = start, scale = 1; at < start + VARINT_BYTES_MAX; at++, scale *= 128) {
      const byte = bytes[at];
      if (byte === undefined) return undefined;
      this.#value += (byte & 0x7f) * scale;
      if (byte < 0x80) return at + 1;
    }
    throw malformed();
  }
}

/** The tag and length of a key of `keyBytes`, padded to `headBytes`. */
function keyHead(keyBytes: number, headBytes: number): Uint8Array {
  const length: number[] = [];
  for (let rest = keyBytes; length.length === 0 || rest > 0; rest >>>= 7) length.push(rest & 0x7f);
  if (headBytes - 1 - length.length === 1) length.push(0);
  const head = new Uint8Array(headBytes);
  const paddingBytes = headBytes - 1 - length.length;
  for (let at = 0; at < paddingBytes;) {
    const left = paddingBytes - at;
    // No field is one byte long, so at least two must be left over.
    const fieldBytes = left <= SHORT_FIELD_BYTES_MAX ? left : SHORT_FIELD_BYTES_MAX - 1;
    head.set([KEY_TAG, fieldBytes - 2], at);
    at += fieldBytes;
  }
  const varint = length.map((bits, n) => (n < length.length - 1 ? bits | 0x80 : bits));
  head.set([KEY_TAG, ...varint], paddingBytes);
  return head;
}

const malformed = (): RpcError =>
  new RpcError(RpcCode.internal, 'the proxy cannot remove the namespace from a malformed response');
