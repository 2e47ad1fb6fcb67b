/**
 * Computes HashKV while a store is being built, without an index of its keys and without a second pass over the values. It hashes every
 * record, and keeps the running checksum after each. At the end, the records that a compaction hides are cut out by CRC arithmetic.
 */
import { crc32c, crc32cOfView } from '@kv/wire/crc32c';
import type { KeyValueRecord } from '../codec/key-value-record.js';
import { HeadReader } from '../codec/record.js';
import { ViewCache } from '../codec/view-cache.js';
import { corruptError } from '../errors.js';
import { joinChecksums } from '../records/join-checksums.js';
import type { StorePosition } from '../state/store-contents.js';

export interface BuiltHash {
  readonly revision: number;
  /** The compact revision, or -1 if the store was never compacted. */
  readonly compactRevision: number;
  /** HashKV at `revision`. */
  readonly hash: number;
  readonly records: number;
}

/**
 * The fields that are kept for each record, as offsets into its row of 32-bit integers. Keys are identified by a 64-bit
 * hash, because a map of a million strings would take longer than the whole build. A collision has a chance of 3 in 100
 * million for that many keys. It would make the reported hash wrong, but harm no data.
 */
const [CHECKSUM, BYTES, KEY_LOW, KEY_HIGH, MAIN_LOW, MAIN_HIGH, FIELDS] = [0, 1, 2, 3, 4, 5, 6];
const CHUNK_BITS = 14;
const CHUNK_RECORDS = 1 << CHUNK_BITS;
const REVISION_KEY_BYTES = 17;
/** etcd's HashKV begins with the name of its bucket of records, `key`. */
const FIRST_CHECKSUM = crc32c(Buffer.from('key'));
/** The most bytes that are combined at a time, because `joinChecksums` takes a 32-bit length. */
const RUN_BYTES_MAX = 2 ** 30;

export class KvHashBuilder {
  readonly #head = new HeadReader();
  readonly #views = new ViewCache();
  /** A buffer for etcd's revision key of a record: main revision, `_`, sub-revision, and `t` for a tombstone. */
  readonly #revisionKey = new DataView(Uint8Array.from(Buffer.from('00000000_00000000t')).buffer);
  #checksum = FIRST_CHECKSUM | 0;
  readonly #chunks: Int32Array[] = [];
  #chunk = new Int32Array(0);
  #count = 0;
  #main = 0;
  #sub = 0;
  #result: BuiltHash | undefined;

  /** The HashKV of the store that was built. It is undefined until `finish` has been called. */
  get result(): BuiltHash | undefined {
    return this.#result;
  }

