/**
 * Decodes the requests of the KV service directly into commands, in one pass and without intermediate protobuf objects.
 *
 * The decoder is deliberately lenient: any valid protobuf becomes a command, and `requests/validate.ts` rejects invalid
 * requests separately. An entry that another version accepted and committed can therefore always be applied.
 */
import { counterFromHalves, signedFromHalves } from '@kv/base';
import type { Key, KeyRange, LeaseId, SortOrder, SortTarget } from '@kv/mvcc';
import { messagesNestedMax, WireError, WireReader, WireType } from '@kv/wire';
import type {
  Compare,
  CompareOperand,
  CompareResult,
  DeleteRangeCommand,
  PutCommand,
  RangeCommand,
  TxnCommand,
  TxnOp,
} from './command.js';

const { varint, length } = WireType;

const NO_KEY = '' as Key;
const NO_LEASE = 0n as LeaseId;
const NO_BYTES: Uint8Array = new Uint8Array(0);

/**
 * One reader is shared by all messages that contain no nested messages. That is safe because decoding is synchronous
 * and such decoders do not call each other.
 */
const flatReader: WireReader<Buffer> = new WireReader(Buffer.alloc(0));

/**
 * A Buffer with `latin1Slice`, which is `toString('latin1')` without the argument checks. Node's type declarations omit
 * the method.
 */
interface SliceableBuffer extends Buffer {
  latin1Slice(start: number, end: number): string;
}

function keyAt(reader: WireReader<Buffer>): Key {
  return (reader.input as SliceableBuffer).latin1Slice(reader.from, reader.to) as Key;
}

function bytesAt(reader: WireReader): Uint8Array {
  return reader.input.subarray(reader.from, reader.to);
}

function leaseAt(reader: WireReader): LeaseId {
  return signedFromHalves(reader.low, reader.high) as LeaseId;
}

/** Reads a boolean as Go does: any non-zero varint is true. */
function boolAt(reader: WireReader): boolean {
  return reader.low !== 0 || reader.high !== 0;
}

/**
 * Converts a request's `key` and `range_end` to a range. An empty `end` selects a single key, and a single zero byte
 * selects all keys from `key` on.
 */
export function keyRangeOf(key: Key, end: Key): KeyRange {
  if (end === '') return { type: 'single', key };
  if (end === '\0') return key === '\0' ? { type: 'all' } : { type: 'from', start: key };
  return { type: 'range', start: key, end };
}

/**
 * Decodes an etcdserverpb.PutRequest from the bytes between `start` (inclusive) and `end` (exclusive). The value is a
 * view into `bytes`.
 */
export function decodePut(bytes: Buffer, start: number, end: number): PutCommand {
  const reader = flatReader.reset(bytes, start, end);
  let key = NO_KEY;
  let value = NO_BYTES;
  let lease = NO_LEASE;
  let prevKv = false;
  let ignoreValue = false;
  let ignoreLease = false;
  while (reader.next()) {
    if (reader.is(1, length)) key = keyAt(reader);
    else if (reader.is(2, length)) value = bytesAt(reader);
    else if (reader.is(3, varint)) lease = leaseAt(reader);
    else if (reader.is(4, varint)) prevKv = boolAt(reader);
    else if (reader.is(5, varint)) ignoreValue = boolAt(reader);
    else if (reader.is(6, varint)) ignoreLease = boolAt(reader);
  }
  return { type: 'put', key, value, lease, prevKv, ignoreValue, ignoreLease };
}

/** Decodes an etcdserverpb.DeleteRangeRequest. */
export function decodeDeleteRange(bytes: Buffer, start: number, end: number): DeleteRangeCommand {
  const reader = flatReader.reset(bytes, start, end);
  let key = NO_KEY;
  let rangeEnd = NO_KEY;
  let prevKv = false;
  while (reader.next()) {
    if (reader.is(1, length)) key = keyAt(reader);
    else if (reader.is(2, length)) rangeEnd = keyAt(reader);
    else if (reader.is(3, varint)) prevKv = boolAt(reader);
  }
  return { type: 'deleteRange', range: keyRangeOf(key, rangeEnd), prevKv };
}

