/**
 * Applies the log entries that grant, revoke and checkpoint leases, and keeps track of which keys are attached to which
 * lease.
 */
import { encodeLeaseRecord, leaseRecordKey, LeaseError } from '@kv/lease';
import type { LeaseErrorCode, LeaseId, Lessor } from '@kv/lease';
import { COST_US, sortInSteps } from '@kv/mvcc/internal';
import type { Steps, StoreEvent, WorkMeter, WriteTxn } from '@kv/mvcc';
import type { LeaseCheckpointCommand, LeaseGrantCommand } from '../requests/command.js';
import { DONE, rejected, type Outcome, type Rejection } from '../requests/outcome.js';

const REJECTIONS: Readonly<Record<LeaseErrorCode, Rejection | undefined>> = {
  not_found: 'leaseNotFound',
  exists: 'leaseExists',
  ttl_too_large: 'leaseTtlTooLarge',
  // This error comes only from decoding a stored lease record. A command cannot cause it.
  bad_record: undefined,
};

/**
 * Runs a lessor operation and converts a `LeaseError` into a rejection. That is safe because the lessor throws before
 * it changes anything.
 */
function refusing<T>(operation: () => T): T | Rejection {
  try {
    return operation();
  } catch (error) {
    const reason = error instanceof LeaseError ? REJECTIONS[error.code] : undefined;
    if (reason === undefined) throw error;
    return reason;
  }
}

export function applyLeaseGrant(
  txn: WriteTxn,
  lessor: Lessor,
  command: LeaseGrantCommand,
): Outcome {
  const lease = refusing(() => lessor.grant(command.id, command.ttlSeconds));
  if (typeof lease === 'string') return rejected(lease);
  txn.bucket('lease').put(leaseRecordKey(lease.id), encodeLeaseRecord(lease));
  return {
    type: 'leaseGrant',
    revision: txn.revision,
    id: lease.id,
    ttlSeconds: lease.ttlSeconds,
  };
}

/**
 * Deletes the keys of an existing lease in steps. The keys are deleted in ascending order, so that all members assign
 * them the same sub-revisions. The caller must have called `txn.beginRequest`.
 */
export function* deleteLeasedKeys(
  txn: WriteTxn,
  lessor: Lessor,
  id: LeaseId,
  meter: WorkMeter,
): Steps<void> {
  const keys = lessor.unsortedKeys(id);
  const order = new Uint32Array(keys.length).map((_, i) => i);
  const compare = (a: number, b: number): number => {
    meter.spend(COST_US.visit);
    return (keys[a] ?? '') < (keys[b] ?? '') ? -1 : 1;
  };
  yield* sortInSteps(order, new Uint32Array(keys.length), compare, meter);
  for (const i of order) {
    const key = keys[i];
    if (key !== undefined) txn.deleteRange({ type: 'single', key });
    meter.spend(COST_US.record + COST_US.lookup);
    if (meter.isSpent) yield;
  }
}

/** Removes a lease from the lessor and from the store. Its keys must have been deleted already. */
export function endLease(txn: WriteTxn, lessor: Lessor, id: LeaseId): Outcome {
  lessor.revoke(id);
  txn.bucket('lease').delete(leaseRecordKey(id));
  return { type: 'leaseRevoke', revision: txn.revision };
}

export function applyLeaseCheckpoint(
  txn: WriteTxn,
  lessor: Lessor,
  command: LeaseCheckpointCommand,
): Outcome {
  for (const checkpoint of command.checkpoints) {
    const lease = lessor.checkpoint(checkpoint);
    // The lease was revoked after the checkpoint was proposed, so there is nothing to store.
    if (lease === undefined) continue;
    txn.bucket('lease').put(leaseRecordKey(lease.id), encodeLeaseRecord(lease));
  }
  return DONE;
}

/**
 * Updates the lessor from the events of one request. A put attaches its key to the lease that it names, or detaches the
 * key if it names none. A deletion detaches the key. Events are processed in order, so the last change to a key wins.
 */
export function followLeases(lessor: Lessor, events: readonly StoreEvent[]): void {
  for (const { type, kv } of events) {
    if (type === 'put' && kv.lease !== 0n) lessor.attach(kv.lease, kv.key);
    else lessor.detach(kv.key);
  }
}
