/**
 * Reads and writes etcd's storage version (key `storageVersion` in the `meta` bucket), which follows the cluster
 * version.
 */
import { textOf, utf8 } from '@kv/base';
import type { ReadBuckets, WriteBuckets } from './membership.js';

const KEY = utf8('storageVersion');

/**
 * Matches the cluster versions for which no storage version is written, since etcd introduced the row in 3.6. This
 * includes 3.0.0, the version that a cluster has until it knows the versions of its members.
 */
const WITHOUT_STORAGE_VERSION = /^3\.[0-5]\./;

export function setStorageVersion(clusterVersion: string, bucket: WriteBuckets): void {
  if (!WITHOUT_STORAGE_VERSION.test(clusterVersion)) bucket('meta').put(KEY, utf8(clusterVersion));
}

/** Returns the storage version, such as `3.7.0`, or undefined if none has been stored. */
export function findStorageVersion(bucket: ReadBuckets): string | undefined {
  const stored = bucket('meta').get(KEY);
  return stored === undefined ? undefined : textOf(stored);
}
