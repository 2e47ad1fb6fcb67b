/** The requests in the log entries of the feature `quotas`, and the interface of the state that applies them. */
import type { Key, Revision, TableWriter } from '@kv/mvcc';

/** A limit of 0 means that there is none. */
export interface QuotaLimits {
  readonly bytes: number;
  /** How far keys that exist may grow beyond `bytes`. The proposer chooses it, so that a later release may choose differently. */
  readonly marginBytes: number;
  readonly keys: number;
  readonly bytesPerSecond: number;
}

/** Creates a quota or changes it. A limit that is absent stays as it is. */
export interface SetQuota {
  readonly prefix: Key;
  readonly limits: Partial<QuotaLimits>;
}

/** The use that a prefix had at the revision `since`, at which its quota was created. */
export interface QuotaCount {
  readonly prefix: Key;
  readonly since: number;
  readonly bytes: number;
  readonly keys: number;
}

/** `table` holds the limits. The methods that return a boolean return false, and change nothing, if they refuse. */
export interface QuotaChanges {
  set(table: TableWriter, request: SetQuota, revision: Revision): boolean;
  counted(table: TableWriter, count: QuotaCount): void;
  delete(table: TableWriter, prefix: Key): boolean;
  /** Forgets all quotas. The caller deletes their rows. */
  clear(): void;
}
