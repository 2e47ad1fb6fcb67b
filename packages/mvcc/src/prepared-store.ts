/**
 * A database received from another member that has been verified and indexed, and is ready to replace the running
 * store.
 */
import type { Key, LeaseId } from './model.js';
import type { ConsistentIndex } from './options.js';
import type { StoreCore } from './store-core.js';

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
