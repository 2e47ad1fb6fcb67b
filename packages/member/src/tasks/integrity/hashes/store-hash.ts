/**
 * Computes the hash of this member's store at a revision. It works in steps, so that requests are served in between.
 */
import { errorOf, type Clock } from '@kv/base';
import type { MvccStore } from '@kv/mvcc';

/**
 * The hash of a store, which members compare to detect corruption. Two hashes are comparable only if their
 * `compactRevision` and `hashRevision` are equal.
 */
export interface StoreHash {
  /** The CRC-32C, as an unsigned integer. */
  readonly hash: number;
  /** The compact revision that the hash was computed against, or -1 if the store was never compacted. */
  readonly compactRevision: number;
  readonly hashRevision: number;
  /** The store's current revision at the time when the hash was finished. */
  readonly revision: number;
}

/** The reason why a revision cannot be hashed: it has been compacted, or the store has not reached it. */
export type HashProblem = 'compacted' | 'future';

export interface StoreHasher {
  /**
   * Hashes the store at a revision, or at the newest one if `revision` is 0. Rejects if the store cannot be read, or is
   * replaced by a snapshot meanwhile.
   */
  hashAt(revision: number): Promise<StoreHash | HashProblem>;
}

export function storeHasher(
  store: Pick<MvccStore, 'hashKv' | 'revision'>,
  clock: Pick<Clock, 'soon'>,
  signal: AbortSignal,
): StoreHasher {
  return {
    hashAt: (revision) =>
      new Promise((resolve, reject) => {
        const task = revision === 0 ? store.hashKv() : store.hashKv(revision);
        if ('type' in task) {
          resolve(task.type);
          return;
        }
        const step = (): void => {
          try {
            signal.throwIfAborted();
            const result = task.step();
            if (result === undefined) clock.soon(step);
            else resolve({ ...result, revision: store.revision });
          } catch (error) {
            task.close();
            reject(errorOf(error));
          }
        };
        step();
      }),
  };
}

/** Returns the log fields that describe this member's hash, under etcd's field names. */
export function describeHash({
  hash,
  hashRevision,
  compactRevision,
}: Omit<StoreHash, 'revision'>): {
  readonly 'local-member-revision': number;
  readonly 'local-member-compact-revision': number;
  readonly 'local-member-hash': number;
} {
  return {
    'local-member-revision': hashRevision,
    'local-member-compact-revision': compactRevision,
    'local-member-hash': hash,
  };
}
