/** Estimates how many bytes a command adds to the store, for the quota check (etcd v3.7.1 server/storage/quota.go). */
import { assertNever } from '@kv/wire';
import type { Command, TxnCommand, TxnOp } from '../requests/command.js';

const PUT_OVERHEAD_BYTES = 256;
const LEASE_BYTES = 64;

/** Returns the estimated cost of a command in bytes. Commands that are allowed even when the store is full cost 0. */
export function costBytesOf(command: Command): number {
  switch (command.type) {
    case 'put':
      return PUT_OVERHEAD_BYTES + command.key.length + command.value.length;
    case 'txn':
      return txnCostBytes(command);
    case 'leaseGrant':
      return LEASE_BYTES;
    case 'keyedWrite':
      // The results have a limit of their own, so a deletion with a key is allowed when the store is full.
      return costBytesOf(command.write);
    case 'featureEntry':
      return command.entry.costBytes?.(command.request) ?? 0;
    // A follower checks its space itself, before it proposes these.
    case 'followedRevisions':
    case 'followChange':
    case 'deleteRange':
    case 'compact':
    case 'leaseRevoke':
    case 'leaseCheckpoint':
    case 'alarm':
    case 'clusterVersionSet':
    case 'memberAttributesSet':
    case 'identitySet':
    case 'downgradeSet':
    case 'featureOn':
    case 'featureSwitch':
    case 'featuresPurged':
    case 'resultsTick':
    case 'auth':
    case 'authenticate':
    case 'noEffect':
    case 'unsupported':
      return 0;
    default:
      return assertNever(command, 'a command has a known type');
  }
}

/** The cost of a Txn is that of its more expensive branch. Only puts count, including those in nested Txns. */
function txnCostBytes(txn: TxnCommand): number {
  return Math.max(opsCostBytes(txn.success), opsCostBytes(txn.failure));
}

function opsCostBytes(ops: readonly TxnOp[]): number {
  let sum = 0;
  for (const op of ops) {
    if (op.type === 'put') sum += PUT_OVERHEAD_BYTES + op.key.length + op.value.length;
    else if (op.type === 'txn') sum += txnCostBytes(op);
  }
  return sum;
}
