/**
 * A digest of the store's logical contents, which members compare with each other. It is kept in memory and updated with every change, so
 * reading it takes constant time.
 *
 * The digests in the state row cannot serve for that. A record's checksum covers its sequence number, which a restore or a takeover assigns
 * anew, and some rows legitimately differ between members. This digest covers only what the log alone decides, in etcd as in every release:
 *
 * - the key, value, lease and revisions of every stored put;
 * - which leases, users and roles exist. Their values are left out, because etcd's depend on its flags and on its version.
 *
 * Tombstones are left out, because versions of etcd differ in which of them a compaction keeps. A lost deletion shows in the number of
 * live keys instead.
 *
 * Members of different releases compare this digest. Raise `DEFINITION` with any change to what it covers or how it is computed.
 */
import type { EncodedRecord, HeadReader } from '../codec/record.js';
import { readUint32 } from '../codec/fixed-integers.js';
import { Digest, type StoreState } from './store-state.js';

const DEFINITION = 1;

/** The seed of the hash of a row's key, for each bucket that the digest covers. */
const BUCKET_SEEDS: ReadonlyMap<string, number> = new Map([
  ['lease', 1],
  ['authUsers', 2],
  ['authRoles', 3],
]);

/** The summary of a store's contents after one log entry. */
export interface ContentSummary {
  /** The index of the last log entry that the store had applied. */
  readonly index: number;
  /** Two summaries of the same index may be compared only if their bases are equal. */
  readonly basis: string;
  /** Equal on all healthy members. Stores that differ have the same digest with a probability of about 2^-32. */
  readonly digest: string;
}

export class ContentDigest {
  readonly puts: Digest = new Digest();
  readonly #rows = new Digest();

  /** Adds a put that was just encoded. */
  addPut({ head, tail, keyValue }: EncodedRecord): void {
    const start = head.length + tail.length - keyValue.length;
    this.puts.add(hashOf(head, start, head.length, readUint32(head, 4)));
  }

  /** Adds the stored record whose head was parsed from `bytes`. */
  addRecord(head: HeadReader, bytes: Uint8Array): void {
    if (!head.isTombstone) this.puts.add(hashOfRecord(head, bytes));
  }

  removeRecord(head: HeadReader, bytes: Uint8Array): void {
    if (!head.isTombstone) this.puts.remove(hashOfRecord(head, bytes));
  }

  addRow(bucket: string, key: Uint8Array): void {
    const seed = BUCKET_SEEDS.get(bucket);
    if (seed !== undefined) this.#rows.add(hashOf(key, 0, key.length, seed));
  }

  removeRow(bucket: string, key: Uint8Array): void {
    const seed = BUCKET_SEEDS.get(bucket);
    if (seed !== undefined) this.#rows.remove(hashOf(key, 0, key.length, seed));
  }

  /** Returns undefined while a compaction is removing records, because each member does that at its own pace. */
  summarize(state: StoreState, liveKeys: number): ContentSummary | undefined {
    const { consistentIndex: index, term, revision, scheduledCompactRevision: compacted } = state;
    if (state.finishedCompactRevision !== compacted) return undefined;
    const text = ({ count, sum }: Digest): string => `${count}/${sum.toString(16)}`;
    return {
      index,
      basis: `${DEFINITION}/${term}/${compacted}`,
      digest: `revision=${revision} keys=${liveKeys} puts=${text(this.puts)} rows=${text(this.#rows)}`,
    };
  }
}

/** The checksum of the tail stands for the value and the lease, so the value is never read. */
function hashOfRecord(head: HeadReader, bytes: Uint8Array): number {
  return hashOf(bytes, head.keyValueStart, head.headEnd, head.tailChecksum);
}

/**
 * A multiplicative hash that takes four bytes at a time. A CRC would not do, because it is linear: a sum of CRCs too often stays the same
 * when two keys swap their values.
 */
function hashOf(bytes: Uint8Array, start: number, end: number, seed: number): number {
  let hash = mix(seed, end - start);
  let at = start;
  for (; at + 4 <= end; at += 4) {
    const low = (bytes[at] ?? 0) | ((bytes[at + 1] ?? 0) << 8);
    hash = mix(hash, low | ((bytes[at + 2] ?? 0) << 16) | ((bytes[at + 3] ?? 0) << 24));
  }
  for (; at < end; at++) hash = mix(hash, bytes[at] ?? 0);
  return mix(hash, 0) >>> 0;
}

function mix(hash: number, word: number): number {
  const product = Math.imul(hash ^ word, 0x9e3779b1);
  return product ^ (product >>> 15);
}
