/**
 * Loads key-value pairs by the sequence numbers of their records. It tries the cache of recently read pairs, then the
 * cache of recently written records, and then the backend. Records from the backend are verified before they are used.
 */
import { Buffer } from 'node:buffer';
import { invariant } from '@kv/wire';
import { deletedKeyValue, type HeadReader } from '../codec/record.js';
import { corruptError, type MvccError } from '../errors.js';
import { JoinedChecksum } from '../records/join-checksums.js';
import type { Key, Revision, StoredKeyValue } from '../model.js';
import { RecordCopies } from '../records/recent-records.js';
import type { StoreCore } from './store-core.js';

/**
 * A placeholder in the result array of `loadMany`, for a pair that has yet to be read from the backend. Callers never
 * see it.
 */
const placeholder: StoredKeyValue = deletedKeyValue('' as Key, 0);

/**
 * The size of the buffers into which the key-value pairs of one range read are copied together. Such pairs usually fit
 * into one buffer, and become garbage together.
 */
const COPIES_BYTES = 32 * 1024;

/** The size of the buffers that the small pairs of `loadOnce` and `copyOnce` share. A waiting event keeps a whole one alive. */
const SHORT_LIVED_BYTES = 8 * 1024;

/** `loadEachOnce` reads at most this many records with one call. Each has less than 16 KiB, so together they have at most 2 MiB. */
const GROUP_RECORDS_MAX = 128;

/** A record that is not in the cache and must be loaded, with the position of its pair in the result array. */
interface WantedRecord {
  readonly seq: number;
  readonly key: Key | undefined;
  readonly position: number;
}

export type WantedPair = WantedRecord & { readonly key: Key };

export class PairLoader {
  readonly #core: StoreCore;
  readonly #shortLived = new RecordCopies(SHORT_LIVED_BYTES);

  constructor(core: StoreCore) {
    this.#core = core;
  }

  /**
   * Loads the pair of the put record `seq`, from a cache or from the backend. `key` is the key that the index has for
   * the record.
   */
  load(seq: number, key: Key): StoredKeyValue {
    const cached = this.#core.cache.get(seq);
    if (cached !== undefined) return cached;
    const kv = this.#loadRecent(seq, key, new RecordCopies()) ?? this.#loadStored(seq, key);
    this.#core.cache.put(seq, kv);
    return kv;
  }

  /**
   * Like `load`, but the pair is not added to the cache. A value that was just replaced is read once, for watchers, and
   * would only evict values that still exist.
   */
  loadOnce(seq: number, key: Key): StoredKeyValue {
    return (
      this.#core.cache.get(seq) ??
      this.#loadRecent(seq, key, this.#shortLived) ??
      this.#loadStored(seq, key)
    );
  }

  /**
   * Like `loadOnce`, for several records, each of whose pairs is stored at its position in `into`. Small records are read from the backend
   * together, because a call for each would cost more than its record.
   */
  loadEachOnce(wanted: readonly WantedPair[], into: (StoredKeyValue | undefined)[]): void {
    const core = this.#core;
    const stored: WantedRecord[] = [];
    for (const record of wanted) {
      const { seq, key, position } = record;
      const isAlone =
        wanted.length === 1 || core.recent.has(seq) || core.large.bytesOf(seq) !== undefined;
      into[position] = isAlone ? this.loadOnce(seq, key) : core.cache.get(seq);
      if (into[position] === undefined) stored.push(record);
    }
    for (let from = 0; from < stored.length; from += GROUP_RECORDS_MAX) {
      const group = stored.slice(from, from + GROUP_RECORDS_MAX);
      this.#loadAllStored(group, into);
      // A watcher may keep one of the pairs for long, and a view would keep the whole group's buffer alive.
      for (const { position } of group) {
        const kv = into[position] ?? placeholder;
        into[position] = { ...kv, encoded: this.copyOnce(kv.encoded, 0, kv.encoded.length) };
      }
    }
  }

  /** Copies the encoded pair of an event. Allocating a buffer for each, and collecting it, would cost more than reading its record. */
  copyOnce(bytes: Uint8Array, start: number, end: number): Uint8Array {
    const copies = this.#shortLived;
    const at = copies.add(bytes, start, end);
    return new Uint8Array(copies.bytes.buffer, copies.bytes.byteOffset + at, end - start);
  }

  /**
   * Like `load`, for many records, whose pairs are appended to `into` in order. `keys` is consulted only for records
   * that are not cached. If `firstEntry`, the index entry of the first key, is given, it identifies this group of
   * records, whose pairs are cached when the group is read a second time. Returns how many pairs were in that cache.
   */
  loadMany(
    seqs: readonly number[],
    keys: Pick<readonly Key[], 'at'>,
    into: StoredKeyValue[],
    firstEntry?: number,
  ): number {
    const first = into.length;
    let cached = seqs.length;
    const isRepeated = firstEntry !== undefined && this.#core.cache.isRepeated(firstEntry);
    const loaded: WantedRecord[] = [];
    const stored: WantedRecord[] = [];
    const copies = new RecordCopies(COPIES_BYTES);
    for (let i = 0; i < seqs.length; i++) {
      const seq = seqs[i] ?? 0;
      let kv = this.#core.cache.get(seq);
      if (kv === undefined) {
        cached--;
        const wanted = { seq, key: keys.at(i), position: first + i };
        kv = this.#loadRecent(seq, wanted.key, copies);
        if (kv === undefined) stored.push(wanted);
        if (isRepeated) loaded.push(wanted);
      }
      into.push(kv ?? placeholder);
    }
    if (stored.length > 0) this.#loadAllStored(stored, into);
    if (firstEntry !== undefined && !isRepeated)
      this.#core.cache.groupRead(firstEntry, into.slice(first));
    for (const { seq, position } of loaded) {
      const kv = into[position] ?? placeholder;
      // Cache a copy. Otherwise one cached pair would keep alive the buffer of all records that were read with it.
      this.#core.cache.put(seq, { ...kv, encoded: Buffer.from(new Uint8Array(kv.encoded).buffer) });
    }
    return cached;
  }

