/**
 * Group commit: lets several batches share one transaction of the backend.
 *
 * For a small batch, a commit costs more than everything else, because it writes whole pages for a few hundred bytes,
 * and the same pages each time. Delaying the commit is safe because the Raft log, not the backend, makes a batch
 * durable. The backend must only never hold part of a batch (guarantee B1 of the backend). So the transaction stays
 * open over several batches, and reads run inside it. A crash loses whole batches together with their consistent index,
 * and the member replays them from the Raft log, as it does after a power loss. etcd commits bbolt every 100 ms for the
 * same reason (server/storage/backend/batch_tx.go).
 */
import { invariant } from '@kv/wire';
import type { MvccLimits } from '../api/limits.js';

/** The operations on the backend that a group commit needs. */
export interface GroupPort {
  begin(): void;
  /** Writes the rows that are written once per transaction, such as the one with the consistent index, and commits. */
  commit(): void;
}

export class CommitGroup {
  /**
   * Whether a batch of log entries has begun since the last checkpoint started. The store clears this flag when it
   * starts a checkpoint.
   */
  hasChanges = false;
  readonly #port: GroupPort;
  readonly #limits: Pick<MvccLimits, 'commitBatchesMax' | 'commitBytesMax'>;
  #open = false;
  #batches = 0;
  #bytes = 0;

  constructor(port: GroupPort, limits: Pick<MvccLimits, 'commitBatchesMax' | 'commitBytesMax'>) {
    this.#port = port;
    this.#limits = limits;
  }

  /** The number of batches that have ended, and that a rollback would lose. */
  get uncommittedBatches(): number {
    return this.#batches;
  }

  /** Begins a batch, and opens a transaction of the backend unless one is already open. */
  begin(): void {
    if (this.#open) return;
    this.#port.begin();
    this.#open = true;
    this.hasChanges = true;
  }

  /**
   * Counts bytes that the current batch makes the backend write, towards the limit at which the shared transaction is
   * committed.
   */
  added(bytes: number): void {
    this.#bytes += bytes;
  }

  /**
   * Ends a batch of log entries, and commits the shared transaction if it has reached its limit of batches or bytes.
   */
  end(): void {
    invariant(this.#open, 'a batch ends in a transaction');
    this.#batches++;
    const { commitBatchesMax, commitBytesMax } = this.#limits;
    if (this.#batches >= commitBatchesMax || this.#bytes >= commitBytesMax) this.commit();
  }

  /** Commits the open transaction, if there is one. Call it only between batches. */
  commit(): void {
    if (!this.#open) return;
    this.#port.commit();
    this.#open = false;
    this.#batches = 0;
    this.#bytes = 0;
  }
}
