/**
 * The key index: it maps each key to its revisions and to the sequence numbers of their records. It is ordered by key
 * bytes, and lives entirely in memory outside the JavaScript heap, so its size does not burden the garbage collector.
 * It knows nothing of values, transactions or disks.
 *
 * A key is identified by its *entry*, a positive number that stays valid until the key leaves the index or `packSlice` runs. A *signed*
 * sequence number is negative for a tombstone. A key is *live* if it exists at the newest revision. Invariants:
 * - K1 Along the revisions of a key, main revisions never fall, and the absolute sequence numbers rise.
 * - K2 The tree counts a key as live if and only if its newest signed sequence number is positive.
 * - K3 A key without a history was either created by its newest revision, or is deleted.
 */
import { Buffer } from 'node:buffer';
import { invariant } from '@kv/wire';
import type { Key, KeyRange } from '../model.js';
import { rangeEnd, rangeStart } from '../key-range.js';
import { BlockPool } from './block-pool.js';
import { CurrentRecords } from './current-records.js';
import { KeyEntries } from './key-entries.js';
import { KeyHistories } from './key-history.js';
import { KeyTree } from './key-tree.js';

/** One slice of packing visits at most this many keys, and moves about this many bytes. Either takes less than a millisecond. */
const PACK_VISITS_MAX = 4096;
const PACK_BYTES_MAX = 128 * 1024;

/** The numeric fields of a key-value pair that the index holds: version, create revision and mod revision. */
export type Counter = 'version' | 'create' | 'mod';

/** Receives a key and its index entry, just before the entry changes. */
export type Replacing = (key: Key, entry: number) => void;

/**
 * The records that some keys of a range have at one revision, as parallel arrays in ascending key order. They are valid
 * until the key index changes.
 */
export interface IndexMatches {
  readonly seqs: number[];
  /** For each record, its key's entry: the number that identifies the key in the key index. */
  readonly slots: number[];
}

export class KeyIndex {
  readonly #pool = new BlockPool();
  readonly #entries = new KeyEntries(this.#pool);
  readonly #histories = new KeyHistories(this.#pool);
  readonly #tree = new KeyTree(this.#pool, this.#entries);
  readonly #current = new CurrentRecords();
  #revisionsHeld = 0;
  /** The main revision and the sequence number of the newest tombstone that the index has ever had. */
  #deletedMain = 0;
  #deletedSeq = 0;
  /** The key at which packing continues, or undefined between its passes. */
  #packFrom: Key | undefined;

  /** A number that changes whenever entries may have moved. */
  get layout(): number {
    return this.#pool.relocatedBytes;
  }

  /** The number of keys in the index, including deleted keys whose tombstone has not been compacted yet. */
  get keys(): number {
    return this.#tree.size;
  }

  /** The number of keys that exist at the newest revision. */
  get liveKeys(): number {
    return this.#tree.live;
  }

  /** The number of revisions in the index, summed over all keys. */
  get revisions(): number {
    return this.#revisionsHeld;
  }

  /** The memory that the index has allocated, in bytes. */
  get byteLength(): number {
    return this.#pool.byteLength;
  }

  /** Frees the index without waiting for a garbage collection, because its successor may need the memory. Later lookups throw `reason`. */
  free(reason: Error): void {
    this.#pool.free(reason);
  }

  /** Returns the entry of a key (the number that identifies it in the index), or 0 if the key is not in the index. */
  find(key: Key): number {
    return this.#tree.locate(key);
  }

  /** Like `find`, for the key `bytes[start, end)`. */
  findBytes(bytes: Uint8Array, start: number, end: number): number {
    this.#tree.probe.setBytes(bytes, start, end);
    return this.#tree.locateProbe();
  }

  /** Returns the sequence number of the key's newest record, or 0 if the key does not exist at the newest revision. */
  liveSeq(key: Key): number {
    const entry = this.#tree.locate(key);
    if (entry === 0) return 0;
    const seq = this.#entries.signedSeq(entry);
    return seq > 0 ? seq : 0;
  }

  /**
   * Returns the sequence number of the key's record that is visible at revision `at`, or 0 if the key does not exist
   * then.
   */
  seqAt(entry: number, at: number): number {
    const seq = this.signedSeqAt(entry, at);
    return seq > 0 ? seq : 0;
  }

