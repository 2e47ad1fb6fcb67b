/**
 * Internal entry point. The data types of the multi-version store. They depend neither on Node's types nor on a storage engine, so that
 * `@kv/watch` can import them.
 *
 * A `Key` is a latin1 string with one character per byte, which {@link keyFromBytes} creates once, when a request is
 * decoded. It is immutable, can be the key of a `Map`, and `<` compares it in byte order. It is never decoded as UTF-8.
 */
import type { Brand } from '@kv/wire';

/** A key, as a string with one UTF-16 code unit (0 to 255) per byte. Comparing keys with `<` compares their bytes. */
export type Key = Brand<string, 'Key'>;

/**
 * A main revision of the store. A new store is at revision 1, and its first change creates revision 2. At a million
 * changes per second, it would take 285 years to exceed 2^53.
 */
export type Revision = Brand<number, 'Revision'>;

/** The id of a lease, which is a signed 64-bit number on the wire. 0n means "no lease". */
export type LeaseId = Brand<bigint, 'LeaseId'>;

/**
 * A set of keys. It is derived from a request's `key` and `range_end` once, so that no other code has to interpret
 * etcd's special `\0` values.
 */
export type KeyRange =
  | { readonly type: 'single'; readonly key: Key }
  /** The keys from `start`, inclusive, to `end`, exclusive. The range is empty if `end <= start`. */
  | { readonly type: 'range'; readonly start: Key; readonly end: Key }
  /** All keys `>= start`. */
  | { readonly type: 'from'; readonly start: Key }
  | { readonly type: 'all' };

/**
 * One stored version of a key-value pair. `encoded` is the protobuf message `mvccpb.KeyValue`. It is encoded once, when
 * the version is written, and range responses, watch events, hashes and snapshots all reuse these bytes. Never modify
 * them.
 */
export interface StoredKeyValue {
  readonly key: Key;
  readonly createRevision: Revision;
  readonly modRevision: Revision;
  /** The number of puts since the key was created, starting at 1. It is 0 in a tombstone. */
  readonly version: number;
  readonly lease: LeaseId;
  /** The encoded `mvccpb.KeyValue`. For a tombstone it holds only `key` and, in an event, `mod_revision`. */
  readonly encoded: Uint8Array;
}

/** A change as watchers see it. Events of one request share `kv.modRevision` and come in order of sub-revision. */
export interface StoreEvent {
  readonly type: 'put' | 'delete';
  readonly kv: StoredKeyValue;
  /** True when this put created the key (etcd's `IsCreate`). */
  readonly isCreate: boolean;
}