const SORT_ORDERS: readonly SortOrder[] = ['none', 'ascend', 'descend'];
const SORT_TARGETS: readonly SortTarget[] = ['key', 'version', 'create', 'mod', 'value'];

/** Decodes an etcdserverpb.RangeRequest. */
export function decodeRange(bytes: Buffer, start: number, end: number): RangeCommand {
  const reader = flatReader.reset(bytes, start, end);
  let key = NO_KEY;
  let rangeEnd = NO_KEY;
  // The defaults of the varint fields, in the order of their field numbers. Most requests set none of them.
  let limit = 0;
  let revision = 0;
  let order = 0;
  let target = 0;
  let serializable = false;
  let keysOnly = false;
  let countOnly = false;
  let minModRevision = 0;
  let maxModRevision = 0;
  let minCreateRevision = 0;
  let maxCreateRevision = 0;
  while (reader.next()) {
    if (reader.wireType === length) {
      if (reader.field === 1) key = keyAt(reader);
      else if (reader.field === 2) rangeEnd = keyAt(reader);
      continue;
    }
    if (reader.wireType !== varint) continue;
    const counter = counterFromHalves(reader.low, reader.high);
    if (reader.field === 3) limit = counter;
    else if (reader.field === 4) revision = counter;
    // Protobuf enums are 32 bits wide, so the upper half of the varint is ignored.
    else if (reader.field === 5) order = reader.low | 0;
    else if (reader.field === 6) target = reader.low | 0;
    else if (reader.field === 7) serializable = boolAt(reader);
    else if (reader.field === 8) keysOnly = boolAt(reader);
    else if (reader.field === 9) countOnly = boolAt(reader);
    else if (reader.field === 10) minModRevision = counter;
    else if (reader.field === 11) maxModRevision = counter;
    else if (reader.field === 12) minCreateRevision = counter;
    else if (reader.field === 13) maxCreateRevision = counter;
  }
  const sortOrder = SORT_ORDERS[order];
  const sortTarget = SORT_TARGETS[target];
  return {
    type: 'range',
    query: {
      range: keyRangeOf(key, rangeEnd),
      limit,
      sortOrder: sortOrder ?? 'none',
      sortTarget: sortTarget ?? 'key',
      keysOnly,
      countOnly,
      minModRevision,
      maxModRevision,
      minCreateRevision,
      maxCreateRevision,
    },
    revision,
    serializable,
    sortKnown: sortOrder !== undefined && sortTarget !== undefined,
  };
}

/** A Txn that is still being decoded, so that its lists are mutable. */
interface TxnDraft extends TxnCommand {
  readonly compares: Compare[];
  readonly success: TxnOp[];
  readonly failure: TxnOp[];
}

/** Decodes an etcdserverpb.TxnRequest, including nested Txns. Throws a WireError if they are nested too deeply. */
export function decodeTxn(bytes: Buffer, start: number, end: number): TxnCommand {
  return readTxn(bytes, start, end, 1, { type: 'txn', compares: [], success: [], failure: [] });
}

/**
 * Limits the nesting depth, because a 2 MiB request can nest 100,000 Txns and would overflow the stack. `level` is the
 * number of enclosing protobuf messages, including the current one.
 */
function checkNesting(level: number): void {
  if (level > messagesNestedMax) {
    throw new WireError('malformed', `more than ${messagesNestedMax} messages nested`);
  }
}

/** Decodes a TxnRequest and appends its compares and operations to `into`. */
function readTxn(
  bytes: Buffer,
  start: number,
  end: number,
  level: number,
  into: TxnDraft,
): TxnDraft {
  checkNesting(level);
  const reader = new WireReader(bytes, start, end);
  while (reader.next()) {
    const { from, to } = reader;
    if (reader.is(1, length)) into.compares.push(decodeCompare(bytes, from, to, level + 1));
    else if (reader.is(2, length)) into.success.push(decodeOp(bytes, from, to, level + 1));
    else if (reader.is(3, length)) into.failure.push(decodeOp(bytes, from, to, level + 1));
  }
  return into;
}

/** The field numbers of the alternatives in the oneof `RequestOp.request`. */
const Member = { range: 1, put: 2, deleteRange: 3, txn: 4 } as const;

