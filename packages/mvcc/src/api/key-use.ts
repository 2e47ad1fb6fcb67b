/** The interface through which the store reports the bytes of keys and values to quotas by prefix. `reads/key-use.ts` measures them. */
import type { Key, LeaseId } from '../model.js';

/** Stands for the account of a key whose use is not tracked. */
export const NO_ACCOUNT = -1;

export interface UseTracker {
  /** Returns the number of the account to which the key belongs, or `NO_ACCOUNT`. */
  accountOf(key: Key): number;
  /** A version of `bytes` bytes was written. */
  added(account: number, bytes: number): void;
  /** A version of `bytes` bytes was replaced or deleted. */
  removed(account: number, bytes: number): void;
  /** Returns the lease that the key had before the running request, or 0n if that is not known. This saves reading the key's record. */
  leaseOf(key: Key): LeaseId;
}
