/** The interfaces through which the store reports the bytes of keys and values to quotas by prefix. `reads/key-use.ts` measures them. */
import type { Key, LeaseId } from '../model.js';

/** Receives the changes to the use of some keys. */
export interface UseCounter {
  /** A version of `bytes` bytes was written. */
  added(bytes: number): void;
  /** A version of `bytes` bytes was replaced or deleted. */
  removed(bytes: number): void;
}

export interface UseTracker {
  /** Returns the counter to which the key belongs, or undefined if its use is not tracked. */
  counterOf(key: Key): UseCounter | undefined;
  /** Returns the lease that the key had before the running request, or 0n if that is not known. This saves reading the key's record. */
  leaseOf(key: Key): LeaseId;
}
