/**
 * A database received from another member that has been verified and indexed, and is ready to replace the running
 * store.
 */
import type { Key, LeaseId } from '../model.js';
import type { ConsistentIndex } from '../api/options.js';
import { hasRecords, recover, runWithYields } from '../recovery/recovery.js';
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
    await verifying;
    return leases;
  } finally {
    cancel.abort();
    // The caller may delete the file, so the worker must have closed it.
    await ended;
  }
}

export class PreparedStore {
  /** The path of the database file. */
  readonly path: string;
  readonly consistentIndex: ConsistentIndex;
  /** Raft's configuration as of the consistent index, in the JSON that etcd writes. */
  readonly confState: Uint8Array | undefined;
  /**
   * The key index and the in-memory state that the store adopts in `install`. Their backend stays closed until then.
   */
  readonly core: StoreCore;
  readonly leases: ReadonlyMap<Key, LeaseId>;

  constructor(
    path: string,
    consistentIndex: ConsistentIndex,
    confState: Uint8Array | undefined,
    core: StoreCore,
    leases: ReadonlyMap<Key, LeaseId>,
  ) {
    this.path = path;
    this.consistentIndex = consistentIndex;
    this.confState = confState;
    this.core = core;
    this.leases = leases;
  }
}
