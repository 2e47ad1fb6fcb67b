/** The field numbers that requests have in the log. */
import { WireReader } from '@kv/wire';
import type { AuthField } from './auth-codec.js';
import type { FeatureField } from './feature.js';

/** The field numbers of etcd's requests in `InternalRaftRequest`. */
export const RequestField = {
  put: 4,
  deleteRange: 5,
  txn: 6,
  compact: 7,
  leaseGrant: 8,
  leaseRevoke: 9,
  alarm: 10,
  leaseCheckpoint: 11,
  authStatus: 1013,
  clusterVersionSet: 1300,
  memberAttributesSet: 1301,
  downgradeSet: 1302,
} as const;
/** The field number of any request. The auth requests have theirs in `auth-codec.ts`, and our own features in `features/`. */
export type RequestField =
  | (typeof RequestField)[keyof typeof RequestField]
  | AuthField
  | FeatureField;

export const HEADER_FIELD = 100;

/**
 * Returns the field number and the bytes of the request in an entry that starts with its header, as ours do. The bytes
 * are a view into the entry, and can be proposed again.
 */
export function requestIn(entry: Buffer): {
  readonly field: RequestField;
  readonly request: Buffer;
} {
  const reader = new WireReader(entry);
  while (reader.next() && reader.field === HEADER_FIELD);
  const { field, from, to } = reader;
  return { field: field as RequestField, request: entry.subarray(from, to) };
}
