/**
 * Reads the contents of a store in order to write them in another format: each record as etcd stores it, and the rows
 * of the buckets. The other format has no checksums, so damage could not be detected later. Everything is therefore
 * verified here, and a reader cannot skip that.
 */
import type { StoreSource } from '../backend/image-form.js';
import { Bucket } from './bucket.js';
import { HeadReader } from '../codec/record.js';
import { corruptError } from '../errors.js';
import type { BucketName } from '../api/api.js';
import { findFingerprint } from './fingerprint.js';
import { JoinedRun } from '../records/joined-run.js';
import { Digest, type StoreState } from './store-state.js';
import { isTableName, type TableName } from '../api/tables.js';
import {
  runToCompletion,
  compareRecords,
  readState,
  verifiedRows,
  verifyBuckets,
  verifyTimes,
} from './verification.js';

const RECORDS_PER_SCAN = 2000;
const BYTES_PER_SCAN = 1024 * 1024;

/**
 * The store's position in the Raft log, and its current and compact revisions. etcd keeps these values in its bucket
 * `meta`.
 */
export interface StorePosition {
  readonly consistentIndex: number;
  readonly term: number;
  /** The store's current main revision. */
  readonly revision: number;
  /** The revision of the most recently scheduled compaction, or -1 if there was none. */
  readonly scheduledCompactRevision: number;
  /** The revision of the most recent compaction whose records have all been removed, or -1 if there was none. */
  readonly finishedCompactRevision: number;
}

/**
 * Iterates over the records in order of main revision and sub-revision, reusing this object for each. Throws MvccError
 * `corrupt` if a record is damaged or missing.
 */
export class StoredRecords {
  main = 0;
  sub = 0;
  isTombstone = false;
  /**
   * The buffer that holds the current record's encoded `mvccpb.KeyValue`, from `start` to `end` (exclusive). It is
   * never written again.
   */
  bytes: Uint8Array = new Uint8Array(0);
  start = 0;
  end = 0;
  readonly #source: StoreSource;
  readonly #expected: Digest;
  readonly #revision: number;
  readonly #found = new Digest();
  readonly #head = new HeadReader();
  readonly #isBlank: boolean;
  #run: JoinedRun;

  /** `revision` is the newest revision of the store; no record may be above it. `isBlank` is for `StoreContents.blankRecords`. */
  constructor(
    source: StoreSource,
    expected: Digest,
    revision: number = Infinity,
    isBlank: boolean = false,
  ) {
    this.#isBlank = isBlank;
    this.#source = source;
    this.#expected = expected;
    this.#revision = revision;
    this.#run = new JoinedRun(this.#head, this.bytes, true, 0, source.name);
  }

  /** Advances to the next record. Returns false at the end. */
  next(): boolean {
    if (!this.#run.next() && !this.#nextRun()) return false;
    const head = this.#head;
    // A buffer of records is verified only once it has been read to its end. So check the order here: a damaged
    // revision must not reach a reader that relies on ascending revisions.
    const follows = head.main > this.main || (head.main === this.main && head.sub > this.sub);
    if (!follows || head.main > this.#revision) throw this.#misplaced();
    this.#found.add(head.checksum);
    this.main = head.main;
    this.sub = head.sub;
    this.isTombstone = head.isTombstone;
    this.start = this.#isBlank ? 0 : head.keyValueStart;
    this.end = this.start + head.headEnd - head.keyValueStart + head.tailBytes;
    if (this.#isBlank && this.end > this.bytes.length) this.#growBlank();
    return true;
  }

  #nextRun(): boolean {
    const source = this.#source;
    const head = this.#head;
    const after = this.#run.seq;
    const heads = this.#isBlank
      ? source.scanHeads?.(after + 1, RECORDS_PER_SCAN, BYTES_PER_SCAN)
      : undefined;
    const bytes = heads ?? source.scanRecords(after + 1, RECORDS_PER_SCAN, BYTES_PER_SCAN);
    if (!this.#isBlank) this.bytes = bytes;
    this.#run = new JoinedRun(head, bytes, heads === undefined, after, source.name);
    if (this.#run.next()) return true;
    compareRecords(this.#found, this.#expected, source.name);
    return false;
  }

  /** The length that a head states is not verified yet, and a damaged one could be gigabytes. */
  #growBlank(): void {
    const problem = this.#run.problem();
    if (problem !== undefined) throw problem;
    this.bytes = new Uint8Array(2 * this.end);
  }

  #misplaced(): Error {
    const { seq, main } = this.#head;
    const what = `record ${seq}: revision ${main} cannot follow what precedes it`;
    return this.#run.problem() ?? corruptError(this.#source.name, what);
  }
}

export class StoreContents {
  readonly position: StorePosition;
  readonly #source: StoreSource;
  readonly #state: StoreState;
  /** The digest (row count and sum of checksums) of each bucket that has rows, once `verifyRows` has run. */
  #buckets: ReadonlyMap<string, Digest> | undefined;

  /**
   * Verifies all rows at once. Records are verified while they are read. The constructor and any later read can throw
   * MvccError `corrupt` or `newer-schema`. The source must not change until the reader has finished.
   */
  constructor(source: StoreSource) {
    this.#source = source;
    this.#state = readState(source);
    this.position = this.#state;
    this.verifyRows();
  }

  /**
   * Verifies the rows of all buckets and the revision times; the constructor calls it. Verifying only the rows that a reader asks for would
   * miss a row that was lost, or that a flipped bit has moved to another bucket.
   */
  verifyRows(): void {
    this.#buckets = verifyBuckets(this.#source, this.#state);
    runToCompletion(verifyTimes(this.#source, this.#state));
  }

  /** The fingerprint (a hash) of the state that the store started from; undefined if it has none. */
  get fingerprint(): string | undefined {
    const owner = { backend: this.#source, guard: () => undefined };
    return findFingerprint({ bucket: (name) => new Bucket(owner, name) });
  }

  /** The names of the replicated tables that have rows, in byte order. */
  tableNames(): readonly TableName[] {
    return [...(this.#buckets?.keys() ?? [])].filter(isTableName);
  }

  records(): StoredRecords {
    return new StoredRecords(this.#source, this.#state.records, this.#state.revision);
  }

  /** Like `records`, but the bytes of each KeyValue are as many zeros, so no value has to be read. */
  blankRecords(): StoredRecords {
    return new StoredRecords(this.#source, this.#state.records, this.#state.revision, true);
  }

  /** Iterates over the verified rows of a bucket, in byte order of their keys. */
  *rows(
    name: BucketName | TableName,
  ): IterableIterator<readonly [key: Uint8Array, value: Uint8Array]> {
    const found = new Digest();
    for (const { key, value, checksum } of verifiedRows(this.#source, name)) {
      found.add(checksum);
      yield [key, value];
    }
    // Compare the rows' count and sum of checksums with those that `verifyRows` found: this is a second read, and a
    // failing disk may return something else than it did the first time.
    if (this.#buckets === undefined || found.equals(this.#buckets.get(name) ?? new Digest()))
      return;
    throw corruptError(
      this.#source.name,
      `the rows of bucket ${name} changed while they were read`,
    );
  }
}