  /**
   * Like `seqAt`, but a tombstone is returned as its negated sequence number. Returns 0 only if the key has no record
   * at or below `at`.
   */
  signedSeqAt(entry: number, at: number): number {
    if (this.#entries.main(entry) <= at) return this.#entries.signedSeq(entry);
    const histories = this.#histories;
    return histories.find(this.#entries.history(entry), at) ? histories.foundSignedSeq : 0;
  }

  /** Like `seqAt`, but for the state just before the record with sequence number `below` was written. */
  seqBelow(entry: number, below: number): number {
    const seq = this.#signedSeqBelow(entry, below);
    return seq > 0 ? seq : 0;
  }

  #signedSeqBelow(entry: number, below: number): number {
    const seq = this.#entries.signedSeq(entry);
    if (Math.abs(seq) < below) return seq;
    const histories = this.#histories;
    return histories.findBelow(this.#entries.history(entry), below) ? histories.foundSignedSeq : 0;
  }

  /** Whether the key has a tombstone in the revision `at`, even if the same transaction put it again. `at - 1` must not be compacted. */
  isDeletedIn(entry: number, at: number): boolean {
    const earlier = Math.abs(this.signedSeqAt(entry, at - 1));
    let seq = this.signedSeqAt(entry, at);
    while (seq > earlier) seq = this.#signedSeqBelow(entry, seq);
    return -seq > earlier;
  }

  /**
   * Visits the index entries of the keys in `[start, end)` in key order, deleted keys included, until `visit` returns
   * false.
   */
  walk(start: Key, end: Key | undefined, visit: (entry: number) => boolean): void {
    this.#tree.walk(start, end, visit);
  }

  /**
   * Like `walk`, for a reader of the records up to the revision `at` and below the sequence number `below`. If that reader sees every deletion, the walk
   * jumps over runs of deleted keys. A queue leaves those by the thousand, and each read of its first key would visit them until a compaction.
   */
  walkVisible(
    start: Key,
    end: Key | undefined,
    at: number,
    below: number,
    visit: (entry: number) => boolean,
  ): void {
    this.#tree.walk(start, end, visit, this.#deletedMain <= at && this.#deletedSeq < below);
  }

  /** Whether `seq` is the sequence number of the key's newest record. */
  isNewest(entry: number, seq: number): boolean {
    return Math.abs(this.#entries.signedSeq(entry)) === seq;
  }

  /** Whether the record `seq` is known to be a put and the newest record of its key. It needs no lookup, but may return false for one that is. */
  isKnownCurrent(seq: number): boolean {
    return this.#current.has(seq);
  }

  /** Returns the length of the encoded KeyValue of the key's put `seq`, or 0 if it is unknown. `key-history.ts` says when it is. */
  bytesOf(entry: number, seq: number): number {
    return this.isNewest(entry, seq)
      ? this.#entries.newestBytes(entry)
      : this.#findOlder(entry, seq).foundBytes;
  }

  /** Returns a counter of the key's put `seq`, or 0 if it is unknown. The mod revision is always known. */
  counterOf(entry: number, seq: number, counter: Counter): number {
    if (this.isNewest(entry, seq)) {
      if (counter === 'mod') return this.main(entry);
      return counter === 'create' ? this.created(entry) : this.version(entry);
    }
    const older = this.#findOlder(entry, seq);
    if (counter === 'mod') return older.foundMain;
    return counter === 'create' ? older.foundCreated : older.foundVersion;
  }

  #findOlder(entry: number, seq: number): KeyHistories {
    const histories = this.#histories;
    const isFound = histories.findBelow(this.#entries.history(entry), seq + 1);
    if (!isFound || histories.foundSignedSeq !== seq) {
      invariant(false, 'I6 the index has the record that is being read', { seq });
    }
    return histories;
  }

  setNewestBytes(entry: number, bytes: number, hasLease: boolean = false): void {
    this.#entries.setNewestBytes(entry, bytes, hasLease);
  }

  /** Whether the key's newest record has a lease. */
  hasLease(entry: number): boolean {
    return this.#entries.hasLease(entry);
  }

  /** Whether the key's put `seq` is known to have no lease. That is stored with the size of the newest record, and unknown without it. */
  lacksLease(entry: number, seq: number): boolean {
    const entries = this.#entries;
    return (
      entries.signedSeq(entry) === seq && entries.newestBytes(entry) > 0 && !entries.hasLease(entry)
    );
  }

  /** Visits all revisions of a key, newest first. */
  forEachRevision(entry: number, visit: (main: number, signedSeq: number) => void): void {
    visit(this.#entries.main(entry), this.#entries.signedSeq(entry));
    this.#histories.forEach(this.#entries.history(entry), visit);
  }

  /**
   * Visits a key's records whose sequence numbers are below `seq`, newest first, until `visit` returns false. `bytes` is as in `bytesOf`.
   */
  forEachRecordBelow(
    entry: number,
    seq: number,
    visit: (main: number, signedSeq: number, bytes: number) => boolean,
  ): void {
    const entries = this.#entries;
    const newest = entries.signedSeq(entry);
    if (Math.abs(newest) >= seq || visit(entries.main(entry), newest, entries.newestBytes(entry))) {
      this.#histories.forEachBelow(entries.history(entry), seq, visit);
    }
  }

  /** Visits the signed sequence numbers of a key's records in the revisions `[from, to]`, newest first, until `visit` returns false. */
  forEachRecordIn(
    entry: number,
    from: number,
    to: number,
    visit: (signedSeq: number) => boolean,
  ): void {
    const earlier = Math.abs(this.signedSeqAt(entry, from - 1));
    let seq = this.signedSeqAt(entry, to);
    while (Math.abs(seq) > earlier && visit(seq)) seq = this.#signedSeqBelow(entry, Math.abs(seq));
  }

  /** Returns the key of an index entry. Each call allocates a new string. */
  key(entry: number): Key {
    return this.#entries.key(entry);
  }

  keyLength(entry: number): number {
    return this.#entries.keyLength(entry);
  }

  /** Copies the entry's key to `into[at]`, and returns the offset after it. */
  copyKey(entry: number, into: Uint8Array, at: number): number {
    return this.#entries.copyKey(entry, into, at);
  }

  /** Whether the entry's key is `bytes[start, end)`. Unlike `key`, it creates no string. */
  keyEquals(entry: number, bytes: Uint8Array, start: number, end: number): boolean {
    return this.#entries.hasKey(entry, bytes, start, end);
  }

  /** Returns the main revision of the key's newest record. */
  main(entry: number): number {
    return this.#entries.main(entry);
  }

  /** Returns the create revision of a key that currently exists. */
  created(entry: number): number {
    const history = this.#entries.history(entry);
    return history === 0 ? this.#entries.main(entry) : this.#histories.created(history);
  }

  /** Returns the version of a key that currently exists. */
  version(entry: number): number {
    const history = this.#entries.history(entry);
    return history === 0 ? 1 : this.#histories.version(history);
  }

  /**
   * Adds the next record while the index is rebuilt at start-up. The record's key is in `bytes`, from `start` to `end`.
   * Returns false if the record is a tombstone that follows another tombstone of its key, which means that the store is
   * corrupt. For a record that is not the newest of its key, `created`, `version` and `keyValueBytes` may be 0, which means unknown.
   */
  load(
    bytes: Uint8Array,
    start: number,
    end: number,
    main: number,
    signedSeq: number,
    created: number,
    version: number,
    keyValueBytes: number = 0,
    hasLease: boolean = false,
  ): boolean {
    const entries = this.#entries;
    const histories = this.#histories;
    const tree = this.#tree;
    const isLive = signedSeq > 0;
    if (!isLive) this.#noteDeletion(main, -signedSeq);
    tree.probe.setBytes(bytes, start, end);
    const located = tree.locateNext();
    this.#revisionsHeld++;
    if (located === 0) {
      const entry = this.#addEntry(main, signedSeq, version);
      if (isLive && (created !== main || version !== 1)) {
        entries.setHistory(entry, histories.make(created, version, 0));
      }
      entries.setNewestBytes(entry, keyValueBytes, hasLease);
      tree.insertLocated(entry);
      return true;
    }
    const wasLive = entries.isLive(located);
    if (!wasLive && !isLive) return false;
    this.#append(located, main, signedSeq, created, version);
    entries.setNewestBytes(located, keyValueBytes, hasLease);
    if (wasLive !== isLive) tree.addLive(isLive ? 1 : -1);
    return true;
  }

  /**
   * Adds a key with its newest revision. If the key has several revisions, `history` lists all of them in ascending
   * order, as alternating main revisions and sequence numbers (negated for a tombstone).
   */
  loadKey(
    key: Key,
    main: number,
    signedSeq: number,
    created: number,
    version: number,
    history: readonly number[] = [],
  ): void {
    const bytes = Buffer.from(key, 'latin1');
    for (let i = 0; i + 2 < history.length; i += 2) {
      this.load(bytes, 0, bytes.length, history[i] ?? 0, history[i + 1] ?? 0, 0, 0);
    }
    this.load(bytes, 0, bytes.length, main, signedSeq, created, version);
  }

  /**
   * Marks the end of rebuilding the index at start-up. It only checks an invariant, and remains because the released
   * type declarations include it.
   */
  loaded(): void {
    invariant(this.#tree.live <= this.#tree.size, 'live keys are among those held');
  }

  /**
   * Records a put, and returns the key's index entry, from which the caller can read the new create revision and
   * version. If the key exists, `replacing` is called before its entry changes. It must not look up any key.
   */
  put(key: Key, main: number, seq: number, replacing?: Replacing): number {
    this.#tree.probe.set(key);
    const located = this.#tree.locateNext();
    this.#revisionsHeld++;
    if (located === 0) {
      const entry = this.#addEntry(main, seq, 1);
      this.#tree.insertLocated(entry);
      return entry;
    }
    if (this.#entries.isLive(located)) {
      replacing?.(key, located);
      this.#append(located, main, seq, this.created(located), this.version(located) + 1);
    } else {
      this.#append(located, main, seq, main, 1);
      this.#tree.addLive(1);
    }
    return located;
  }

  /** Records a tombstone for a key that currently exists. `replacing` is called as by `put`. */
  remove(key: Key, main: number, seq: number, replacing?: Replacing): void {
    const located = this.#tree.locate(key);
    invariant(located > 0 && this.#entries.isLive(located), 'only a live key is deleted', { key });
    replacing?.(key, located);
    this.#append(located, main, -seq, 0, 0);
    this.#tree.addLive(-1);
    this.#revisionsHeld++;
    this.#noteDeletion(main, seq);
  }

  #noteDeletion(main: number, seq: number): void {
    this.#deletedMain = Math.max(this.#deletedMain, main);
    this.#deletedSeq = Math.max(this.#deletedSeq, seq);
  }

  /**
   * Drops the key's revisions that a compaction at `revision` makes obsolete, and returns the sequence number of its
   * oldest record that survives, or Infinity if none does. Later calls for the key change nothing, and only return that
   * result. `entry` must be the result of the latest `find` or `findBytes`, because the tree removes a key at the
   * position of that lookup.
   */
  compact(entry: number, revision: number): number {
    const entries = this.#entries;
    const histories = this.#histories;
    if (entry === 0) return Infinity;
    const newestSeq = Math.abs(entries.signedSeq(entry));
    const history = entries.history(entry);
    if (entries.main(entry) > revision) {
      const dropped = histories.compact(history, revision);
      this.#revisionsHeld -= dropped;
      if (dropped > 0 && histories.size(history) === 0) this.#forgetOlder(entry, history);
      else if (dropped > 0) entries.setHistory(entry, histories.trim(history));
      return histories.oldestSeq(entries.history(entry)) || newestSeq;
    }
    if (!entries.isLive(entry) && entries.main(entry) < revision) {
      this.#tree.removeLocated();
      this.#revisionsHeld -= 1 + histories.release(history);
      entries.release(entry);
      return Infinity;
    }
    if (history !== 0) this.#forgetOlder(entry, history);
    return newestSeq;
  }

  /** Moves some blocks out of sparse buffers, so that those are freed. Returns `done`, without moving any, if there is too little to gain. */
  packSlice(): 'more' | 'done' {
    const pool = this.#pool;
    const entries = this.#entries;
    if (this.#packFrom === undefined && !pool.drainSparseSlabs()) return 'done';
    const start = this.#packFrom ?? ('' as Key);
    const bytesMax = pool.relocatedBytes + PACK_BYTES_MAX;
    let visits = 0;
    this.#packFrom = undefined;
    this.#tree.relocate(start, (entry) => {
      const history = entries.history(entry);
      if (history !== 0) entries.setHistory(entry, this.#histories.relocate(history));
      if (++visits < PACK_VISITS_MAX && pool.relocatedBytes < bytesMax) return true;
      this.#packFrom = entries.key(entry);
      return false;
    });
    return 'more';
  }

  /** Counts the keys in the range that exist at the newest revision, in O(log n). */
  countNewest(range: KeyRange): number {
    if (range.type === 'single') return this.liveSeq(range.key) > 0 ? 1 : 0;
    if (range.type === 'all') return this.#tree.live;
    const end = rangeEnd(range);
    const below = this.#tree.rank(rangeStart(range));
    const upTo = end === undefined ? this.#tree.live : this.#tree.rank(end);
    return Math.max(0, upTo - below);
  }

  /** Counts the keys in the range that exist at revision `at`, in O(keys in range). */
  countAt(range: KeyRange, at: number): number {
    let count = 0;
    this.walkVisible(rangeStart(range), rangeEnd(range), at, Infinity, (entry) => {
      if (this.seqAt(entry, at) > 0) count++;
      return true;
    });
    return count;
  }

  /**
   * Collects the records of the keys in `[start, end)` that exist at revision `at`. It stops after `matchesMax` matches
   * or `visitsMax` visited keys. Returns the key at which to continue, or undefined at the end of the range.
   */
  collect(
    start: Key,
    end: Key | undefined,
    at: number,
    matchesMax: number,
    visitsMax: number,
    into: IndexMatches,
  ): Key | undefined {
    let visits = 0;
    let resume: Key | undefined;
    this.walkVisible(start, end, at, Infinity, (entry) => {
      if (visits === visitsMax || into.seqs.length === matchesMax) {
        resume = this.#entries.key(entry);
        return false;
      }
      visits++;
      const seq = this.seqAt(entry, at);
      if (seq > 0) {
        into.seqs.push(seq);
        into.slots.push(entry);
      }
      return true;
    });
    return resume;
  }

  /**
   * Calls `visit` for each key of `[start, end)` that has a record at or below `at`, with that record's sequence number
   * (negative for a tombstone) and main revision, until it returns false.
   */
  forEachAt(
    start: Key,
    end: Key | undefined,
    at: number,
    visit: (signedSeq: number, main: number) => boolean,
  ): void {
    const entries = this.#entries;
    const histories = this.#histories;
    this.#tree.walk(start, end, (entry) => {
      const main = entries.main(entry);
      if (main <= at) return visit(entries.signedSeq(entry), main);
      if (!histories.find(entries.history(entry), at)) return true;
      return visit(histories.foundSignedSeq, histories.foundMain);
    });
  }

  /** Checks the tree's invariants, the index's invariant K1 (see the file header) and the revision count, in O(n). */
  verify(): void {
    const entries = this.#entries;
    const histories = this.#histories;
    this.#tree.verify();
    let held = 0;
    this.#tree.walk('' as Key, undefined, (entry) => {
      let main = entries.main(entry);
      let seq = Math.abs(entries.signedSeq(entry));
      held++;
      histories.forEach(entries.history(entry), (olderMain, signedSeq) => {
        const rises = olderMain <= main && Math.abs(signedSeq) < seq;
        if (!rises) invariant(false, 'K1 revisions rise', { key: entries.key(entry) });
        main = olderMain;
        seq = Math.abs(signedSeq);
        held++;
      });
      return true;
    });
    invariant(held === this.#revisionsHeld, 'the index knows how many revisions it holds', {
      held,
    });
  }

