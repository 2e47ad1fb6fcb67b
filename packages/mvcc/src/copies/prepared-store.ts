/**
 * A database received from another member that has been verified, and is ready to replace the running
 * store.
 */
import { isRefusedThread } from '@kv/threads';
import type { Key, LeaseId } from '../model.js';
import type { ConsistentIndex } from '../api/options.js';
import { hasRecords, recover, recoverState, runWithYields } from '../recovery/recovery.js';
import type { StoreCore } from '../core/store-core.js';
import { fullCheck } from './store-image.js';
import { verifyRecords } from '../state/verification.js';

/**
 * Like `recover`, but also verifies the values. Otherwise a damaged value would be installed, and would stop this member when a client
 * reads it. A large database is verified in a worker thread while this one builds the key index.
 */
export async function recoverVerified(core: StoreCore): Promise<Map<Key, LeaseId>> {
  const { backend, limits } = core;
  if (backend.verifyInThread === undefined || !hasRecords(core, limits.readAheadRecordsMin)) {
    const leases = await recover(core);
    await runWithYields(verifyRecords(backend, core.state));
    return leases;
  }
  const cancel = new AbortController();
  const verifying = backend.verifyInThread(fullCheck, cancel.signal);
  // Avoid an unhandled rejection. The error is thrown when the index is complete.
  const ended = verifying.catch(() => undefined);
  try {
    const leases = await recover(core);
    await verifying.catch((error: unknown) => {
      if (!isRefusedThread(error)) throw error;
      return runWithYields(verifyRecords(backend, core.state));
    });
    return leases;
  } finally {
    cancel.abort();
    // The caller may delete the file, so the worker must have closed it.
    await ended;
  }
}

/** Like `recoverVerified`, but with little memory: it builds no key index, and starts no thread. */
export async function verifyWithoutIndex(core: StoreCore): Promise<void> {
  await recoverState(core);
  await runWithYields(verifyRecords(core.backend, core.state));
}

/** An index below this part of the spare memory says little about the size of the next one, and freeing it first would gain little. */
const SMALL_INDEX_PART: number = 1 / 8;

/** Whether the key index of `received` should be built while that of `own` still exists. Its size is estimated from the numbers of records. */
export function fitsBeside(own: StoreCore, received: StoreCore, spareBytes: number): boolean {
  const { byteLength } = own.index;
  if (byteLength <= SMALL_INDEX_PART * spareBytes) return true;
  return !hasRecords(received, (own.state.records.count * spareBytes) / byteLength);
}

/** What `MvccStore.prepare` returns, and `install` takes. */
export interface PreparedStore {
  /** The path of the database file. */
  readonly path: string;
  readonly consistentIndex: ConsistentIndex;
  /** Raft's configuration as of the consistent index, in the JSON that etcd writes. */
  readonly confState: Uint8Array | undefined;
}

/** A `PreparedStore` with the parts that only the store uses. */
export class VerifiedStore implements PreparedStore {
  readonly path: string;
  readonly consistentIndex: ConsistentIndex;
  readonly confState: Uint8Array | undefined;
  /**
   * The key index and the in-memory state that the store adopts in `install`. Their backend stays closed until then.
   */
  readonly core: StoreCore;
  readonly leases: ReadonlyMap<Key, LeaseId>;
  /** True if the key index and `leases` are still empty, so that `install` has to build them. */
  readonly lacksIndex: boolean;

  constructor(
    path: string,
    consistentIndex: ConsistentIndex,
    confState: Uint8Array | undefined,
    core: StoreCore,
    leases: ReadonlyMap<Key, LeaseId> | undefined,
  ) {
    this.path = path;
    this.consistentIndex = consistentIndex;
    this.confState = confState;
    this.core = core;
    this.leases = leases ?? new Map();
    this.lacksIndex = leases === undefined;
  }
}
