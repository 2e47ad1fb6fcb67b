/**
 * Encodes and decodes the payload of log entries, which is an `etcdserverpb.InternalRaftRequest`. An entry is built by
 * putting a header in front of the client's request bytes, without re-encoding them, and is decoded in place.
 *
 * ```
 *  a2 06 <len> { 08 <request id> }   field 100: the header, with the user and auth revision if access control is on
 *  <tag> <len> <request bytes>       field 4 for a Put, 5 for a DeleteRange, and so on
 * ```
 *
 * Protobuf allows fields in any order. We write the header first, so that the request id is in an entry's first bytes.
 */
import { allocate, counterFromInt64, finished, int64FromCounter } from '@kv/base';
import {
  halvesSize,
  lengthFieldSize,
  WireReader,
  WireType,
  writeHalves,
  writeLengthPrefix,
} from '@kv/wire';
import { InternalRaftRequest, RequestHeader } from '@kv/proto/internal';
import type { RequestIds } from './request-id.js';
import type { RequestSequence } from '../ports/ids.js';
import type { Caller } from './caller.js';
import type { Command } from './command.js';
import { decodeFeaturesPurged } from './feature-codec.js';
import { KEYED_WRITE_FIELD } from './features/idempotency-keys.js';
import { featureOfField } from './features/lookup.js';
import { decodeIdentitySet } from './identity-codec.js';
import { decodeKeyedWrite } from './keyed-write.js';
import { decodeDeleteRange, decodePut, decodeTxn } from './kv-codec.js';
import { HEADER_FIELD, RequestField } from './request-field.js';
import {
  decodeAlarm,
  decodeClusterVersionSet,
  decodeCompact,
  decodeDowngradeSet,
  decodeLeaseCheckpoint,
  decodeLeaseGrant,
  decodeLeaseRevoke,
  decodeMemberAttributesSet,
} from './state-codec.js';
import { decodeV2Command } from './v2-codec.js';

export { RequestField };

/**
 * The field numbers of requests that etcd writes to the log, or did in earlier versions, but that change nothing:
 * Range, auth reads, and a request for testing versions.
 */
const FIELDS_WITHOUT_EFFECT: ReadonlySet<number> = new Set([3, 1102, 1107, 1106, 1202, 9900]);

const LEGACY_ID_FIELD = 1;
/** The field numbers of `RequestHeader`. */
const Header = { id: 1, user: 2, authRevision: 3 } as const;
const HEADER_ID_TAG = 0x08;
const TWO_32 = 0x1_0000_0000;

/**
 * Builds a log entry from a header and the encoded request. The request's bytes are copied to the end of the entry, so
 * they start at offset `entry.length - request.length`.
 */
export function spliceEntry(
  ids: RequestIds,
  sequence: RequestSequence,
  field: RequestField,
  request: Uint8Array,
  caller?: Caller,
): Buffer {
  const entry = beginEntry(ids, sequence, field, request.length, caller);
  entry.set(request, entry.length - request.length);
  return entry;
}

/** Like `spliceEntry`, but leaves the last `requestBytes` bytes uninitialised. The caller must write the request there. */
export function beginEntry(
  ids: RequestIds,
  sequence: RequestSequence,
  field: RequestField,
  requestBytes: number,
  caller?: Caller,
): Buffer {
  const identity = caller && encodeCaller(caller);
  const low = sequence >>> 0;
  const high = ids.prefix * 0x1_0000 + Math.floor(sequence / TWO_32);
  const headerLength = 1 + halvesSize(low, high) + (identity?.length ?? 0);
  const entry = allocate(
    lengthFieldSize(HEADER_FIELD, headerLength) + lengthFieldSize(field, requestBytes),
  );
  let at = writeLengthPrefix(entry, 0, HEADER_FIELD, headerLength);
  entry[at++] = HEADER_ID_TAG;
  at = writeHalves(entry, at, low, high);
  if (identity !== undefined) {
    entry.set(identity, at);
    at += identity.length;
  }
  at = writeLengthPrefix(entry, at, field, requestBytes);
  return finished(entry, at + requestBytes);
}

/**
 * Caches the encoded form of each caller. The same `Caller` object is reused until users or roles change, so the cache
 * almost always hits.
 */
const encodedCallers = new WeakMap<Caller, Uint8Array>();

/** Encodes the user name and auth revision, which follow the request id in an entry's header. */
function encodeCaller(caller: Caller): Uint8Array {
  const known = encodedCallers.get(caller);
  if (known !== undefined) return known;
  const { user, authRevision } = caller;
  const header = { ID: 0n, username: user, authRevision: int64FromCounter(authRevision) };
  const bytes = RequestHeader.encode(header).finish();
  encodedCallers.set(caller, bytes);
  return bytes;
}

const idReader: WireReader<Buffer> = new WireReader(Buffer.alloc(0));
const headerReader: WireReader<Buffer> = new WireReader(Buffer.alloc(0));

/**
 * Returns the sequence number in an entry's request id if this member created the id, otherwise undefined. It parses
 * only as far as the id, and throws a WireError if those bytes are malformed.
 */
export function ownSequence(ids: RequestIds, entry: Buffer): RequestSequence | undefined {
  const reader = idReader.reset(entry, 0, entry.length);
  while (reader.next()) {
    if (reader.is(HEADER_FIELD, WireType.length)) {
      return sequenceOfHeader(ids, entry, reader.from, reader.to);
    }
    if (reader.is(LEGACY_ID_FIELD, WireType.varint) && (reader.low !== 0 || reader.high !== 0)) {
      return ids.own(reader.low, reader.high);
    }
  }
  return undefined;
}

