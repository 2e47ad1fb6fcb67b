/**
 * Converts the outcome of a write to the bytes that the cluster keeps, and back. The bytes are stored, so their layout must never change.
 * An outcome is its kind and its revision, followed by the fields of that kind.
 */
import { counterFromInt64, textOf, utf8 } from '@kv/base';
import type { LeaseId } from '@kv/lease';
import { keyFromBytes, type Revision, type StoredKeyValue } from '@kv/mvcc';
import { KeyValue } from '@kv/proto';
import { unreachable } from '@kv/wire';
import type { Outcome, TxnOpOutcome } from '../requests/outcome.js';
import { ResultReader, type ResultWriter } from './result-bytes.js';

/** The most bytes that one kept response may take. All members must use the same value. */
export const RESPONSE_BYTES_MAX: number = 32 * 1024;

const Kind = {
  tooLarge: 0,
  put: 1,
  deleteRange: 2,
  range: 3,
  txn: 4,
  empty: 5,
  compact: 6,
  leaseGrant: 7,
  leaseRevoke: 8,
  tooLargeTxn: 9,
} as const;

/**
 * Replaces the contents of `out` with `loaded`, which is `outcome` with its pairs. If `loaded` is undefined or too large, the result is
 * false, and only a summary is written: the revision of the changes (0 if there are none), and the branch that a transaction took.
 */
export function writeResult(
  out: ResultWriter,
  outcome: Outcome,
  loaded: Outcome | undefined,
  revision: Revision,
): boolean {
  out.length = 0;
  if (loaded !== undefined) write(out, loaded);
  if (loaded !== undefined && out.length <= RESPONSE_BYTES_MAX) return true;
  out.length = 0;
  if (outcome.type === 'txn') {
    begin(out, Kind.tooLargeTxn, hasWritten(outcome) ? revision : 0);
    out.number(Number(outcome.succeeded));
  } else {
    // The response of a put or a deletion is large only because of the pairs that it has replaced, so it has written.
    begin(out, Kind.tooLarge, revision);
  }
  return false;
}

function hasWritten(outcome: TxnOpOutcome): boolean {
  if (outcome.type === 'txn') return outcome.responses.some(hasWritten);
  return outcome.type === 'put' || (outcome.type === 'deleteRange' && outcome.deleted > 0);
}

function write(out: ResultWriter, outcome: Outcome | TxnOpOutcome): void {
  if (outcome.type === 'put') {
    begin(out, Kind.put, outcome.revision);
    out.number(outcome.previous === undefined ? 0 : 1);
    if (outcome.previous !== undefined) out.string(outcome.previous.encoded);
  } else if (outcome.type === 'deleteRange') {
    begin(out, Kind.deleteRange, outcome.revision);
    out.number(outcome.deleted);
    writePairs(out, outcome.previous);
  } else if (outcome.type === 'range') {
    begin(out, Kind.range, outcome.revision);
    out.number(outcome.count);
    out.number(Number(outcome.more));
    writePairs(out, outcome.kvs);
  } else if (outcome.type === 'txn') {
    begin(out, Kind.txn, outcome.revision);
    out.number(Number(outcome.succeeded));
    out.number(outcome.responses.length);
    for (const response of outcome.responses) write(out, response);
  } else if (outcome.type === 'leaseGrant') {
    begin(out, Kind.leaseGrant, outcome.revision);
    out.number(outcome.ttlSeconds);
    out.string(utf8(outcome.id.toString()));
  } else if (outcome.type === 'compact' || outcome.type === 'leaseRevoke') {
    begin(out, Kind[outcome.type], outcome.revision);
  } else if (outcome.type === 'empty') begin(out, Kind.empty, 0);
  else unreachable('only the outcome of a write is kept', { type: outcome.type });
}

function begin(out: ResultWriter, kind: number, revision: number): void {
  out.number(kind);
  out.number(revision);
}

function writePairs(out: ResultWriter, kvs: readonly StoredKeyValue[]): void {
  out.number(kvs.length);
  for (const { encoded } of kvs) out.string(encoded);
}

/** The outcome holds views into `bytes`. */
export function readResult(bytes: Uint8Array): Outcome {
  const reader = new ResultReader(bytes);
  const kind = reader.number();
  const revision = reader.number() as Revision;
  if (kind === Kind.tooLarge) return { type: 'notExecuted', reason: 'applied', revision };
  if (kind === Kind.tooLargeTxn) {
    return { type: 'notExecuted', reason: 'applied', revision, succeeded: reader.number() === 1 };
  }
  if (kind === Kind.compact) return { type: 'compact', revision };
  if (kind === Kind.leaseRevoke) return { type: 'leaseRevoke', revision };
  if (kind === Kind.leaseGrant) {
    const ttlSeconds = reader.number();
    const id = BigInt(textOf(reader.string())) as LeaseId;
    return { type: 'leaseGrant', revision, ttlSeconds, id };
  }
  const outcome = readOperation(new ResultReader(bytes));
  return outcome.type === 'range' || outcome.type === 'empty'
    ? unreachable('a kept result is that of a write', { kind })
    : outcome;
}

function readOperation(reader: ResultReader): TxnOpOutcome {
  const kind = reader.number();
  const revision = reader.number() as Revision;
  switch (kind) {
    case Kind.put:
      return { type: 'put', revision, previous: readPairs(reader)[0] };
    case Kind.deleteRange: {
      const deleted = reader.number();
      return { type: 'deleteRange', revision, deleted, previous: readPairs(reader) };
    }
    case Kind.range: {
      const count = reader.number();
      const more = reader.number() === 1;
      return { type: 'range', revision, count, more, kvs: readPairs(reader) };
    }
    case Kind.txn: {
      const succeeded = reader.number() === 1;
      const responses = Array.from({ length: reader.number() }, () => readOperation(reader));
      return { type: 'txn', revision, succeeded, responses };
    }
    case Kind.empty:
      return { type: 'empty' };
    default:
      return unreachable('a kept result has a known kind', { kind });
  }
}

function readPairs(reader: ResultReader): StoredKeyValue[] {
  return Array.from({ length: reader.number() }, () => {
    const encoded = reader.string();
    const { key, createRevision, modRevision, version, lease } = KeyValue.decode(encoded);
    return {
      key: keyFromBytes(key),
      createRevision: counterFromInt64(createRevision) as Revision,
      modRevision: counterFromInt64(modRevision) as Revision,
      version: counterFromInt64(version),
      lease: lease as LeaseId,
      encoded,
    };
  });
}
