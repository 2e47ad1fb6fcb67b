/**
 * Encodes the transaction that an apiserver sends for every write: compare `mod_revision`, then put or delete, or else read the key.
 * A creation compares with 0 and reads nothing. The generated codec would copy the value once for each level of nesting.
 */
import type { KubeObject } from './objects.js';

/** Protobuf tags: the field's number times 8, plus 2 for a field with a length. */
const TXN = { compare: 0x0a, success: 0x12, failure: 0x1a };
const COMPARE = { target: 0x10, key: 0x1a, modRevision: 0x30 };
const OPERATION = { range: 0x0a, put: 0x12, deleteRange: 0x1a };
const REQUEST = { key: 0x0a, value: 0x12, lease: 0x18 };
const TARGET_MOD = 2;

function varintBytes(value: number): number {
  let bytes = 1;
  for (let rest = value; rest >= 128; rest = Math.floor(rest / 128)) bytes += 1;
  return bytes;
}

const fieldBytes = (length: number): number => 1 + varintBytes(length) + length;

/** Writes a tag and a varint, which is either the field's value or its length. Returns the offset after them. */
function writeHead(out: Buffer, start: number, tag: number, value: number): number {
  let at = start;
  out[at++] = tag;
  let rest = value;
  for (; rest >= 128; rest = Math.floor(rest / 128)) out[at++] = (rest % 128) | 128;
  out[at++] = rest;
  return at;
}

function writeKey(out: Buffer, start: number, tag: number, key: string): number {
  const at = writeHead(out, start, tag, key.length);
  return at + out.write(key, at, 'latin1');
}

function leaseField(lease: bigint): number[] {
  if (lease === 0n) return [];
  const bytes = [REQUEST.lease];
  let rest = BigInt.asUintN(64, lease);
  for (; rest >= 128n; rest >>= 7n) bytes.push(Number(rest & 127n) | 128);
  return [...bytes, Number(rest)];
}

/** Returns the TxnRequest, and the part of it that the caller must fill with the value. That part is empty for a deletion. */
export function encodeTransaction(
  {
    object,
    isDelete,
  }: {
    readonly object: Pick<KubeObject, 'key' | 'valueBytes' | 'modRevision'>;
    readonly isDelete: boolean;
  },
  lease: bigint,
): { readonly message: Buffer; readonly value: Buffer } {
  const { key, modRevision } = object;
  const valueBytes = isDelete ? 0 : object.valueBytes;
  const leaseBytes = leaseField(lease);
  const keyBytes = fieldBytes(key.length);
  const compareBytes = 2 + keyBytes + 1 + varintBytes(modRevision);
  const changeBytes = keyBytes + (isDelete ? 0 : fieldBytes(valueBytes)) + leaseBytes.length;
  const failureBytes = modRevision === 0 ? 0 : fieldBytes(fieldBytes(keyBytes));
  const message = Buffer.allocUnsafe(
    fieldBytes(compareBytes) + fieldBytes(fieldBytes(changeBytes)) + failureBytes,
  );

  let at = writeHead(message, 0, TXN.compare, compareBytes);
  at = writeHead(message, at, COMPARE.target, TARGET_MOD);
  at = writeKey(message, at, COMPARE.key, key);
  at = writeHead(message, at, COMPARE.modRevision, modRevision);

  at = writeHead(message, at, TXN.success, fieldBytes(changeBytes));
  at = writeHead(message, at, isDelete ? OPERATION.deleteRange : OPERATION.put, changeBytes);
  at = writeKey(message, at, REQUEST.key, key);
  if (!isDelete) at = writeHead(message, at, REQUEST.value, valueBytes);
  const value = message.subarray(at, at + valueBytes);
  at += valueBytes;
  for (const byte of leaseBytes) message[at++] = byte;

  if (failureBytes > 0) {
    at = writeHead(message, at, TXN.failure, fieldBytes(keyBytes));
    at = writeHead(message, at, OPERATION.range, keyBytes);
    writeKey(message, at, REQUEST.key, key);
  }
  return { message, value };
}