function sequenceOfHeader(
  ids: RequestIds,
  entry: Buffer,
  from: number,
  to: number,
): RequestSequence | undefined {
  const header = headerReader.reset(entry, from, to);
  while (header.next()) {
    if (header.is(Header.id, WireType.varint)) return ids.own(header.low, header.high);
  }
  return undefined;
}

/**
 * Decodes the command in a log entry from any member. The command holds views into `entry`. Throws if the bytes are not
 * an `InternalRaftRequest`. Nearly all entries consist of a header and one Put, DeleteRange or Txn, with or without
 * an idempotency key, and those are decoded in a single pass.
 */
export function decodeCommand(entry: Buffer): Command {
  const reader = new WireReader(entry);
  let command: Command | undefined;
  while (reader.next()) {
    const { field, from, to } = reader;
    if (reader.is(HEADER_FIELD, WireType.length) && isPlainHeader(entry, from, to)) continue;
    const isRequest =
      (field >= RequestField.put && field <= RequestField.txn) || field === KEYED_WRITE_FIELD;
    if (command !== undefined || !isRequest || reader.wireType !== WireType.length) {
      return decodeRareCommand(entry);
    }
    command = decodeRequest(field, entry, from, to);
  }
  return command ?? { type: 'unsupported', field: 0 };
}

/**
 * Returns whether a header has the common form that the fast path accepts: a request id, optionally followed by an
 * ASCII user name and an auth revision.
 */
function isPlainHeader(entry: Buffer, from: number, to: number): boolean {
  const header = headerReader.reset(entry, from, to);
  if (!header.next() || !header.is(Header.id, WireType.varint)) return false;
  if (header.done) return true;
  if (!header.next() || !header.is(Header.user, WireType.length)) return false;
  for (let at = header.from; at < header.to; at++) if ((entry[at] ?? 0) > 0x7f) return false;
  return header.next() && header.is(Header.authRevision, WireType.varint) && header.done;
}

/**
 * Returns the caller that an entry's header names, or undefined if it names no user. This is needed only while access
 * control is enabled.
 */
export function callerOf(entry: Buffer): Caller | undefined {
  const reader = new WireReader(entry);
  while (reader.next()) {
    if (!reader.is(HEADER_FIELD, WireType.length)) continue;
    const header = RequestHeader.decode(entry.subarray(reader.from, reader.to));
    if (header.username === '') return undefined;
    return { user: header.username, authRevision: counterFromInt64(header.authRevision) };
  }
  return undefined;
}

/**
 * The slow path of `decodeCommand`. It returns the first request in the entry that this release knows. Any other fields
 * come from a later version and are skipped, as Go's decoder does.
 */
function decodeRareCommand(entry: Buffer): Command {
  const v2 = decodeV2Command(entry);
  if (v2 !== undefined) return v2;
  // Run the generated decoder only for validation. It parses every field, including those that we ignore, and rejects
  // the same input as Go's decoder.
  InternalRaftRequest.decode(entry);
  const reader = new WireReader(entry);
  let unsupported: Command | undefined;
  while (reader.next()) {
    if (reader.field === HEADER_FIELD || reader.wireType !== WireType.length) continue;
    const command = decodeRequest(reader.field, entry, reader.from, reader.to);
    if (command.type !== 'unsupported') return command;
    unsupported ??= command;
  }
  return unsupported ?? { type: 'unsupported', field: 0 };
}

/**
 * Decodes the request with the given field number from the bytes of `entry` between `start` (inclusive) and `end`
 * (exclusive).
 */
export function decodeRequest(field: number, entry: Buffer, start: number, end: number): Command {
  switch (field) {
    case RequestField.put:
      return decodePut(entry, start, end);
    case RequestField.deleteRange:
      return decodeDeleteRange(entry, start, end);
    case RequestField.txn:
      return decodeTxn(entry, start, end);
    case KEYED_WRITE_FIELD:
      return decodeKeyedWrite(entry, start, end);
    default:
      return decodeRareRequest(field, entry.subarray(start, end));
  }
}

function decodeRareRequest(field: number, bytes: Buffer): Command {
  switch (field) {
    case RequestField.compact:
      return decodeCompact(bytes);
    case RequestField.leaseGrant:
      return decodeLeaseGrant(bytes);
    case RequestField.leaseRevoke:
      return decodeLeaseRevoke(bytes);
    case RequestField.alarm:
      return decodeAlarm(bytes);
    case RequestField.leaseCheckpoint:
      return decodeLeaseCheckpoint(bytes);
    case RequestField.clusterVersionSet:
      return decodeClusterVersionSet(bytes);
    case RequestField.memberAttributesSet:
      return decodeMemberAttributesSet(bytes);
    case RequestField.downgradeSet:
      return decodeDowngradeSet(bytes);
    case RequestField.authStatus:
      return decodeFeaturesPurged(bytes) ?? decodeIdentitySet(bytes) ?? { type: 'noEffect' };
    default:
      if (FIELDS_WITHOUT_EFFECT.has(field)) return { type: 'noEffect' };
      return featureOfField(field)?.decoders.get(field)?.(bytes) ?? { type: 'unsupported', field };
  }
}
