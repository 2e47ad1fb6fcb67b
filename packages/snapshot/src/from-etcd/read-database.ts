/** Converts from etcd's file format: builds a store from an etcd database, or from a snapshot, which is a database followed by a digest. */
import { BoltError, BoltReader, FileSource } from '@kv/bolt';
import type { BoltBucket, BoltCursor, ByteSource } from '@kv/bolt';
import {
  buildStore,
  formatForFeatures,
  featureSetKey,
  firstFormat,
  usersFormat,
} from '@kv/mvcc/internal';
import type { Backend, BucketName, StorePosition } from '@kv/mvcc';
import type { KvHashBuilder, RecordCursor } from '@kv/mvcc/internal';
import type { TableName } from '@kv/mvcc';
import { bumpRecordKey, encodeFeatureSet } from '@kv/mvcc/internal';
import { WireError } from '@kv/wire';
import { importedFeatures } from './imported-features.js';
import {
  CONF_STATE_KEY,
  META_KEYS,
  nameOf,
  readNumber,
  readRevisionKey,
  RECORD_BUCKET,
  RevisionReader,
  ROW_BUCKETS,
} from '../etcd-schema.js';
import { decodeTables } from '../table-buckets.js';

export type Row = readonly [key: Uint8Array, value: Uint8Array];

/** What is different in the store: to restore a backup as the first state of another cluster. */
export interface StoreChanges {
  /** Rows in the place of all those of a bucket. */
  readonly buckets?: Partial<Record<BucketName, readonly Row[]>>;
  /** The entry of the log that the store stands for. */
  readonly consistentIndex?: number;
  readonly term?: number;
  /** The configuration of Raft at that entry: JSON as etcd writes it. */
  readonly confState?: Uint8Array;
  /** The revision rises by this, and everything below it counts as compacted: no client sees a revision with another meaning. */
  readonly bumpRevision?: number;
  /** The result is the starting state of a new cluster: the store records its fingerprint, which members compare. */
  readonly isStartingState?: boolean;
  /**
   * Whether the store remembers the empty record of etcdutl's bump, which counts in etcd's hashes. By default a starting state does not,
   * because the founders that kvutl restores must agree with each other, whichever release has restored them.
   */
  readonly keepsBumpRecord?: boolean;
  /**
   * Set this to restore a backup: the store gets the replicated tables, and their features stay enabled. Leave it unset for a database
   * that comes from a member of etcd. That cluster cannot use the features, and etcd has not kept the tables up to date.
   */
  readonly keepsTables?: boolean;
  /** The replicated tables that stay empty in spite of `keepsTables`. */
  readonly omittedTables?: readonly string[];
  /** Rows in the place of all those of a table that the database has. */
  readonly tables?: Readonly<Partial<Record<TableName, readonly Row[]>>>;
  /** The features that do not stay enabled in spite of `keepsTables`. */
  readonly omittedFeatures?: readonly string[];
  /** The only feature of the store, with the rows of its table. It replaces all features and tables of the database. */
  readonly onlyFeature?: {
    readonly name: string;
    readonly table: TableName;
    readonly rows: readonly Row[];
    /** If etcd has restored the database with a bump, the table also gets this key, with the revision of the last bump in decimal. */
    readonly bumpKey?: Uint8Array;
  };
}

/**
 * Writes into `backend`, which is new: all revisions, leases, users, roles, alarms and members. In long turns: for commands and worker threads.
 * BoltError, or MvccError for what the disk says. Does not look at the digest.
 */
export function readDatabase(
  source: ByteSource,
  backend: Backend,
  changes: StoreChanges = {},
  hash?: KvHashBuilder,
): Promise<void> {
  const database = new BoltReader(source);
  const bucketOf = (name: string): BoltBucket => requireBucket(database, source.name, name);
  const { records, position, bumpedAt } = openRecords(database, source.name, changes);
  const isNewCluster = changes.consistentIndex !== undefined;
  const { keepsTables = false, omittedFeatures, onlyFeature } = changes;
  const { isStartingState = false, keepsBumpRecord = !isStartingState } = changes;
  const featureRow = bucketOf('meta').get(featureSetKey);
  const features = onlyFeature
    ? encodeFeatureSet({ enabled: [onlyFeature.name], disabled: [], purgeIndex: 0 })
    : importedFeatures(featureRow, isNewCluster, source.name, keepsTables, omittedFeatures);
  const impliedFormat = hasUsers(bucketOf) ? usersFormat : firstFormat;
  return buildStore(backend, {
    format: features === undefined ? impliedFormat : formatForFeatures(features, source.name),
    rows: rowsOf(bucketOf, changes, features),
    tableRows:
      (onlyFeature && featureRows(onlyFeature, bucketOf)) ??
      (keepsTables && features !== undefined ? keptRows(database, source.name, changes) : []),
    records,
    position,
    ...(keepsBumpRecord && { bumpedAt }),
    hash,
    isStartingState,
  }).catch((cause: unknown) => {
    if (!(cause instanceof WireError)) throw cause;
    const problem = `${source.name}: a record or row cannot be decoded: ${cause.message}`;
    throw new BoltError('damaged', problem, { cause });
  });
}

