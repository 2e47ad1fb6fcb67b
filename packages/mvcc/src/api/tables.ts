/**
 * Replicated tables: ordered maps from bytes to bytes, in which features that etcd lacks keep their state.
 *
 * A table is a bucket whose name starts with `table/`. It needs no schema and no code in any backend, because every backend stores,
 * copies and replaces all buckets alike. Its rows are written in the transaction that applies log entries, carry a checksum each,
 * and count towards the digest of all rows.
 */
import type { BucketReader, BucketWriter } from './api.js';

/** `table/` followed by lower-case letters, digits and hyphens. The name is stored, so it must never change. */
export type TableName = `table/${string}`;

export function isTableName(name: string): name is TableName {
  return /^table\/[a-z0-9-]+$/.test(name);
}

export interface TableReader extends BucketReader {
  /**
   * Yields the rows in byte order of their keys, starting after the key `after` if it is given. Rows are read in batches, so
   * stopping early is cheap. The caller may delete the rows that it has already received.
   */
  entries(after?: Uint8Array): IterableIterator<readonly [key: Uint8Array, value: Uint8Array]>;
}

export type TableWriter = TableReader & Pick<BucketWriter, 'put' | 'delete'>;

/** Identifies the contents of a row, for {@link RowReplacer.replace}. A row that does not exist has the stamp `null`. */
export type RowStamp = number | null;

export interface RowReplacer {
  /**
   * Writes a row, or deletes it if `value` is undefined, and returns its new stamp. `put` and `delete` read the old row, to take it out of
   * the digest of all rows. A caller that is the only writer of a row saves that read by passing the stamp from its last call as `before`.
   * Pass undefined if the stamp is not known: **a wrong one makes the digest wrong, and the store is then reported as corrupt.**
   */
  replace(key: Uint8Array, value: Uint8Array | undefined, before: RowStamp | undefined): RowStamp;
}