  #loadAllStored(wanted: readonly WantedRecord[], into: (StoredKeyValue | undefined)[]): void {
    const run = this.#core.backend.readRecords(wanted.map(({ seq }) => seq));
    const head = this.#core.headReader;
    const checksum = new JoinedChecksum();
    let at = 0;
    for (const { seq, key, position } of wanted) {
      const isThere = head.parse(run, at, run.length) && head.seq === seq;
      if (!isThere || !isPutOf(head, run, key)) throw this.#damageIn(run, wanted);
      checksum.add(head, run, at, true);
      into[position] = this.#keyValueAt(run, seq, key);
      at = head.headEnd + head.tailBytes;
    }
    if (!checksum.isOf(run)) throw this.#damageIn(run, wanted);
  }

  /**
   * Finds the first damaged record among several that were read together, and throws its error. If each is intact by
   * itself, returns a general error.
   */
  #damageIn(run: Uint8Array, wanted: readonly WantedRecord[]): MvccError {
    let at = 0;
    for (const { seq, key } of wanted) {
      this.#verifyRecord(run, at, seq, key);
      at = this.#core.headReader.headEnd + this.#core.headReader.tailBytes;
    }
    return corruptError(this.#core.backend.name, 'the checksums of records do not match');
  }

  #loadStored(seq: number, key: Key): StoredKeyValue {
    const bytes = this.#core.backend.readRecord(seq);
    if (bytes === undefined) throw this.#core.corruptRecord(seq, 'the record is missing');
    this.#verifyRecord(bytes, 0, seq, key);
    return this.#keyValueAt(bytes, seq, key);
  }

  /**
   * Loads a record from the cache of recently written records. Its checksums are not verified, because the bytes never
   * left this process.
   */
  #loadRecent(seq: number, key: Key | undefined, copies: RecordCopies): StoredKeyValue | undefined {
    return this.#core.recent.read(seq, (bytes, from, to) => {
      const start = copies.add(bytes, from, to);
      const isWhole = this.#core.headReader.parse(copies.bytes, start, copies.bytes.length);
      invariant(
        isWhole && this.#core.headReader.seq === seq,
        'a recent record is where it was put',
        {
          seq,
        },
      );
      return this.#keyValueAt(copies.bytes, seq, key);
    });
  }

  /**
   * Parses the record at `bytes[start]`, verifies its checksums, and checks that it is the put of `key` with sequence
   * number `seq`.
   */
  #verifyRecord(bytes: Uint8Array, start: number, seq: number, key: Key | undefined): void {
    const head = this.#core.headReader;
    if (start >= bytes.length) throw this.#core.corruptRecord(seq, 'the record is missing');
    if (!head.read(bytes, start, bytes.length) || !head.readTail(bytes, bytes.length)) {
      throw this.#core.corruptRecord(seq, head.problem ?? 'unreadable');
    }
    if (head.seq !== seq) throw this.#core.corruptRecord(seq, `record ${head.seq} is in its place`);
    // Valid checksums do not rule out a stale page. If the disk lost a write, the page can still hold an older record,
    // from before its sequence number was used again.
    if (!isPutOf(head, bytes, key)) {
      throw this.#core.corruptRecord(seq, 'another one of its number is in its place');
    }
  }

  /** Builds the pair of the record whose head has just been parsed. The pair shares its memory with `bytes`. */
  #keyValueAt(bytes: Uint8Array, seq: number, key: Key | undefined): StoredKeyValue {
    const head = this.#core.headReader;
    invariant(
      !head.isTombstone && key?.length === head.keyEnd - head.keyStart,
      'I3 the index points at a record of its key',
      { seq },
    );
    return {
      key,
      createRevision: head.created as Revision,
      modRevision: head.main as Revision,
      version: head.version,
      lease: head.lease,
      encoded: bytes.subarray(head.keyValueStart, head.headEnd + head.tailBytes),
    };
  }
}

/** Whether the record that `head` has read from `bytes` is a put of `key`. */
function isPutOf(head: HeadReader, bytes: Uint8Array, key: Key | undefined): boolean {
  const { keyStart } = head;
  if (head.isTombstone || key?.length !== head.keyEnd - keyStart) return false;
  for (let i = 0; i < key.length; i++) {
    if (bytes[keyStart + i] !== key.charCodeAt(i)) return false;
  }
  return true;
}
