/**
 * Distinguishes short commands, which are applied in a batch with others, from long ones, which may need several
 * event-loop iterations.
 */
import type { Lessor } from '@kv/lease';
import type {
  Command,
  DeleteRangeCommand,
  LeaseRevokeCommand,
  TxnCommand,
  TxnOp,
} from '../requests/command.js';

/**
 * The commands whose cost is not bounded by the size of the request, because they can touch any number of stored keys.
 */
export type OpenEndedCommand = DeleteRangeCommand | TxnCommand | LeaseRevokeCommand;

const SHORT_REVOKE_KEYS_MAX = 64;
/**
 * The number of stored records that a Txn may read and still count as short. A record can be as large as a request, so
 * reading one can take a millisecond.
 */
const SHORT_TXN_RECORDS_MAX = 4;

/** Like `mayTakeLong` for a write with an idempotency key. Applying it also reads the ranges of its response. */
export function mayTakeLongWithKey(command: Command, lessor: Lessor): command is OpenEndedCommand {
  if (command.type === 'txn' && [command.success, command.failure].some(readsRange)) return true;
  return mayTakeLong(command, lessor);
}

function readsRange(ops: readonly TxnOp[]): boolean {
  return ops.some((op) => op.type === 'range' && op.query.range.type !== 'single');
}

export function mayTakeLong(command: Command, lessor: Lessor): command is OpenEndedCommand {
  switch (command.type) {
    case 'deleteRange':
      return command.range.type !== 'single';
    case 'leaseRevoke':
      return (lessor.find(command.id)?.keyCount ?? 0) > SHORT_REVOKE_KEYS_MAX;
    case 'txn':
      return recordsReadBy(command) > SHORT_TXN_RECORDS_MAX;
    default:
      return false;
  }
}

/** Returns the maximum number of stored records that applying the Txn reads, or Infinity if there is no bound. */
function recordsReadBy({ compares, success, failure }: TxnCommand): number {
  let records = Math.max(recordsReadByOps(success), recordsReadByOps(failure));
  for (const { range, operand } of compares) {
    if (range.type !== 'single') return Infinity;
    if (operand.target === 'value' || operand.target === 'lease') records++;
  }
  return records;
}

function recordsReadByOps(ops: readonly TxnOp[]): number {
  let records = 0;
  for (const op of ops) {
    if (op.type === 'txn' || (op.type === 'deleteRange' && op.range.type !== 'single')) {
      return Infinity;
    }
    if (op.type === 'put' && (op.ignoreValue || op.ignoreLease)) records++;
  }
  return records;
}
