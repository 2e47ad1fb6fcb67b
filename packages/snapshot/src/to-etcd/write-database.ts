/** Converts to etcd's file format: writes the contents of a store as a database that etcd and its tools can read. */
import type { ByteSink } from '@kv/bolt';
import { BoltError, BoltWriter } from '@kv/bolt/writing';
import type { StoreContents, StorePosition } from '@kv/mvcc';
import { bumpRecordKey, doubtfulTimesKey } from '@kv/mvcc/copying';
import { WireReader } from '@kv/wire';
import {
  META_KEYS,
  nameOf,
  numberBytes,
  RECORD_BUCKET,
  revisionKey,
  ROW_BUCKETS,
  writeRevision,
} from '../etcd-schema.js';
import { encodeTable } from '../table-buckets.js';

/** How much is written before the owner can decide whether to go on. */
const PART_BYTES = 8 * 1024 * 1024;
/** The tags of the fields of `leasepb.Lease`, which etcd and our members write in this order. */
const LEASE_TAGS = { id: 0x08, ttl: 0x10, remainingTtl: 0x18 } as const;

type Contents = Pick<StoreContents, 'position' | 'rows' | 'records'> &
  Partial<Pick<StoreContents, 'tableNames'>>;
type Row = readonly [key: Uint8Array, value: Uint8Array];

/** Yields the size of the file after each few mebibytes, and at the end. */
export function* writeDatabase(
  contents: Contents,
  sink: ByteSink,
): Generator<number, void, undefined> {
  const writer = new BoltWriter(sink);
  for (const name of [...ROW_BUCKETS, RECORD_BUCKET].sort()) {
    writer.openBucket(nameOf(name));
    if (name === RECORD_BUCKET) yield* writeRecords(contents, writer);
    else writeRows(rowsOf(contents, name), name, writer);
    writer.closeBucket();
  }
  // Buckets must be written in byte order, and `table/` sorts after all of etcd's names.
  for (const name of contents.tableNames?.() ?? []) {
    writer.openBucket(nameOf(name));
    writeRows(encodeTable(contents.rows(name)), name, writer);
    writer.closeBucket();
  }
  yield writer.finish();
}

function writeRows(rows: Iterable<Row>, bucket: string, writer: BoltWriter): void {
  for (const [key, value] of rows) {
    try {
      writer.put(key, value);
    } catch (error) {
      // A store of data format 3 may have names of any length.
      const kind = { authUsers: 'user', authRoles: 'role' }[bucket];
      const isTooLarge = error instanceof BoltError && error.code === 'tooLarge';
      if (kind === undefined || !isTooLarge) throw error;
      const start = JSON.stringify(Buffer.from(key.subarray(0, 40)).toString());
      throw new BoltError(
        'tooLarge',
        `the name of the ${kind} that begins with ${start} does not fit into etcd's file format (${error.message}): delete that ${kind}`,
      );
    }
  }
}

function* writeRecords(contents: Contents, writer: BoltWriter): Generator<number, void> {
  let next = PART_BYTES;
  // The writer copies them: one of each kind is enough.
  const keys = { record: revisionKey(0, 0), tombstone: revisionKey(0, 0, true) };
  const bump = [...contents.rows('meta')].find(([key]) => Buffer.compare(key, bumpRecordKey) === 0);
  let bumpedAt = bump && Number(Buffer.from(bump[1]).toString());
  const writeBumpBefore = (main: number): void => {
    if (bumpedAt === undefined || main <= bumpedAt) return;
    writer.put(revisionKey(bumpedAt, 0), new Uint8Array(0));
    bumpedAt = undefined;
  };
  const records = contents.records();
  while (records.next()) {
    writeBumpBefore(records.main);
    const key = writeRevision(
      records.isTombstone ? keys.tombstone : keys.record,
      records.main,
      records.sub,
    );
    writer.putPart(key, records.bytes, records.start, records.end);
    if (writer.bytes < next) continue;
    yield writer.bytes;
    next = writer.bytes + PART_BYTES;
  }
  writeBumpBefore(Infinity);
}

function rowsOf(contents: Contents, name: (typeof ROW_BUCKETS)[number]): Iterable<Row> {
  if (name === 'lease') return withoutCheckpoints(contents.rows(name));
  if (name !== 'meta') return contents.rows(name);
  const stored = [...contents.rows(name)].filter(([key]) =>
    [doubtfulTimesKey, bumpRecordKey].every((own) => Buffer.compare(key, own) !== 0),
  );
  const rows = [...stored, ...positionRows(contents.position)];
  return rows.sort(([a], [b]) => Buffer.compare(a, b));
}

/**
 * Leaves out the remaining TTL of each lease. Without its feature gate, etcd does not clear it at a renewal, and would expire the renewed
 * lease early after an election. It is also wrong for a restored backup, because the holder may have renewed the lease since.
 */
function* withoutCheckpoints(leases: Iterable<Row>): Generator<Row, void> {
  for (const [key, value] of leases) {
    const reader = new WireReader(value);
    for (const tag of [LEASE_TAGS.id, LEASE_TAGS.ttl]) if (value[reader.pos] === tag) reader.next();
    yield [
      key,
      value[reader.pos] === LEASE_TAGS.remainingTtl ? value.subarray(0, reader.pos) : value,
    ];
  }
}

function positionRows(position: StorePosition): readonly Row[] {
  const { consistentIndex, term, scheduledCompactRevision, finishedCompactRevision } = position;
  const revisions: readonly (readonly [name: string, revision: number])[] = [
    [META_KEYS.scheduledCompact, scheduledCompactRevision],
    [META_KEYS.finishedCompact, finishedCompactRevision],
  ];
  return [
    [nameOf(META_KEYS.consistentIndex), numberBytes(consistentIndex)],
    [nameOf(META_KEYS.term), numberBytes(term)],
    ...revisions
      .filter(([, revision]) => revision >= 0)
      .map(([name, revision]): Row => [nameOf(name), revisionKey(revision, 0)]),
  ];
}
