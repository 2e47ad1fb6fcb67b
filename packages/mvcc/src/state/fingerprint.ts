/**
 * The fingerprint of the state that a store started from, before any entry of its cluster's log was applied to it.
 * Members that apply the same log hold the same data only if their fingerprints are equal.
 *
 * The fingerprint is one row in a bucket that etcd does not have. Every copy of a store includes all buckets, and older releases
 * verify an unknown bucket like any other. etcd's file format and `Hash` cover only etcd's buckets, so neither sees the
 * fingerprint, and a state that has passed through etcd's format cannot bring an outdated one back.
 */
import { createHash, type Hash } from 'node:crypto';
import type { BucketName, BucketReader, BucketWriter } from '../api/api.js';
import { writeUint32 } from '../codec/fixed-integers.js';
import type { StorePosition } from './store-contents.js';

/**
 * The bucket of the fingerprint and of the cluster's identity. It is not part of the type `BucketName`, which lists only
 * the buckets that etcd has too.
 */
export const FINGERPRINT_BUCKET: BucketName = '~fingerprint' as BucketName;
const fingerprintKey = new TextEncoder().encode('start');

/** The fingerprint of every store that began empty and has applied its log from the first entry. */
export const emptyFingerprint: string = '0-1-empty';

/** The fingerprint keeps the first 128 bits of the SHA-256. */
const DIGEST_HEX_DIGITS = 32;
/**
 * Record checksums are collected into blocks of this size before they are hashed, because one hash call for each record
 * would slow a restore down.
 */
const CHECKSUM_BLOCK_BYTES = 16 * 1024;

/**
 * Returns the fingerprint of the state that the store started from, as `INDEX-REVISION-DIGEST`, or undefined if none
 * was recorded.
 */
export function findFingerprint(store: {
  bucket(name: BucketName): BucketReader;
}): string | undefined {
  const value = store.bucket(FINGERPRINT_BUCKET).get(fingerprintKey);
  return value === undefined ? undefined : new TextDecoder().decode(value);
}

/** Stores the fingerprint of the store's starting state in the open transaction, replacing any earlier one. */
export function recordFingerprint(
  txn: { bucket(name: BucketName): BucketWriter },
  fingerprint: string,
): void {
  txn.bucket(FINGERPRINT_BUCKET).put(fingerprintKey, new TextEncoder().encode(fingerprint));
}

/**
 * Computes a fingerprint while a store is built. Add all rows first, then all records. A record is represented by the
 * checksum that the store computes for it anyway. The store's own digests would not do as a fingerprint: they are plain
 * sums of these checksums, which too often stay the same when two values are swapped.
 */
export class FingerprintBuilder {
  readonly #hash: Hash = createHash('sha256');
  readonly #checksums = new Uint8Array(CHECKSUM_BLOCK_BYTES);
  #used = 0;

  addRow(bucket: string, key: Uint8Array, value: Uint8Array): void {
    this.#hash.update(`${bucket} ${key.length} ${value.length} `).update(key).update(value);
  }

  addRecord(checksum: number): void {
    writeUint32(this.#checksums, this.#used, checksum);
    this.#used += 4;
    if (this.#used < CHECKSUM_BLOCK_BYTES) return;
    this.#hash.update(this.#checksums);
    this.#used = 0;
  }

  finish({ consistentIndex, term, revision, scheduledCompactRevision }: StorePosition): string {
    const digest = this.#hash
      .update(this.#checksums.subarray(0, this.#used))
      .update(` ${consistentIndex} ${term} ${revision} ${scheduledCompactRevision}`)
      .digest('hex');
    return `${consistentIndex}-${revision}-${digest.slice(0, DIGEST_HEX_DIGITS)}`;
  }
}
