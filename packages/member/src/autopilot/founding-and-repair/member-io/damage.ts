/** Tells from the error with which a member has failed what it has lost. */
import { MvccError } from '@kv/mvcc';
import { WalError, type WalErrorCode } from '@kv/wal';
import { DamageError, MemberError, type Lost } from '../../../ports/errors.js';
import type { MemberConfig } from '../../../ports/member-config.js';

/**
 * A disk that fails or is full is not among these, because a repair would not help. An unknown record is: no checksum covers a record's type,
 * and the data of a newer release are refused earlier, by the store's data format.
 */
const LOG_DAMAGE: ReadonlySet<WalErrorCode> = new Set<WalErrorCode>([
  'crc-mismatch',
  'corrupt',
  'unknown-record',
  'sequence-gap',
  'entry-gap',
  'metadata-conflict',
  'snapshot-missing',
  'snapshot-mismatch',
  'commit-beyond-log',
]);

export function isRemoval(error: unknown): boolean {
  return error instanceof MemberError && error.code === 'removed';
}

/** Whether a checksum of the store failed. Nothing records that, so the member may start again and serve what is intact. */
export function isFailedRead(error: unknown): boolean {
  if (!(error instanceof Error) || error instanceof DamageError) return false;
  return error instanceof MvccError ? error.code === 'corrupt' : isFailedRead(error.cause);
}

/**
 * Returns undefined if the error is not about damage. A removal counts, because the member may run on a copy of its data directory from
 * before a repair gave it a new id. Only the cluster can tell.
 */
export function lostIn(error: unknown): Lost | undefined {
  if (!(error instanceof Error)) return undefined;
  if (error instanceof DamageError) return error.lost;
  if (isRemoval(error)) return 'log';
  if (error instanceof MvccError && (error.code === 'corrupt' || error.code === 'not-a-store')) {
    return 'store';
  }
  return error instanceof WalError && LOG_DAMAGE.has(error.code) ? 'log' : lostIn(error.cause);
}

/** Whether a member with this configuration should start again after this error, and pass it to `SelfRepair.prepare`. */
export function isRepairable(
  { autopilot, forceNewCluster }: MemberConfig,
  error: unknown,
): boolean {
  return autopilot === true && !forceNewCluster && lostIn(error) !== undefined;
}
