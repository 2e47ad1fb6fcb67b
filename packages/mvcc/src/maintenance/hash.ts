/**
 * The hashes that members compare: `HashKV` at a revision, which equals etcd's bit for bit, and `Hash` over all
 * buckets. Both are computed in steps, because hashing a whole store would block the event loop for too long.
 *
 * Source: etcd v3.7.1 server/storage/mvcc/hash.go, server/storage/backend/backend.go (Hash), and the semantics of
 * `Keep` in key_index.go.
 */
import { Buffer } from 'node:buffer';
import type { BucketName } from '../api/api.js';
import { Bucket } from '../state/bucket.js';
import { crc32c } from '@kv/wire/crc32c';
import { writeUint53 } from '../codec/fixed-integers.js';
import { bumpRecordKey } from '../formats/bump-record.js';
import { doubtfulTimesKey } from '../formats/doubtful-times.js';
import { joinChecksums } from '../records/join-checksums.js';
import type { Key, Revision } from '../model.js';
import type { KeyValueHash, SlicedTask } from '../api/options.js';
import { LARGE_RECORD_BYTES } from '../records/large-records.js';
import { JoinedRun } from '../records/joined-run.js';
import type { HeadReader } from '../codec/record.js';
import type { StoreCore } from '../core/store-core.js';

/** The most records and bytes that one step hashes, which takes about two milliseconds. */
const STEP_RECORDS_MAX = 2000;
const STEP_BYTES_MAX = 1024 * 1024;
/** This many records have at most 2 MiB, unless one of them is large. */
const SMALL_RECORDS_MAX = 128;
/** The most sequence numbers that one step sorts. */
const SORTED_SEQS_MAX = 16_384;

const UNDERSCORE = 0x5f;
const TOMBSTONE_MARK = 0x74;

/**
 * etcd's buckets, in the order in which its `Hash` reads them. Every etcd store has all of them, even if they are
 * empty.
 */
const BUCKETS_IN_ORDER: readonly (BucketName | 'key')[] = [
  'alarm',
  'auth',
  'authRoles',
  'authUsers',
  'cluster',
  'key',
  'lease',
  'members',
  'members_removed',
  'meta',
];
/** The rows of the bucket `meta` that `Hash` skips, because they legitimately differ between members, or stand for a record. */
const IGNORED_META: ReadonlySet<string> = new Set([
  'consistent_index',
  'term',
  'storageVersion',
  Buffer.from(bumpRecordKey).toString('latin1'),
  Buffer.from(doubtfulTimesKey).toString('latin1'),
]);

/**
 * Wraps a generator that yields after each step as a `SlicedTask`. `release` is called when the task finishes, fails or
 * is closed.
 */
class GeneratorTask<T> implements SlicedTask<T> {
  readonly #steps: Generator<undefined, T>;
  readonly #release: () => void;

  constructor(steps: Generator<undefined, T>, release: () => void) {
    this.#steps = steps;
    this.#release = release;
  }

  step(): T | undefined {
    try {
      const { done, value } = this.#steps.next();
      if (done !== true) return undefined;
      this.#release();
      return value;
    } catch (error) {
      this.#release();
      throw error;
    }
  }

  close(): void {
    this.#release();
  }
}

/** Returns the revision of the empty record that a restore by etcd has left, if there is one up to `revision`. */
export function bumpOf(core: StoreCore, revision: number): number | undefined {
  const row = new Bucket(core, 'meta').get(bumpRecordKey);
  if (row === undefined) return undefined;
  const bumpedAt = Number(Buffer.from(row).toString());
  return bumpedAt <= revision ? bumpedAt : undefined;
}

/** Computes a CRC-32C over records, laid out as etcd stores them: the revision key, then the KeyValue. */
export class RecordHasher {
  #crc = 0;
  readonly #key = new Uint8Array(18);
  #bumpedAt: number | undefined;

