/**
 * Verifies the contents of a store against its state row. A checksum reveals a changed record or row, and the digests
 * (counts and sums of checksums) in the state row reveal one that was lost, duplicated or rolled back. Everything that
 * opens, copies or receives a store uses these functions.
 *
 * They throw MvccError `corrupt`. The generators yield after every few milliseconds of work, so that the caller can
 * serve requests between their steps.
 */
import { Buffer } from 'node:buffer';
import { crc32c } from '@kv/wire/crc32c';
import type { BucketName } from '../api/api.js';
import type { RevisionTime } from '../backend/format-port.js';
import type { StoreSource, VerifiableSource } from '../backend/image-form.js';
import { Bucket } from './bucket.js';
import { writeUint53 } from '../codec/fixed-integers.js';
import { HeadReader } from '../codec/record.js';
import { corruptError } from '../errors.js';
import { firstFormat, revisionTimesFormat } from '../formats/formats.js';
import { JoinedRun } from '../records/joined-run.js';
import { Digest, STATE_BUCKET, stateKey, StoreState } from './store-state.js';

const ROWS_PER_SCAN = 1000;
const TIMES_PER_STEP = 5000;
const RECORDS_PER_STEP = 2000;
const BYTES_PER_STEP = 1024 * 1024;

/** Verifies everything that a store holds: the state row, the rows of all buckets, the revision times, and every record with its value. */
export function* verifyStore(source: VerifiableSource): Generator<undefined, void> {
  const state = readState(source);
  verifyBuckets(source, state);
  yield* verifyTimes(source, state);
  yield* verifyRecords(source, state);
}

/** Runs all steps of a verification synchronously, without yielding to the event loop. */
export function runToCompletion(steps: Iterator<undefined, unknown>): void {
  while (steps.next().done !== true);
}

/** Reads and verifies the state row (consistent index, revisions and digests) of a store that must have one. */
export function readState(source: StoreSource): StoreState {
  const stored = source.readRow(STATE_BUCKET, stateKey);
  if (!(stored instanceof Uint8Array)) throw corruptError(source.name, 'it has no state row');
  return StoreState.decode(stored, source.name);
}

/**
 * Verifies the rows of all buckets, including buckets that this release does not know. Returns the digest (row count
 * and sum of checksums) of each bucket. `visit` is called for each verified row.
 */
export function verifyBuckets(
  source: StoreSource,
  state: StoreState,
  visit?: (bucket: string, key: Uint8Array) => void,
): ReadonlyMap<string, Digest> {
  const digests = new Map<string, Digest>();
  const found = new Digest();
  for (const name of source.bucketNames()) {
    if (name === STATE_BUCKET) continue;
    const digest = new Digest();
    for (const { key, checksum } of verifiedRows(source, name)) {
      visit?.(name, key);
      digest.add(checksum);
      found.add(checksum);
    }
    digests.set(name, digest);
  }
  if (found.equals(state.rows)) return digests;
  throw corruptError(
    source.name,
    `its rows are not those that were written (${found.count} found, ${state.rows.count} written)`,
  );
}

export interface VerifiedRow {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  readonly checksum: number;
}

/** The rows of one bucket in byte order of their keys. Each is verified before it is returned. */
export function* verifiedRows(source: StoreSource, name: string): Generator<VerifiedRow, void> {
  const bucket = new Bucket({ backend: source, guard: () => undefined }, name as BucketName);
  let after: Uint8Array | undefined;
  for (;;) {
    const rows = source.scanRows(name, after, ROWS_PER_SCAN);
    for (const { key, value: stored } of rows) {
      // Check the types, because one flipped bit in SQLite's header of a row turns a blob into a text or a number.
      if (!(key instanceof Uint8Array && stored instanceof Uint8Array)) {
        throw corruptError(source.name, `a row of bucket ${name} is unreadable`);
      }
      const checksum = bucket.verifiedChecksum(key, stored);
      // A damaged B-tree can lead back to rows that were read before, and the scan would then never end.
      if (after !== undefined && Buffer.compare(key, after) <= 0) {
        throw corruptError(source.name, `the rows of bucket ${name} are out of order`);
      }
      after = key;
      yield { key, value: Bucket.storedValue(stored), checksum };
    }
    if (rows.length < ROWS_PER_SCAN) return;
  }
}

