/**
 * The row that tells which founding of a cluster a store belongs to. `@kv/member` decides what it holds.
 *
 * It shares the bucket of the fingerprint, and so has the same properties: every copy of a store includes it, older
 * releases keep it without reading it, no hash that members compare covers it, and a pass through etcd's file format,
 * which every restore makes, drops it.
 */
import type { BucketName, BucketReader, BucketWriter } from '../api/api.js';
import { FINGERPRINT_BUCKET } from './fingerprint.js';

const identityKey = new TextEncoder().encode('identity');

export interface IdentityRow {
  /** The identity of the cluster, or undefined if the store does not know it. */
  readonly current?: string | undefined;
  /** The identity of the cluster whose other members `--force-new-cluster` has removed. */
  readonly former?: string | undefined;
  /** Log entries up to this index were written before `--force-new-cluster`, so the identity in them does not count. */
  readonly forcedIndex?: number | undefined;
}

/** Returns the row, which is empty if none was recorded. */
export function findIdentityRow(store: { bucket(name: BucketName): BucketReader }): IdentityRow {
  const value = store.bucket(FINGERPRINT_BUCKET).get(identityKey);
  return value === undefined ? {} : (JSON.parse(new TextDecoder().decode(value)) as IdentityRow);
}

/** Stores the row in the open transaction, replacing any earlier one. */
export function recordIdentityRow(
  txn: { bucket(name: BucketName): BucketWriter },
  row: IdentityRow,
): void {
  txn.bucket(FINGERPRINT_BUCKET).put(identityKey, new TextEncoder().encode(JSON.stringify(row)));
}
