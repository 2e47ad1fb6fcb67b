/** The interface through which the store reports the bytes of keys and values to quotas by prefix. `reads/key-use.ts` measures them. */
import type { Key, LeaseId } from '../model.js';

/** Stands for the account of a key whose use is not tracked. */
export const NO_ACCOUNT = -1;

export interface UseTracker {
  /** Returns the number of the account to which the key belongs, or `NO_ACCOUNT`. */
  accountOf(key: Key): number;
  /**
   * A key was put or deleted. The sizes are those of the key and its value, or 0 where it does not exist. For a key without an account,
   * `bytesBefore` can be 0 too.
   */
  changed(key: Key, bytesBefore: number, bytesAfter: number): void;
  /** Returns the lease that the key had before the running request, or 0n if that is not known. This saves reading the key's record. */
  leaseOf(key: Key): LeaseId;
}