/**
 * Decodes an etcdserverpb.RequestOp with the semantics of Go's protobuf library. If several alternatives of the oneof
 * are present, the last one wins, and consecutive occurrences of the same alternative are merged into one message.
 *
 * Occurrences of a Txn are merged by appending to the Txn decoded so far. Concatenating the bytes and decoding them
 * again would double the work at each level of nesting.
 */
function decodeOp(bytes: Buffer, start: number, end: number, level: number): TxnOp {
  checkNesting(level);
  const reader = new WireReader(bytes, start, end);
  let op: TxnOp = { type: 'empty' };
  let txn: TxnDraft | undefined;
  let parts: Buffer[] | undefined;
  let member = 0;
  let memberFrom = 0;
  let memberTo = 0;
  while (reader.next()) {
    const { field, from, to } = reader;
    if (reader.wireType !== length || field > Member.txn) continue;
    if (field !== member) txn = parts = undefined;
    if (field === Member.txn) {
      txn ??= { type: 'txn', compares: [], success: [], failure: [] };
      op = readTxn(bytes, from, to, level + 1, txn);
    } else {
      checkNesting(level + 1);
      op = decodeFlat(field, bytes, from, to);
      if (field === member) {
        parts ??= [bytes.subarray(memberFrom, memberTo)];
        parts.push(bytes.subarray(from, to));
      }
    }
    member = field;
    memberFrom = from;
    memberTo = to;
  }
  if (parts === undefined) return op;
  const merged = Buffer.concat(parts);
  return decodeFlat(member, merged, 0, merged.length);
}

function decodeFlat(member: number, bytes: Buffer, start: number, end: number): TxnOp {
  switch (member) {
    case Member.range:
      return decodeRange(bytes, start, end);
    case Member.put:
      return decodePut(bytes, start, end);
    default:
      return decodeDeleteRange(bytes, start, end);
  }
}

const COMPARE_RESULTS: readonly CompareResult[] = ['equal', 'greater', 'less', 'notEqual'];

/** The field numbers in the oneof `Compare.target_union`, which holds the operand for each compare target. */
const Operand = { none: 0, version: 4, create: 5, mod: 6, value: 7, lease: 8 } as const;

/** Decodes an etcdserverpb.Compare. */
function decodeCompare(bytes: Buffer, start: number, end: number, level: number): Compare {
  checkNesting(level);
  const reader = flatReader.reset(bytes, start, end);
  let key = NO_KEY;
  let rangeEnd = NO_KEY;
  let result = 0;
  let target = 0;
  let operandField: number = Operand.none;
  let counter = 0;
  let lease = NO_LEASE;
  let value = NO_BYTES;
  while (reader.next()) {
    if (reader.wireType === length) {
      if (reader.field === 3) key = keyAt(reader);
      else if (reader.field === 64) rangeEnd = keyAt(reader);
      else if (reader.field === Operand.value) {
        operandField = Operand.value;
        value = bytesAt(reader);
      }
    } else if (reader.wireType === varint) {
      if (reader.field === 1) result = reader.low | 0;
      else if (reader.field === 2) target = reader.low | 0;
      else if (isNumberOperand(reader.field)) {
        operandField = reader.field;
        counter = counterFromHalves(reader.low, reader.high);
        lease = leaseAt(reader);
      }
    }
  }
  return {
    range: keyRangeOf(key, rangeEnd),
    result: COMPARE_RESULTS[result] ?? 'unknown',
    operand: operandOf(target, operandField, counter, lease, value),
  };
}

function isNumberOperand(field: number): boolean {
  return field >= Operand.version && field <= Operand.lease && field !== Operand.value;
}

function operandOf(
  target: number,
  given: number,
  counter: number,
  lease: LeaseId,
  value: Uint8Array,
): CompareOperand {
  switch (target) {
    case 0:
      return { target: 'version', counter: given === Operand.version ? counter : 0 };
    case 1:
      return { target: 'create', counter: given === Operand.create ? counter : 0 };
    case 2:
      return { target: 'mod', counter: given === Operand.mod ? counter : 0 };
    case 3:
      return { target: 'value', value: given === Operand.value ? value : NO_BYTES };
    case 4:
      return { target: 'lease', lease: given === Operand.lease ? lease : NO_LEASE };
    default:
      return { target: 'unknown' };
  }
}