  /** With `bumpedAt`, an empty record of that revision is hashed at its place among the others. */
  constructor(bumpedAt: number | undefined) {
    this.#bumpedAt = bumpedAt;
    this.#key[8] = UNDERSCORE;
    this.#key[17] = TOMBSTONE_MARK;
  }

  name(name: string): void {
    this.bytes(Buffer.from(name, 'latin1'));
  }

  bytes(bytes: Uint8Array): void {
    this.#crc = crc32c(bytes, 0, bytes.length, this.#crc);
  }

  /** Adds the record whose head was parsed from `bytes` to the hash. */
  record(head: HeadReader, bytes: Uint8Array): void {
    if (this.#bumpedAt !== undefined && head.main > this.#bumpedAt) this.flushBump();
    writeUint53(this.#key, 0, head.main);
    writeUint53(this.#key, 9, head.sub);
    this.#crc = crc32c(this.#key, 0, head.isTombstone ? 18 : 17, this.#crc);
    this.#crc = crc32c(bytes, head.keyValueStart, head.headEnd, this.#crc);
    // Combine the stored checksum of the record's value and lease into the hash, instead of reading the value again.
    this.#crc = joinChecksums(this.#crc, head.tailChecksum, head.tailBytes);
  }

  /** Adds the empty record unless it was added already. Call this after the last record. */
  flushBump(): void {
    if (this.#bumpedAt !== undefined) this.bytes(revisionKey(this.#bumpedAt));
    this.#bumpedAt = undefined;
  }

  get value(): number {
    return this.#crc;
  }
}

/**
 * Starts a `HashKV` at `revision`, against the current compact revision. It pins that compact revision, so a later
 * compaction removes nothing until the hash is done.
 */
export function hashKvTask(core: StoreCore, revision: number): SlicedTask<KeyValueHash> {
  const compactRevision = core.state.scheduledCompactRevision;
  return new GeneratorTask(hashKvSteps(core, revision, compactRevision), core.pin(compactRevision));
}

/** Describes the hash that another store has computed. That store may have compacted more of its history than this one. */
export interface ForeignHash {
  readonly revision: number;
  /** The other store's compact revision, or -1. */
  readonly compactRevision: number;
  /**
   * Whether a compaction at `revision` computed the hash. That matters only if no key exists at `revision`: a compaction keeps the
   * tombstones of that revision, so its keep set is not empty.
   */
  readonly isOfCompaction: boolean;
  /**
   * The revision of the empty record that etcd's last restore with a bump has left in the other store. It is at most `compactRevision`.
   * etcd indexes that record under the empty key, which no client can delete, so it is in the keep set of every later hash.
   */
  readonly bumpedAt?: number | undefined;
}

/** Like `hashKvTask`, but leaves out the records that the other store has removed. This store must still have `compactRevision`. */
export function foreignHashTask(core: StoreCore, hash: ForeignHash): SlicedTask<KeyValueHash> {
  const steps = hashKvSteps(core, hash.revision, hash.compactRevision, hash);
  return new GeneratorTask(steps, core.pin(hash.compactRevision));
}

/** Visits the entries of the index in key order, until `visit` returns false. */
function* walkInSteps(
  core: StoreCore,
  visit: (entry: number) => boolean,
): Generator<undefined, void> {
  const { index } = core;
  for (let start = '' as Key | undefined; start !== undefined;) {
    const from = start;
    let visits = 0;
    start = undefined;
    index.walk(from, undefined, (entry) => {
      if (visits++ < STEP_RECORDS_MAX) return visit(entry);
      start = index.key(entry);
      return false;
    });
    yield undefined;
    core.guard();
  }
}

/**
 * Hashes those records up to `compactRevision` that a read at `keepAt` would return, and returns the sequence number after which the
 * later records begin. A follower has hours of history before the compact revision of its source, and hashes after each compaction
 * there. So the index finds these records, and the others are not read.
 */
function* feedKept(
  core: StoreCore,
  hasher: RecordHasher,
  compactRevision: number,
  keepAt: number,
): Generator<undefined, number> {
  const { index } = core;
  // The sequence numbers are sorted in groups, because one sort of all would block the event loop.
  const groups = new Map<number, number[]>();
  let last = 0;
  yield* walkInSteps(core, (entry) => {
    const seq = index.signedSeqAt(entry, compactRevision);
    last = Math.max(last, Math.abs(seq));
    if (seq <= 0 || index.seqAt(entry, keepAt) !== seq) return true;
    const group = Math.floor(seq / SORTED_SEQS_MAX);
    if (groups.get(group)?.push(seq) === undefined) groups.set(group, [seq]);
    return true;
  });
  for (const [, seqs] of [...groups].sort(([a], [b]) => a - b)) {
    seqs.sort((a, b) => a - b);
    for (let at = 0; at < seqs.length;) {
      const step: number[] = [];
      for (let size = 0; at < seqs.length && size < STEP_BYTES_MAX; at++) {
        const seq = seqs[at] as number;
        step.push(seq);
        size += core.large.bytesOf(seq) ?? LARGE_RECORD_BYTES / 4;
      }
      const bytes = core.backend.readRecords(step);
      const run = core.records(bytes, 0);
      for (const seq of step) {
        if (!run.next() || run.seq !== seq) throw core.corruptRecord(seq, 'it is missing');
        hasher.record(run.head, bytes);
      }
      yield undefined;
      core.guard();
    }
  }
  return last;
}

/**
 * Visits the records after the sequence number `after`, up to `revision`. Each scan is verified as a whole, so `visit` may see a damaged
 * record before this throws.
 */
function* visitRecords(
  core: StoreCore,
  after: number,
  revision: number,
  visit: (head: HeadReader, bytes: Uint8Array) => void,
): Generator<undefined, void> {
  const head = core.headReader;
  let stepRecords = 0;
  let stepBytes = 0;
  for (let last = after, isPast = false; !isPast;) {
    if (stepRecords >= STEP_RECORDS_MAX || stepBytes >= STEP_BYTES_MAX) {
      stepRecords = stepBytes = 0;
      yield undefined;
    }
    core.guard();
    // A limit in bytes makes the backend measure the records first, which takes nearly as long as reading them.
    const bytes = core.large.isEmpty
      ? core.backend.scanRecords(last + 1, SMALL_RECORDS_MAX, Infinity)
      : core.backend.scanRecords(last + 1, STEP_RECORDS_MAX - stepRecords, STEP_BYTES_MAX);
    const run = new JoinedRun(head, bytes, true, last, core.backend.name);
    for (; run.next(); stepRecords++) {
      isPast ||= head.main > revision;
      if (!isPast) visit(head, bytes);
    }
    isPast ||= bytes.length === 0;
    stepBytes += bytes.length;
    last = run.seq;
  }
}

function* hashKvSteps(
  core: StoreCore,
  revision: number,
  compactRevision: number,
  foreign?: ForeignHash,
): Generator<undefined, KeyValueHash> {
  const bumpedAt = foreign === undefined ? bumpOf(core, revision) : foreign.bumpedAt;
  const hasher = new RecordHasher(bumpedAt);
  hasher.name('key');
  // Of the records at or below the compact revision, etcd hashes only those in its "keep set": those that a compaction
  // at `revision` would retain. If that set is empty, etcd skips nothing, and so hashes all that the compaction at
  // `compactRevision` has left. We hash those same records, whether or not our removal has finished.
  const keepsAny = foreign?.isOfCompaction === true || bumpedAt !== undefined;
  const isFiltered =
    compactRevision >= 0 &&
    revision > compactRevision &&
    (keepsAny || (yield* hasKeepSet(core, revision)));
  const keepAt = isFiltered ? revision : compactRevision;
  const hasOlder = foreign !== undefined && compactRevision > 0;
  const after = hasOlder ? yield* feedKept(core, hasher, compactRevision, keepAt) : 0;
  yield* visitRecords(core, after, revision, (head, bytes) => {
    if (head.main > compactRevision || keeps(core, head, bytes, keepAt)) hasher.record(head, bytes);
  });
  hasher.flushBump();
  return {
    hash: hasher.value,
    compactRevision: compactRevision as Revision,
    hashRevision: revision as Revision,
  };
}

/**
 * Whether the record whose head was parsed from `bytes` is the put that a read of its key at revision `at` would return. It is
 * never true of a tombstone. A tombstone at exactly the compact revision stays in the store, but etcd leaves it out of
 * the hash too.
 */
function keeps(core: StoreCore, head: HeadReader, bytes: Uint8Array, at: number): boolean {
  const entry = core.index.findBytes(bytes, head.keyStart, head.keyEnd);
  return entry > 0 && core.index.seqAt(entry, at) === head.seq;
}

/**
 * Whether etcd's keep set at `revision` has a record. It has one for each key that exists, except for a key that a transaction
 * deleted and put again in that very revision: etcd looks only as far as the tombstone.
 */
function* hasKeepSet(core: StoreCore, revision: number): Generator<undefined, boolean> {
  const { index } = core;
  let isFound = false;
  yield* walkInSteps(core, (entry) => {
    isFound = index.seqAt(entry, revision) > 0 && !index.isDeletedIn(entry, revision);
    return !isFound;
  });
  return isFound;
}

/**
 * Starts a `Hash` of all buckets and records. As in etcd, it is meant for tests. Changes made between its steps may or
 * may not be included.
 */
export function hashAllTask(core: StoreCore): SlicedTask<number> {
  return new GeneratorTask(hashAllSteps(core), core.pin(core.state.scheduledCompactRevision));
}

function* hashAllSteps(core: StoreCore): Generator<undefined, number> {
  const hasher = new RecordHasher(bumpOf(core, Infinity));
  for (const name of BUCKETS_IN_ORDER) {
    hasher.name(name);
    if (name === 'key') yield* feedRecords(core, hasher);
    else if (name === 'meta') feedMeta(core, hasher);
    else {
      for (const [key, value] of new Bucket(core, name).entries()) {
        hasher.bytes(key);
        hasher.bytes(value);
      }
    }
    yield undefined;
    core.guard();
  }
  return hasher.value;
}

function* feedRecords(core: StoreCore, hasher: RecordHasher): Generator<undefined, void> {
  yield* visitRecords(core, 0, Infinity, (head, bytes) => {
    hasher.record(head, bytes);
  });
  hasher.flushBump();
}

/**
 * Hashes the bucket `meta` as etcd would store it: our rows of that bucket, plus the scheduled and finished compact
 * revisions, which this store keeps elsewhere (in its state row).
 */
function feedMeta(core: StoreCore, hasher: RecordHasher): void {
  const entries = new Map<string, Uint8Array>();
  for (const [key, value] of new Bucket(core, 'meta').entries()) {
    const name = Buffer.from(key).toString('latin1');
    if (!IGNORED_META.has(name)) entries.set(name, value);
  }
  const { scheduledCompactRevision, finishedCompactRevision } = core.state;
  if (scheduledCompactRevision >= 0) {
    entries.set('scheduledCompactRev', revisionKey(scheduledCompactRevision));
  }
  if (finishedCompactRevision >= 0) {
    entries.set('finishedCompactRev', revisionKey(finishedCompactRevision));
  }
  for (const name of [...entries.keys()].sort()) {
    hasher.name(name);
    hasher.bytes(entries.get(name) ?? new Uint8Array(0));
  }
}

/** Encodes a main revision with sub-revision 0 as etcd's 17-byte revision key. */
function revisionKey(main: number): Uint8Array {
  const bytes = new Uint8Array(17);
  writeUint53(bytes, 0, main);
  bytes[8] = UNDERSCORE;
  return bytes;
}
