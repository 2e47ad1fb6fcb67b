/**
 * Finds the entries in etcd's log that its database does not reflect yet, and that we would reject although an older release of etcd
 * accepts them. A killed etcd may have acknowledged such an entry, and its data directory does not name the patch release.
 */
import { bufferOver } from '@kv/base';
import type { LeaseId } from '@kv/mvcc';
import type { Entry } from '@kv/raft';
import type { Command, TxnCommand, TxnOp } from '../requests/command.js';
import { callerOf } from '../requests/entry-codec.js';
import type { Outcome, Rejection } from '../requests/outcome.js';
import type { ReplicatedState } from '../state/applier.js';
import { txnProblem } from '../state/permissions.js';
import { isBelow } from './version-text.js';

const DENIALS: ReadonlySet<Rejection> = new Set([
  'userEmpty',
  'userNotFound',
  'permissionDenied',
  'authOldRevision',
]);

/** `state` is the one to which the entry was applied. It is still current, because a rejected entry changes nothing. */
export function isDoubtful(
  entry: Entry,
  command: Command,
  outcome: Outcome,
  state: ReplicatedState,
): boolean {
  if (outcome.type !== 'rejected') return false;
  const isBefore = (version: string): boolean =>
    isBelow(state.membership.clusterVersion ?? '3.0.0', version);
  // Before 3.5.8, etcd grants a range that holds no key.
  if (command.type === 'auth' && command.operation.type === 'roleGrantPermission') {
    if (outcome.reason === 'invalidAuthManagement') return isBefore('3.6.0');
  }
  // Before 3.5.33, 3.6.14 and 3.7.1, etcd lets a Txn pass under NOSPACE if all its puts are nested.
  if (outcome.reason === 'noSpace' && command.type === 'txn')
    return ![...command.success, ...command.failure].some(({ type }) => type === 'put');
  if (!DENIALS.has(outcome.reason)) return false;
  // Before 3.5.36, etcd checks no permission while an alarm is active.
  if (state.alarms.isAny && isBefore('3.6.0')) return true;
  if (command.type !== 'txn' || !isBefore('3.7.0')) return false;
  return txnProblem(checkedPartOf(command), callerOf(bufferOver(entry.data)), state) === undefined;
}

/** Before 3.5.28 and 3.6.9, etcd checks no nested Txn. Before 3.5.30 and 3.6.11, it checks only the key of a put in a Txn. */
function checkedPartOf(txn: TxnCommand): TxnCommand {
  const checked = (op: TxnOp): TxnOp => {
    if (op.type === 'txn') return { type: 'empty' };
    return op.type === 'put' ? { ...op, prevKv: false, lease: 0n as LeaseId } : op;
  };
  return { ...txn, success: txn.success.map(checked), failure: txn.failure.map(checked) };
}