/** Returns copies of all rows of one bucket. Throws BoltError. */
export function readRows(source: ByteSource, name: BucketName): readonly Row[] {
  const bucket = requireBucket(new BoltReader(source), source.name, name);
  return Array.from(bucket.entries(), ({ key, value }) => [
    Uint8Array.from(key),
    Uint8Array.from(value),
  ]);
}

/** Returns all rows of one replicated table, and none if the database lacks it. Throws BoltError. */
export function readTable(source: ByteSource, name: TableName): readonly Row[] {
  return Array.from(decodeTables(new BoltReader(source), source.name, name), ([, row]) => row);
}

/** Like `readRows`, for the database or snapshot in the file `path`. */
export function readRowsOfFile(path: string, name: BucketName): readonly Row[] {
  using source = new FileSource(path);
  return readRows(source, name);
}

/** Returns the index of the last entry that the database in the file `path` has applied. Throws BoltError. */
export function readConsistentIndex(path: string): number {
  using source = new FileSource(path);
  const meta = new MetaRows(requireBucket(new BoltReader(source), source.name, 'meta'));
  return meta.number(META_KEYS.consistentIndex);
}

function* featureRows(
  { table, rows, bumpKey }: NonNullable<StoreChanges['onlyFeature']>,
  bucketOf: (name: string) => BoltBucket,
): Generator<readonly [TableName, Row]> {
  for (const row of rows) yield [table, row];
  if (bumpKey === undefined) return;
  const bumpedAt = findLastBump(bucketOf);
  if (bumpedAt !== undefined) yield [table, [bumpKey, nameOf(String(bumpedAt))]];
}

/** Returns the revision of the newest empty record. A restore compacts at its bump, so the later history is not searched. */
function findLastBump(bucketOf: (name: string) => BoltBucket): number | undefined {
  const compacted = new MetaRows(bucketOf('meta')).revision(META_KEYS.scheduledCompact);
  const pairs = bucketOf(RECORD_BUCKET).cursor();
  const key = new RevisionReader();
  let found: number | undefined;
  while (pairs.next() && key.read(pairs.bytes, pairs.keyStart, pairs.valueStart)) {
    if (key.main > compacted) break;
    if (pairs.valueEnd === pairs.valueStart) found = key.main;
  }
  return found;
}

function* keptRows(
  database: BoltReader,
  where: string,
  { omittedTables = [], tables = {} }: StoreChanges,
): ReturnType<typeof decodeTables> {
  let previous: TableName | undefined;
  for (const [table, row] of decodeTables(database, where)) {
    const changed = omittedTables.includes(table) ? [] : tables[table];
    if (changed === undefined) yield [table, row];
    // The rows keep their place, because the fingerprint depends on their order.
    else if (table !== previous) for (const each of changed) yield [table, each];
    previous = table;
  }
}

function requireBucket(database: BoltReader, where: string, name: string): BoltBucket {
  const bucket = database.root.bucket(nameOf(name));
  if (bucket !== undefined) return bucket;
  throw new BoltError('damaged', `${where}: not an etcd database: it has no bucket ${name}`);
}

export interface OpenedRecords {
  readonly records: RecordCursor;
  /** The revision in it is right only once all records were read. */
  readonly position: () => StorePosition;
  /** The revision of the newest empty record, once all records were read. */
  readonly bumpedAt: () => number | undefined;
}

