/** Decodes KV requests for the audit log: which keys a request refers to, whether a transaction can write, and whether a request has written. */
import { bufferOver } from '@kv/base';
import type { KeyRange } from '@kv/mvcc';
import { WireReader } from '@kv/wire';
import type { Compare, TxnCommand } from '../../requests/command.js';
import { decodeDeleteRange, decodePut, decodeRange, decodeTxn } from '../../requests/kv-codec.js';
import { isReadOnly } from '../../state/txn.js';
import type { AuditSubjects } from '../../pipeline/audit/audit-rule.js';

export function keysOfRange(request: Uint8Array): AuditSubjects {
  return { ranges: [decodeRange(bufferOver(request), 0, request.length).query.range], names: [] };
}

export function keysOfPut(request: Uint8Array): AuditSubjects {
  const { key } = decodePut(bufferOver(request), 0, request.length);
  return { ranges: [{ type: 'single', key }], names: [] };
}

export function keysOfDeleteRange(request: Uint8Array): AuditSubjects {
  return { ranges: [decodeDeleteRange(bufferOver(request), 0, request.length).range], names: [] };
}

export function keysOfTxn(request: Uint8Array): AuditSubjects {
  return { ranges: rangesOf(decodeTxn(bufferOver(request), 0, request.length)), names: [] };
}

/** Returns whether a branch of the transaction that can run contains a write. */
export function txnMayWrite(request: Uint8Array): boolean {
  const txn = decodeTxn(bufferOver(request), 0, request.length);
  return !isReadOnly(txn.compares.some(neverHolds) ? { ...txn, success: [] } : txn);
}

/**
 * The previews of `kvctl undo` and of the console test permissions and limits with a transaction that requires the largest possible
 * mod_revision, which no store reaches.
 */
function neverHolds({ result, operand }: Compare): boolean {
  return (
    result === 'equal' && operand.target === 'mod' && operand.counter === Number.MAX_SAFE_INTEGER
  );
}

const Field = { deleted: 2, responses: 3, put: 2, deleteRange: 3, txn: 4 } as const;

/** Returns whether an encoded DeleteRangeResponse reports a deleted key. A count of 0 is not encoded. */
export function hasDeleted(response: Uint8Array): boolean {
  const reader = new WireReader(response);
  while (reader.next()) if (reader.field === Field.deleted) return true;
  return false;
}

/** Returns whether an encoded TxnResponse reports a put or a deleted key. */
export function txnHasWritten(response: Uint8Array): boolean {
  const reader = new WireReader(response);
  while (reader.next()) {
    if (reader.field !== Field.responses) continue;
    const op = new WireReader(response, reader.from, reader.to);
    if (!op.next()) continue;
    const inner = response.subarray(op.from, op.to);
    if (op.field === Field.put) return true;
    if (op.field === Field.deleteRange && hasDeleted(inner)) return true;
    if (op.field === Field.txn && txnHasWritten(inner)) return true;
  }
  return false;
}

/** Yields the ranges lazily, because an audit record has room for only the first keys of a large transaction. */
function* rangesOf({ compares, success, failure }: TxnCommand): Generator<KeyRange> {
  for (const { range } of compares) yield range;
  for (const op of [...success, ...failure]) {
    if (op.type === 'put') yield { type: 'single', key: op.key };
    else if (op.type === 'deleteRange') yield op.range;
    else if (op.type === 'range') yield op.query.range;
    else if (op.type === 'txn') yield* rangesOf(op);
  }
}
