/**
 * Reads a store for a streamed snapshot, in the storage worker: the rows from the skeleton, and from the live database the records that
 * existed when the skeleton was made. Everything is verified as it is read.
 */
import type { Database } from 'better-sqlite3';
import type { StreamDatabase, VerifiableSource } from '../backend/image-form.js';
import { expandRecords } from '../backend/sqlite/expand-records.js';
import { streamPages, type StoredRecord } from '../backend/sqlite/pages/database-stream.js';
import { SqliteSource } from '../backend/sqlite/sqlite-source.js';
import { readUint32 } from '../codec/fixed-integers.js';
import { HeadReader, TAIL_LENGTH_AT } from '../codec/record.js';
import { corruptError } from '../errors.js';
import { JoinedRun } from '../records/joined-run.js';
import { Digest, type StoreState } from '../state/store-state.js';
import {
  compareRecords,
  readState,
  runToCompletion,
  verifyBuckets,
  verifyTimes,
} from '../state/verification.js';

const RECORDS_PER_SCAN = 1000;
const BYTES_PER_SCAN = 256 * 1024;

/** Both arguments are the better-sqlite3 connections that a `StreamDatabase` function receives. */
export function streamedSource(live: unknown, skeleton: unknown): VerifiableSource {
  const rows = SqliteSource.of(skeleton, (live as Database).name);
  const records = SqliteSource.of(live, undefined, readState(rows).nextSeq);
  return {
    name: records.name,
    formats: rows.formats,
    readRow: (bucket, key) => rows.readRow(bucket, key),
    scanRows: (bucket, after, countMax) => rows.scanRows(bucket, after, countMax),
    bucketNames: () => rows.bucketNames(),
    scanHeads: (from, countMax, bytesMax) => records.scanHeads(from, countMax, bytesMax),
    scanRecords: (from, countMax, bytesMax) => records.scanRecords(from, countMax, bytesMax),
    readRecords: (seqs) => records.readRecords(seqs),
  };
}

/** Streams the store as an SQLite database, which every release can install. Compressed values stay compressed. */
export const streamDatabase: StreamDatabase = (live, skeleton) => {
  const source = streamedSource(live, skeleton);
  const state = readState(source);
  verifyBuckets(source, state);
  runToCompletion(verifyTimes(source, state));
  return streamPages(skeleton as Database, {
    sizes: () => sizesOf(live as Database, state),
    records: () => recordsOf(live as Database, state),
  });
};

type Sizes = readonly [seq: number, headBytes: number, tailBytes: number];

function* sizesOf(live: Database, { nextSeq }: StoreState): Generator<Sizes, void> {
  const scan = live
    .prepare(
      'SELECT seq, length(head), length(tail) FROM record WHERE seq > ? AND seq < ? ORDER BY seq LIMIT ?',
    )
    .raw();
  for (let after = 0; ;) {
    const rows = scan.all(after, nextSeq, RECORDS_PER_SCAN) as Sizes[];
    for (const row of rows) {
      // A damaged B-tree can lead back to a record that was already read, and the scan would then never end.
      if (row[0] <= after)
        throw corruptError(live.name, `record ${row[0]} follows record ${after}`);
      after = row[0];
      yield row;
    }
    if (rows.length < RECORDS_PER_SCAN) return;
  }
}

/** Reads the records in groups, and verifies each group before it yields its records. */
function* recordsOf(live: Database, state: StoreState): Generator<StoredRecord, void> {
  const scan = live
    .prepare(
      "SELECT CAST(group_concat(head || tail, '') AS BLOB) FROM record WHERE seq BETWEEN ? AND ?",
    )
    .pluck();
  const found = new Digest();
  for (const group of inGroups(sizesOf(live, state), ([, head, tail]) => head + tail)) {
    const bytes = (scan.get(group[0]?.[0], group.at(-1)?.[0]) ?? new Uint8Array(0)) as Uint8Array;
    let end = 0;
    const records = group.map(([seq, headBytes, tailBytes]) => {
      const start = end;
      end += headBytes + tailBytes;
      return { seq, bytes, start, headBytes, tailBytes };
    });
    // The plain size of compressed records can be thousands of times their stored size.
    const plainBytes = ({ start }: StoredRecord): number =>
      readUint32(bytes, start + TAIL_LENGTH_AT);
    for (const part of inGroups(records, plainBytes)) verify(part, found, live.name);
    yield* records;
  }
  compareRecords(found, state.records, live.name);
}

function* inGroups<T>(items: Iterable<T>, bytesOf: (item: T) => number): Generator<T[], void> {
  let group: T[] = [];
  let bytes = 0;
  for (const item of items) {
    bytes += bytesOf(item);
    if (group.push(item) < RECORDS_PER_SCAN && bytes < BYTES_PER_SCAN) continue;
    yield group;
    group = [];
    bytes = 0;
  }
  if (group.length > 0) yield group;
}

/** Verifies records that lie one after another in the same buffer, and adds them to the digest `found`. */
function verify(records: readonly StoredRecord[], found: Digest, where: string): void {
  const [first, last] = [records[0], records.at(-1)];
  if (first === undefined || last === undefined) return;
  const stored = first.bytes.subarray(first.start, last.start + last.headBytes + last.tailBytes);
  const head = new HeadReader();
  const run = new JoinedRun(head, expandRecords(stored), true, first.seq - 1, where);
  for (const { seq, headBytes } of records) {
    const start = run.end;
    if (!run.next() || run.seq !== seq || head.headEnd - start !== headBytes) {
      throw run.problem() ?? corruptError(where, `record ${seq} is unreadable`);
    }
    found.add(head.checksum);
  }
  // Advance once more, because the cursor verifies the checksum of its buffer only when it reaches the end.
  if (run.next()) throw corruptError(where, `record ${run.seq} is stored twice`);
}