  /** Allocates the entry of the key that was last looked up. */
  #addEntry(main: number, signedSeq: number, version: number): number {
    this.#noteNewest(signedSeq, version);
    return this.#entries.add(this.#tree.probe, main, signedSeq);
  }

  /** An index file gives a key's older puts no version. They are left out, because each might allocate a page only to free it again. */
  #noteNewest(signedSeq: number, version: number): void {
    if (signedSeq > 0 && version > 0) this.#current.add(signedSeq);
  }

  /** Moves the key's newest revision to the list of its older revisions, and makes the given revision the newest. */
  #append(entry: number, main: number, signedSeq: number, created: number, version: number): void {
    const entries = this.#entries;
    const histories = this.#histories;
    const previousSeq = entries.signedSeq(entry);
    if (Math.abs(signedSeq) <= Math.abs(previousSeq)) {
      invariant(false, 'I1 sequence numbers rise', { signedSeq, previousSeq });
    }
    const previousMain = entries.main(entry);
    const known = entries.history(entry);
    const before = known === 0 ? histories.make(previousMain, 1, 1) : known;
    const history = histories.append(before, previousMain, previousSeq, entries.newestBytes(entry));
    histories.setNewest(history, created, version);
    entries.setHistory(entry, history);
    entries.setNewest(entry, main, signedSeq);
    // Adding comes first, so that a page is not freed and allocated again for each put of a single key.
    this.#noteNewest(signedSeq, version);
    if (previousSeq > 0) this.#current.delete(previousSeq);
  }

  /**
   * Drops all revisions of a key except the newest. The emptied block of older revisions is kept if it is needed to
   * hold the create revision and version, that is, if the key exists and its newest revision did not create it.
   */
  #forgetOlder(entry: number, history: number): void {
    const entries = this.#entries;
    const histories = this.#histories;
    const created = histories.created(history);
    const version = histories.version(history);
    this.#revisionsHeld -= histories.release(history);
    const isPlain = !entries.isLive(entry) || (created === entries.main(entry) && version === 1);
    entries.setHistory(entry, isPlain ? 0 : histories.make(created, version, 0));
  }
}