/** Verifies the table of revision times, and returns its newest row. */
export function* verifyTimes(
  { name, formats }: StoreSource,
  state: StoreState,
): Generator<undefined, RevisionTime | undefined> {
  const format = formats?.current ?? firstFormat;
  if (format >= revisionTimesFormat !== (state.times !== undefined)) {
    throw corruptError(name, `its state row does not belong to data format ${format}`);
  }
  if (formats === undefined || state.times === undefined) return undefined;
  const found = new Digest();
  let newest: RevisionTime | undefined;
  for (;;) {
    const rows = formats.scanTimes(newest?.timeMs ?? -1, TIMES_PER_STEP);
    for (const row of rows) {
      found.add(verifiedTime(row, name).checksum);
      if (row.revision <= (newest?.revision ?? 0) || row.revision > state.revision) {
        const what = `revision ${row.revision} cannot have been written at ${row.timeMs}`;
        throw corruptError(name, what);
      }
      newest = row;
    }
    if (rows.length < TIMES_PER_STEP) break;
    yield undefined;
  }
  if (found.equals(state.times)) return newest;
  throw corruptError(
    name,
    `its revision times are not those that were written (${found.count} found, ${state.times.count} written)`,
  );
}

/**
 * Returns a row of the revision times if its checksum matches, and throws otherwise. `where` names the store in errors.
 */
export function verifiedTime(row: RevisionTime, where: string): RevisionTime {
  const { timeMs, revision, checksum } = row;
  const isReadable = [timeMs, revision].every((value) => Number.isSafeInteger(value) && value >= 0);
  if (isReadable && checksum === timeChecksum(timeMs, revision)) return row;
  throw corruptError(where, `the checksum of the revision time ${timeMs} does not match`);
}

const timeBytes = new Uint8Array(16);

export function timeChecksum(timeMs: number, revision: number): number {
  writeUint53(timeBytes, 0, timeMs);
  writeUint53(timeBytes, 8, revision);
  return crc32c(timeBytes, 0, timeBytes.length);
}

/**
 * Verifies every record with its value. It reads them as a member does: it scans the records without their values, then
 * looks each up by the sequence number that it contains. A scan of whole records would miss an intact record that is
 * stored under a damaged sequence number, which no read could find.
 */
export function* verifyRecords(
  source: VerifiableSource,
  state: StoreState,
): Generator<undefined, void> {
  const found = new Digest();
  const head = new HeadReader();
  let seqs: number[] = [];
  let bytes = 0;
  for (let after = 0; ;) {
    const heads = source.scanHeads(after + 1, RECORDS_PER_STEP, BYTES_PER_STEP);
    if (heads.length === 0) break;
    const run = new JoinedRun(head, heads, false, after, source.name);
    while (run.next()) {
      seqs.push(run.seq);
      bytes += head.tailBytes + head.keyEnd - head.keyStart;
      if (seqs.length < RECORDS_PER_STEP && bytes < BYTES_PER_STEP) continue;
      lookUpRecords(source, seqs, found);
      seqs = [];
      bytes = 0;
      yield undefined;
    }
    after = run.seq;
  }
  if (seqs.length > 0) lookUpRecords(source, seqs, found);
  compareRecords(found, state.records, source.name);
}

/**
 * Reads and verifies the records with these sequence numbers, and adds them to the count and the sum of checksums in
 * `found`.
 */
export function lookUpRecords(
  source: VerifiableSource,
  seqs: readonly number[],
  found: Digest,
): void {
  const head = new HeadReader();
  const after = (seqs[0] ?? 1) - 1;
  const run = new JoinedRun(head, source.readRecords(seqs), true, after, source.name);
  for (const seq of seqs) {
    if (!run.next() || run.seq !== seq) {
      throw run.problem() ?? corruptError(source.name, `record ${seq}: the record is missing`);
    }
    found.add(head.checksum);
  }
  // Advance once more, because the cursor verifies the checksum of its buffer only when it reaches the end.
  if (run.next()) throw corruptError(source.name, `record ${run.seq} is stored twice`);
}

/** Compares the count and the sum of checksums of all records that were read with those that the store has recorded. */
export function compareRecords(found: Digest, records: Digest, where: string): void {
  if (found.equals(records)) return;
  throw corruptError(
    where,
    `its records are not those that were written (${found.count} found, ${records.count} written)`,
  );
}