/** `where` names the database in errors. */
export function openRecords(
  database: BoltReader,
  where: string,
  changes: StoreChanges,
): OpenedRecords {
  const meta = new MetaRows(requireBucket(database, where, 'meta'));
  const records = new Records(requireBucket(database, where, RECORD_BUCKET), where);
  return {
    records,
    position: () => positionOf(meta, records.newest, changes),
    bumpedAt: () => records.bumpedAt,
  };
}

/** As an entry that changes users raises a store: an older release would serve to anybody what only some may read. */
function hasUsers(bucketOf: (name: string) => BoltBucket): boolean {
  const revision = bucketOf('auth').get(nameOf('authRevision'));
  if (revision !== undefined && readNumber(revision, 0) > 1) return true;
  return ['authUsers', 'authRoles'].some((name) => bucketOf(name).last() !== undefined);
}

function* rowsOf(
  bucketOf: (name: string) => BoltBucket,
  { buckets = {}, confState }: StoreChanges,
  features: Uint8Array | undefined,
): Generator<readonly [BucketName, Row]> {
  const elsewhere = new Set<string>(Object.values(META_KEYS));
  elsewhere.add(Buffer.from(featureSetKey).toString('latin1'));
  // An earlier release exports this row without its record. Only the record counts in etcd's hashes.
  elsewhere.add(Buffer.from(bumpRecordKey).toString('latin1'));
  if (features !== undefined) yield ['meta', [featureSetKey, features]];
  if (confState !== undefined) {
    elsewhere.add(CONF_STATE_KEY);
    yield ['meta', [nameOf(CONF_STATE_KEY), confState]];
  }
  for (const name of ROW_BUCKETS) {
    const changed = buckets[name];
    if (changed !== undefined) {
      for (const row of changed) yield [name, row];
      continue;
    }
    for (const { key, value } of bucketOf(name).entries()) {
      if (name === 'meta' && elsewhere.has(Buffer.from(key).toString('latin1'))) continue;
      yield [name, [key, value]];
    }
  }
}

class Records extends RevisionReader implements RecordCursor {
  /** Main revision of the last record that was read. */
  newest = 1;
  bumpedAt: number | undefined;
  /** Where its KeyValue is. */
  bytes: Uint8Array = new Uint8Array(0);
  start = 0;
  end = 0;
  readonly #pairs: BoltCursor;
  readonly #where: string;

  constructor(bucket: BoltBucket, where: string) {
    super();
    this.#pairs = bucket.cursor();
    this.#where = where;
  }

  next(): boolean {
    const pairs = this.#pairs;
    while (pairs.next()) {
      const { bytes, keyStart, valueStart } = pairs;
      if (!this.read(bytes, keyStart, valueStart)) {
        const hex = Buffer.from(bytes.subarray(keyStart, valueStart)).toString('hex');
        throw new BoltError('damaged', `${this.#where}: bucket key: ${hex} is not a revision`);
      }
      this.newest = this.main;
      this.bytes = bytes;
      this.start = valueStart;
      this.end = pairs.valueEnd;
      // What `etcdutl snapshot restore --bump-revision` adds has no key: it only raises the revision.
      if (this.end > this.start) return true;
      this.bumpedAt = this.main;
    }
    return false;
  }
}

class MetaRows {
  readonly #bucket: BoltBucket;

  constructor(bucket: BoltBucket) {
    this.#bucket = bucket;
  }

  number(name: string): number {
    const value = this.#bucket.get(nameOf(name));
    return value === undefined ? 0 : readNumber(value, 0);
  }

  /** -1 if there is none. */
  revision(name: string): number {
    const value = this.#bucket.get(nameOf(name));
    return value === undefined ? -1 : (readRevisionKey(value)?.main ?? -1);
  }
}

function positionOf(meta: MetaRows, newest: number, changes: StoreChanges): StorePosition {
  const { bumpRevision = 0 } = changes;
  const finished = meta.revision(META_KEYS.finishedCompact);
  const scheduled = Math.max(finished, meta.revision(META_KEYS.scheduledCompact));
  // Compaction may have removed the newest record.
  const revision = Math.max(newest, scheduled) + bumpRevision;
  return {
    consistentIndex: changes.consistentIndex ?? meta.number(META_KEYS.consistentIndex),
    term: changes.term ?? meta.number(META_KEYS.term),
    revision,
    scheduledCompactRevision: bumpRevision > 0 ? revision : scheduled,
    finishedCompactRevision: finished,
  };
}
