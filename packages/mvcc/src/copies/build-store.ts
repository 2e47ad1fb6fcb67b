/**
 * Builds a new store from the records and rows of another one, such as a database in etcd's format. It is the inverse
 * of `StoreContents`.
 */
import type { BucketName } from '../api/api.js';
import type { Backend, RecordLoader } from '../backend/backend.js';
import { WritableBucket } from '../state/bucket.js';
import { KeyValueRecord, type KeyValueSource } from '../codec/key-value-record.js';
import { FingerprintBuilder, recordFingerprint } from '../state/fingerprint.js';
import { followCompression } from '../state/compression.js';
import { bumpRecordKey } from '../formats/bump-record.js';
import { revisionTimesFormat } from '../formats/formats.js';
import type { KvHashBuilder } from './kv-hash-builder.js';
import type { StorePosition } from '../state/store-contents.js';
import { STATE_BUCKET, stateKey } from '../core/store-core.js';
import { Digest, StoreState, UNFINISHED_STATE } from '../state/store-state.js';
import type { TableName } from '../api/tables.js';

/**
 * The bytes of records that one transaction writes before a checkpoint, so that neither the backend's write-ahead log
 * nor memory grows with the size of the store.
 */
const PART_BYTES = 16 * 1024 * 1024;

/**
 * Iterates over the records of the source store in order of main revision and sub-revision. It reuses one object for
 * all records.
 */
export interface RecordCursor extends KeyValueSource {
  /** Advances to the next record. Returns false at the end. */
  next(): boolean;
}

export interface NewContents {
  /** The data format of the new store. Releases that do not know this format will refuse the store. */
  readonly format: number;
  readonly rows: Iterable<
    readonly [bucket: BucketName, row: readonly [key: Uint8Array, value: Uint8Array]]
  >;
  /** The rows of replicated tables. They need `format` to be 4 or later. */
  readonly tableRows?: Iterable<
    readonly [table: TableName, row: readonly [key: Uint8Array, value: Uint8Array]]
  >;
  readonly records: RecordCursor;
  /**
   * Returns the consistent index and the revisions of the new store. It is called last, after all rows and records have
   * been read.
   */
  readonly position: () => StorePosition;
  /**
   * Set if the contents are the starting state of a new cluster. The store then records their fingerprint, a hash by
   * which members check that they started from the same data.
   */
  readonly isStartingState?: boolean;
  /** Returns the revision of the empty record of etcd's last bump, if the store is to keep one. It is called after the last record. */
  readonly bumpedAt?: () => number | undefined;
  /** An optional hash builder. It receives every record, and afterwards holds the HashKV of the new store. */
  readonly hash?: KvHashBuilder | undefined;
}

/**
 * Writes the contents into `backend`, which must be new, and makes them durable. The backend stays open. This blocks
 * the event loop for long stretches, so do not run it on a thread that serves requests. Throws WireError for a record
 * that is not a KeyValue message.
 */
export async function buildStore(backend: Backend, contents: NewContents): Promise<void> {
  const state = new StoreState();
  const fingerprint = contents.isStartingState === true ? new FingerprintBuilder() : undefined;
  const bucket = (name: BucketName | TableName): WritableBucket =>
    new WritableBucket({ backend, state, guard: () => undefined }, name, (error) => {
      throw error;
    });
  backend.begin();
  if (contents.format > 1) backend.formats?.raise(contents.format);
  if (contents.format >= revisionTimesFormat) state.times = new Digest();
  // Write a placeholder instead of the state row (the row with the consistent index and the revision), so that a store
  // whose build was interrupted is refused when it is opened.
  backend.writeRow(STATE_BUCKET, stateKey, UNFINISHED_STATE);
  for (const rows of [contents.rows, contents.tableRows ?? []]) {
    for (const [name, [key, value]] of rows) {
      bucket(name).put(key, value);
      fingerprint?.addRow(name, key, value);
    }
  }
  backend.commit();
  // The bulk loader does not compress, and the plain values of a compressed store may exceed its quota and its disk.
  const loader = followCompression(backend) ? undefined : backend.loadRecords?.();
  if (loader === undefined) await appendRecords(backend, state, contents, fingerprint);
  else await loadRecords(loader, state, contents, fingerprint);
  backend.begin();
  const bumpedAt = contents.bumpedAt?.();
  if (bumpedAt !== undefined) {
    const value = Buffer.from(String(bumpedAt));
    bucket('meta').put(bumpRecordKey, value);
    // The row counts in HashKV, so a cluster of members with and without it would raise CORRUPT.
    fingerprint?.addRow('meta', bumpRecordKey, value);
  }
  const position = contents.position();
  state.consistentIndex = position.consistentIndex;
  state.term = position.term;
  state.revision = position.revision;
  state.scheduledCompactRevision = position.scheduledCompactRevision;
  state.finishedCompactRevision = position.finishedCompactRevision;
  state.verify();
  contents.hash?.finish(position);
  if (fingerprint !== undefined) recordFingerprint({ bucket }, fingerprint.finish(position));
  backend.writeRow(STATE_BUCKET, stateKey, state.encode());
  backend.commit();
  await backend.checkpoint();
}

/**
 * Writes the records with the backend's bulk loader, which needs no SQL statement per record. It is only for a new
 * file, which is useless unless the load completes.
 */
async function loadRecords(
  loader: RecordLoader,
  state: StoreState,
  { records, hash }: NewContents,
  fingerprint: FingerprintBuilder | undefined,
): Promise<void> {
  const record = new KeyValueRecord();
  try {
    while (records.next()) {
      const seq = state.nextSeq++;
      record.read(seq, records);
      const at = loader.place(seq, record.headBytes, record.tailBytes);
      const checksum = record.write(loader.bytes, at);
      state.records.add(checksum);
      fingerprint?.addRecord(checksum);
      hash?.add(record, loader.bytes, at);
      const gate = loader.gate();
      if (gate !== undefined) await gate;
    }
    await loader.finish();
  } finally {
    await loader.close();
  }
}

async function appendRecords(
  backend: Backend,
  state: StoreState,
  { records, hash }: NewContents,
  fingerprint: FingerprintBuilder | undefined,
): Promise<void> {
  const record = new KeyValueRecord();
  let written = 0;
  backend.begin();
  while (records.next()) {
    const seq = state.nextSeq++;
    record.read(seq, records);
    const { headBytes, tailBytes } = record;
    const bytes = new Uint8Array(headBytes + tailBytes);
    const checksum = record.write(bytes, 0);
    state.records.add(checksum);
    fingerprint?.addRecord(checksum);
    hash?.add(record, bytes, 0);
    backend.appendRecord(seq, bytes.subarray(0, headBytes), bytes.subarray(headBytes));
    written += bytes.length;
    if (written < PART_BYTES) continue;
    written = 0;
    backend.commit();
    await backend.checkpoint();
    backend.begin();
  }
  backend.commit();
}