  /**
   * Adds the record that was just written at `bytes[start]`. Throws MvccError `corrupt` if its revision is not above
   * that of the previous record.
   */
  add(record: KeyValueRecord, bytes: Uint8Array, start: number): void {
    const head = this.#head;
    record.locate(head, bytes, start);
    const { main, sub, isTombstone } = head;
    if (main < this.#main || (main === this.#main && sub <= this.#sub)) {
      throw corruptError('the backup', `revision ${main} cannot follow what precedes it`);
    }
    this.#main = main;
    this.#sub = sub;
    const at = (this.#count++ % CHUNK_RECORDS) * FIELDS;
    if (at === 0) this.#chunks.push((this.#chunk = new Int32Array(CHUNK_RECORDS * FIELDS)));
    const view = this.#views.of(bytes);
    let low = 0x811c9dc5 | 0;
    let high = head.keyEnd - head.keyStart;
    for (let i = head.keyStart; i < head.keyEnd;) {
      const isWhole = i + 4 <= head.keyEnd;
      const word = isWhole ? view.getInt32(i, true) : view.getUint8(i);
      i += isWhole ? 4 : 1;
      low = Math.imul(low ^ word, 0x85ebca6b);
      low ^= low >>> 16;
      high = Math.imul((high + word) | 0, 0x5bd1e995);
      high ^= high >>> 15;
    }
    const key = this.#revisionKey;
    key.setUint32(0, main / 2 ** 32);
    key.setUint32(4, main);
    key.setUint32(9, sub / 2 ** 32);
    key.setUint32(13, sub);
    let sum = crc32cOfView(key, 0, REVISION_KEY_BYTES + (isTombstone ? 1 : 0), this.#checksum);
    sum = crc32cOfView(view, head.keyValueStart, head.headEnd, sum);
    this.#checksum = joinChecksums(sum, head.tailChecksum, head.tailBytes) | 0;
    const length = REVISION_KEY_BYTES + head.headEnd - head.keyValueStart + head.tailBytes;
    const chunk = this.#chunk;
    chunk[at + CHECKSUM] = this.#checksum;
    // The revision key of a tombstone is one byte longer. A negative length marks the record as a tombstone.
    chunk[at + BYTES] = isTombstone ? -(length + 1) : length;
    chunk[at + KEY_LOW] = low;
    chunk[at + KEY_HIGH] = high;
    chunk[at + MAIN_LOW] = main;
    chunk[at + MAIN_HIGH] = main / 2 ** 32;
  }

  finish({ revision, scheduledCompactRevision: compactRevision }: StorePosition): void {
    const hidden = this.#findHidden(revision, compactRevision);
    let hash = FIRST_CHECKSUM;
    const isHidden = (record: number): boolean => record < hidden.length && hidden[record] === 1;
    for (let record = 0; record < this.#count;) {
      if (isHidden(record)) {
        record++;
        continue;
      }
      const before = record === 0 ? FIRST_CHECKSUM : this.#field(record - 1, CHECKSUM);
      let bytes = 0;
      while (record < this.#count && !isHidden(record) && bytes < RUN_BYTES_MAX) {
        bytes += Math.abs(this.#field(record++, BYTES));
      }
      // Append these consecutive records, none of which compaction hides, to the hash. The running checksum after them
      // covers all earlier records, hidden ones too. A CRC is linear, so the contribution of `before` (the running
      // checksum before them) can be replaced with that of `hash`.
      hash = joinChecksums(hash ^ before, this.#field(record - 1, CHECKSUM), bytes);
    }
    this.#result = { revision, compactRevision, hash, records: this.#count };
  }

  #field(record: number, field: number): number {
    const chunk = this.#chunks[record >>> CHUNK_BITS] as Int32Array;
    return chunk[(record & (CHUNK_RECORDS - 1)) * FIELDS + field] as number;
  }

  #mainOf(record: number): number {
    return this.#field(record, MAIN_HIGH) * 2 ** 32 + (this.#field(record, MAIN_LOW) >>> 0);
  }

  /**
   * Returns a flag for each record at or below the compact revision, which is 1 if HashKV leaves the record out. HashKV
   * includes such a record only if it is still the current value of its key. If no key exists at all, it includes the
   * records that were current at the compact revision. As in etcd, a key that was deleted and put again in `revision`
   * does not count as existing.
   */
  #findHidden(revision: number, compactRevision: number): Uint8Array {
    let compacted = 0;
    while (compacted < this.#count && this.#mainOf(compacted) <= compactRevision) compacted++;
    const hidden = new Uint8Array(compacted);
    if (compacted === 0) return hidden;
    const repeated = this.#findRepeatedKeys();
    // A hash table with open addressing. Each slot holds the high half of a key's hash, and the number of the key's
    // newest record plus 1.
    const bits = Math.ceil(Math.log2(1.5 * Math.min(this.#count, 2 * repeated.repeats) + 2));
    const slots = new Int32Array(2 << bits);
    const supersededLater: number[] = [];
    const slotsPutAgain = new Set<number>();
    let liveKeys = 0;
    for (let record = 0; record < this.#count; record++) {
      const low = this.#field(record, KEY_LOW);
      if (this.#field(record, BYTES) > 0) liveKeys++;
      else if (record < compacted) hidden[record] = 1;
      if (!repeated.mayHave(low)) continue;
      const high = this.#field(record, KEY_HIGH);
      let slot = (Math.imul(low, 0x9e3779b1) >>> (32 - bits)) * 2;
      let before = (slots[slot + 1] as number) - 1;
      while (before >= 0 && (slots[slot] !== high || this.#field(before, KEY_LOW) !== low)) {
        slot = (slot + 2) & (slots.length - 1);
        before = (slots[slot + 1] as number) - 1;
      }
      slots[slot] = high;
      slots[slot + 1] = record + 1;
      if (before < 0) continue;
      if (this.#field(before, BYTES) > 0) liveKeys--;
      else if (this.#mainOf(before) === revision) slotsPutAgain.add(slot);
      if (record < compacted) hidden[before] = 1;
      else if (before < compacted) supersededLater.push(before);
    }
    for (const slot of slotsPutAgain)
      if (this.#field((slots[slot + 1] as number) - 1, BYTES) > 0) liveKeys--;
    if (liveKeys > 0) for (const record of supersededLater) hidden[record] = 1;
    return hidden;
  }

  #findRepeatedKeys(): RepeatFilter {
    const filter = new RepeatFilter(this.#count);
    for (let record = 0; record < this.#count; record++) filter.add(this.#field(record, KEY_LOW));
    return filter;
  }
}

/**
 * A bit filter that tells which key hashes may have been added more than once. After a compaction most keys have a
 * single record, and need no slot in the hash table. The filter fits into the CPU cache, whereas a table of all keys
 * would not.
 */
class RepeatFilter {
  /**
   * How many added key hashes found their bit in the filter already set. `mayHave` accepts at most twice as many of the
   * added hashes, so this number determines the size of the hash table.
   */
  repeats = 0;
  readonly #once: Int32Array;
  readonly #twice: Int32Array;

  constructor(count: number) {
    const words = 2 ** Math.ceil(Math.log2(count / 4 + 1));
    this.#once = new Int32Array(words);
    this.#twice = new Int32Array(words);
  }

  add(hash: number): void {
    const word = (hash >>> 5) & (this.#once.length - 1);
    const bit = 1 << hash;
    const seen = (this.#once[word] as number) & bit;
    this.#once[word] = (this.#once[word] as number) | bit;
    this.#twice[word] = (this.#twice[word] as number) | seen;
    this.repeats += seen >>> hash;
  }

  mayHave(hash: number): boolean {
    return (((this.#twice[(hash >>> 5) & (this.#twice.length - 1)] as number) >>> hash) & 1) === 1;
  }
}
