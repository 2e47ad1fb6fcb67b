/**
 * Hand-written encoders for the responses of the KV service. The store keeps each key-value pair already encoded, so
 * its bytes are copied into the response as they are. The size is computed first, and everything is then written once
 * into a single buffer.
 */
import { allocate, finished } from '@kv/base';
import type { PairRun, StoredKeyValue } from '@kv/mvcc';
import { COST_US } from '@kv/mvcc/internal';
import type { Piece } from '@kv/mvcc/response-plan';
import { singleUse } from '@kv/rpc';
import {
  assertNever,
  lengthFieldSize,
  tagOf,
  varintSize,
  writeLengthPrefix,
  writeVarint,
} from '@kv/wire';
import type {
  DeleteRangeOutcome,
  PutOutcome,
  RangeOutcome,
  TxnOpOutcome,
  TxnOutcome,
} from '../../requests/outcome.js';
import { bareHeaderSize, writeBareHeader, type ResponseHeaders } from '../../context/header.js';

/**
 * Selects the header to write: the full header of a top-level response, or the `bare` one, with only a revision, of a
 * response inside a transaction.
 */
export type Header = ResponseHeaders | 'bare';

/** A message of this size or more is freed as soon as it is sent, so that the next one reuses its memory while that is in the CPU's cache. */
const FREED_BYTES_MIN = 64 * 1024;

export function allocateMessage(size: number): Buffer {
  const bytes = allocate(size);
  if (size >= FREED_BYTES_MIN) singleUse(bytes);
  return bytes;
}

function headerSize(header: Header, revision: number): number {
  return header === 'bare' ? bareHeaderSize(revision) : header.fieldSize(revision);
}

function writeHeader(header: Header, into: Buffer, at: number, revision: number): number {
  return header === 'bare'
    ? writeBareHeader(into, at, revision)
    : header.writeField(into, at, revision);
}

function pairSize(field: number, kv: StoredKeyValue): number {
  return lengthFieldSize(field, kv.encoded.length);
}

function writePair(into: Buffer, at: number, field: number, kv: StoredKeyValue): number {
  const start = writeLengthPrefix(into, at, field, kv.encoded.length);
  into.set(kv.encoded, start);
  return start + kv.encoded.length;
}

function pairsSize(field: number, kvs: readonly StoredKeyValue[]): number {
  let size = 0;
  for (const kv of kvs) size += pairSize(field, kv);
  return size;
}

function writePairs(
  into: Buffer,
  at: number,
  field: number,
  kvs: readonly StoredKeyValue[],
): number {
  for (const kv of kvs) at = writePair(into, at, field, kv);
  return at;
}

/** Returns the encoded size of a varint field. A value of 0 is omitted, as usual in proto3. */
function counterSize(field: number, value: number): number {
  return value === 0 ? 0 : varintSize(tagOf(field, 0)) + varintSize(value);
}

function writeCounter(into: Buffer, at: number, field: number, value: number): number {
  return value === 0 ? at : writeVarint(into, writeVarint(into, at, tagOf(field, 0)), value);
}

// The field numbers of etcdserverpb.PutResponse are: header 1, prev_kv 2.

function putSize(header: Header, outcome: PutOutcome): number {
  const { previous } = outcome;
  return headerSize(header, outcome.revision) + (previous ? pairSize(2, previous) : 0);
}

function writePut(into: Buffer, at: number, header: Header, outcome: PutOutcome): number {
  const end = writeHeader(header, into, at, outcome.revision);
  return outcome.previous ? writePair(into, end, 2, outcome.previous) : end;
}

// The field numbers of etcdserverpb.DeleteRangeResponse are: header 1, deleted 2, prev_kvs 3.

function deleteRangeSize(header: Header, outcome: DeleteRangeOutcome): number {
  return (
    headerSize(header, outcome.revision) +
    counterSize(2, outcome.deleted) +
    pairsSize(3, outcome.previous)
  );
}

function writeDeleteRange(
  into: Buffer,
  at: number,
  header: Header,
  outcome: DeleteRangeOutcome,
): number {
  const afterHeader = writeHeader(header, into, at, outcome.revision);
  return writePairs(into, writeCounter(into, afterHeader, 2, outcome.deleted), 3, outcome.previous);
}

// The field numbers of etcdserverpb.RangeResponse are: header 1, kvs 2, more 3, count 4.

function rangeSize(header: Header, outcome: RangeOutcome): number {
  return headerSize(header, outcome.revision) + rangeBodySize(outcome);
}

function rangeBodySize(outcome: Pick<RangeOutcome, 'kvs' | 'more' | 'count'>): number {
  return (
    pairsSize(2, outcome.kvs) + counterSize(3, Number(outcome.more)) + counterSize(4, outcome.count)
  );
}

function writeRange(into: Buffer, at: number, header: Header, outcome: RangeOutcome): number {
  return writeRangeBody(into, writeHeader(header, into, at, outcome.revision), outcome);
}

function writeRangeBody(
  into: Buffer,
  at: number,
  outcome: Pick<RangeOutcome, 'kvs' | 'more' | 'count'>,
): number {
  const afterPairs = writePairs(into, at, 2, outcome.kvs);
  return writeCounter(
    into,
    writeCounter(into, afterPairs, 3, Number(outcome.more)),
    4,
    outcome.count,
  );
}

// The field numbers of etcdserverpb.TxnResponse are: header 1, succeeded 2, responses 3. Those of ResponseOp are: range
// 1, put 2, delete_range 3, txn 4.

function txnSize(header: Header, outcome: TxnOutcome): number {
  let size = headerSize(header, outcome.revision) + counterSize(2, Number(outcome.succeeded));
  for (const response of outcome.responses) size += lengthFieldSize(3, opSize(response));
  return size;
}

