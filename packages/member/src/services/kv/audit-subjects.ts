/** Decodes KV requests for the audit log: which keys a request refers to, and whether a transaction can write. */
import { bufferOver } from '@kv/base';
import type { KeyRange } from '@kv/mvcc';
import type { TxnCommand } from '../../requests/command.js';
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

/** Returns whether either branch of the transaction contains a write. */
export function txnMayWrite(request: Uint8Array): boolean {
  return !isReadOnly(decodeTxn(bufferOver(request), 0, request.length));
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