function writeTxn(into: Buffer, at: number, header: Header, outcome: TxnOutcome): number {
  let end = writeHeader(header, into, at, outcome.revision);
  end = writeCounter(into, end, 2, Number(outcome.succeeded));
  for (const response of outcome.responses) end = writeOp(into, end, response);
  return end;
}

function opSize(op: TxnOpOutcome): number {
  return op.type === 'empty' ? 0 : lengthFieldSize(opField(op), bodySize('bare', op));
}

/** Writes one element of a transaction's `responses` field. */
function writeOp(into: Buffer, at: number, op: TxnOpOutcome): number {
  if (op.type === 'empty') return writeLengthPrefix(into, at, 3, 0);
  const field = opField(op);
  const size = bodySize('bare', op);
  const opAt = writeLengthPrefix(into, at, 3, lengthFieldSize(field, size));
  const start = writeLengthPrefix(into, opAt, field, size);
  return writeBody(into, start, 'bare', op);
}

function writeBody(into: Buffer, at: number, header: Header, op: FullOpOutcome): number {
  switch (op.type) {
    case 'range':
      return writeRange(into, at, header, op);
    case 'put':
      return writePut(into, at, header, op);
    case 'deleteRange':
      return writeDeleteRange(into, at, header, op);
    case 'txn':
      return writeTxn(into, at, header, op);
    default:
      return assertNever(op, 'an operation has a known outcome');
  }
}

export type FullOpOutcome = Exclude<TxnOpOutcome, { readonly type: 'empty' }>;

/** Returns the number of the `ResponseOp` field that holds this kind of outcome. */
export function opField({ type }: FullOpOutcome): number {
  if (type === 'range') return 1;
  if (type === 'put') return 2;
  return type === 'deleteRange' ? 3 : 4;
}

/**
 * Returns the encoded size of a response. A nested transaction is measured again for each enclosing level. That cost is
 * bounded, because the limit on operations also limits the nesting depth.
 */
function bodySize(header: Header, op: FullOpOutcome): number {
  switch (op.type) {
    case 'range':
      return rangeSize(header, op);
    case 'put':
      return putSize(header, op);
    case 'deleteRange':
      return deleteRangeSize(header, op);
    case 'txn':
      return txnSize(header, op);
    default:
      return assertNever(op, 'an operation has a known outcome');
  }
}

export function encodePutResponse(headers: ResponseHeaders, outcome: PutOutcome): Buffer {
  const bytes = allocate(putSize(headers, outcome));
  return finished(bytes, writePut(bytes, 0, headers, outcome));
}

/** Returns the encoded size of a response whose key-value pairs are all in memory. */
export function responseSize(headers: ResponseHeaders, outcome: FullOpOutcome): number {
  return bodySize(headers, outcome);
}

/** `size` must come from {@link responseSize} in the same event-loop iteration, because the header holds the current term. */
export function encodeResponse(
  headers: ResponseHeaders,
  outcome: FullOpOutcome,
  size: number,
): Buffer {
  const bytes = allocateMessage(size);
  return finished(bytes, writeBody(bytes, 0, headers, outcome));
}

// The functions below encode the pieces of a response that is sent in parts.

export function headerBytes(header: Header, revision: number): Buffer {
  const bytes = allocate(headerSize(header, revision));
  return finished(bytes, writeHeader(header, bytes, 0, revision));
}

export function counterBytes(field: number, value: number): Buffer {
  const bytes = allocate(counterSize(field, value));
  return finished(bytes, writeCounter(bytes, 0, field, value));
}

export function prefixBytes(field: number, length: number): Buffer {
  const bytes = allocate(lengthFieldSize(field, length) - length);
  return finished(bytes, writeLengthPrefix(bytes, 0, field, length));
}

export function pieceSize(piece: Piece): number {
  return piece instanceof Uint8Array ? piece.length : piece.run.fieldBytes;
}

export function sizeOfPieces(pieces: readonly Piece[]): number {
  return pieces.reduce((bytes, piece) => bytes + pieceSize(piece), 0);
}

/** The estimated time that writing a piece takes, in microseconds. A run with a plan has to be read too. */
export function costOfPiece(piece: Piece): number {
  const bytesUs = pieceSize(piece) * COST_US.byte;
  if (piece instanceof Uint8Array || piece.run.plan === undefined) return bytesUs / 2;
  return piece.run.count * COST_US.record + bytesUs;
}

/** Writes a piece at `into[at]`, and returns the offset after it. */
export function writePiece(into: Buffer, at: number, piece: Piece): number {
  if (!(piece instanceof Uint8Array)) return piece.run.write(into, at, piece.field);
  into.set(piece, at);
  return at + piece.length;
}

export function encodePieces(pieces: readonly Piece[], size: number): Buffer {
  const bytes = allocateMessage(size);
  let at = 0;
  for (const piece of pieces) at = writePiece(bytes, at, piece);
  return finished(bytes, at);
}

/** What only the last chunk of a stream has. */
export interface LastChunk extends Pick<RangeOutcome, 'revision' | 'more' | 'count'> {
  readonly headers: ResponseHeaders;
}

/** Returns the pieces of one `RangeStreamResponse`, whose field 1 is a `RangeResponse`. */
export function chunkPieces(runs: readonly PairRun[], last?: LastChunk): Piece[] {
  const pieces: Piece[] = runs.map((run) => ({ field: 2, run }));
  if (last !== undefined) {
    pieces.unshift(headerBytes(last.headers, last.revision));
    pieces.push(counterBytes(3, Number(last.more)), counterBytes(4, last.count));
  }
  pieces.unshift(prefixBytes(1, sizeOfPieces(pieces)));
  return pieces;
}
