/**
 * The state row, which is written once per transaction. It holds the consistent index, the current revision, the
 * progress of compaction, and the digests. It is in a bucket of our own, which `Hash` does not cover.
 *
 * The current revision is stored explicitly instead of being derived from the newest record, because a compaction can
 * remove that record, and the revision would then go back after a restart (etcd issue 17780). The digests, each a count
 * and a sum of checksums, reveal lost records and rows when the store is opened. The layout, with sizes in bytes:
 *
 * ```
 * version (4) | seven numbers (8 each) | digests of records, rows and, in version 2, revision times (12 each) | crc32c (4)
 * ```
 *
 * Every version of the row begins with its version number and ends with a checksum of all preceding bytes, so that a
 * newer version can be distinguished from damage. A new version may only be introduced with a new data format, so that an
 * older release refuses the file before it reads this row.
 */
import { invariant } from '@kv/wire';
import { crc32c } from '@kv/wire/crc32c';
import { readUint32, readUint53, writeUint32, writeUint53 } from '../codec/fixed-integers.js';
import { corruptError, MvccError } from '../errors.js';

/** The bucket of the state row, which holds the consistent index and the revisions. No bucket of etcd has this name. */
export const STATE_BUCKET = '~store';
export const stateKey: Uint8Array = new TextEncoder().encode('state');

/**
 * An order-independent summary of a set of rows or records: their count, and the sum of their checksums modulo 2^32.
 */
export class Digest {
  count = 0;
  sum = 0;

  add(checksum: number): void {
    this.count++;
    this.sum = (this.sum + checksum) >>> 0;
  }

  remove(checksum: number): void {
    invariant(this.count > 0, 'only what was added is removed from a digest');
    this.count--;
    this.sum = (this.sum - checksum) >>> 0;
  }

  equals(other: Digest): boolean {
    return this.count === other.count && this.sum === other.sum;
  }
}

/**
 * The placeholder that stands in for the state row (consistent index and revisions) while a restore or import builds
 * the store. Opening a store that still has it fails.
 */
export const UNFINISHED_STATE: Uint8Array = new Uint8Array(0);

const NEWEST_VERSION = 2;
const CHECKSUM_BYTES = 4;
const DIGEST_BYTES = 12;
/** The offset of the first digest in the state row, after the version and seven 8-byte numbers. */
const DIGESTS_AT = 4 + 7 * 8;

/**
 * The in-memory form of the state row: the consistent index, the revisions, and the digests that reveal lost data. The
 * store owns it, and the open batch changes it.
 */
export class StoreState {
  consistentIndex = 0;
  term = 0;
  /** The store's current main revision. A new store is at 1. */
  revision = 1;
  /** The sequence number that the next record gets. */
  nextSeq = 1;
  /** The compact revision, below which reads fail, or -1 if the store was never compacted. */
  scheduledCompactRevision = -1;
  /** The revision of the last compaction whose records have all been removed, or -1 if there is none. */
  finishedCompactRevision = -1;
  /**
   * The progress of the running compaction: it has examined all records below this sequence number. It is 0 when a
   * compaction starts.
   */
  compactedBelowSeq = 0;
  /**
   * An earlier compaction that was still removing records when a later one was scheduled, with its progress. It is finished first. It is
   * not stored, because the later one removes the same records after a restart.
   */
  overtakenCompaction: { readonly revision: number; compactedBelowSeq: number } | undefined;
  readonly records: Digest = new Digest();
  readonly rows: Digest = new Digest();
  /**
   * The digest (row count and sum of checksums) of the table of revision times. It is undefined in a data format
   * without that table.
   */
  times: Digest | undefined;

  encode(): Uint8Array {
    const digests = [this.records, this.rows];
    if (this.times !== undefined) digests.push(this.times);
    const bytes = new Uint8Array(encodedBytes(digests.length - 1));
    writeUint32(bytes, 0, digests.length - 1);
    let at = 4;
    for (const value of [
      this.consistentIndex,
      this.term,
      this.revision,
      this.nextSeq,
      this.scheduledCompactRevision + 1,
      this.finishedCompactRevision + 1,
      this.compactedBelowSeq,
    ]) {
      writeUint53(bytes, at, value);
      at += 8;
    }
    for (const digest of digests) {
      writeUint53(bytes, at, digest.count);
      writeUint32(bytes, at + 8, digest.sum);
      at += DIGEST_BYTES;
    }
    writeUint32(bytes, at, crc32c(bytes, 0, at));
    return bytes;
  }

  /** Decodes a state row. Throws MvccError `corrupt` or `newer-schema`, in which `where` names the store. */
  static decode(bytes: Uint8Array, where: string): StoreState {
    const version = verifiedVersion(bytes, where);
    const state = new StoreState();
    const number = (position: number): number => readUint53(bytes, 4 + position * 8);
    state.consistentIndex = number(0);
    state.term = number(1);
    state.revision = number(2);
    state.nextSeq = number(3);
    state.scheduledCompactRevision = number(4) - 1;
    state.finishedCompactRevision = number(5) - 1;
    state.compactedBelowSeq = number(6);
    readDigest(bytes, 0, state.records);
    readDigest(bytes, 1, state.rows);
    if (version > 1) readDigest(bytes, 2, (state.times = new Digest()));
    if (!state.#compactsInOrder) {
      throw corruptError(where, 'the revisions of the state row contradict each other');
    }
    return state;
  }

  get #compactsInOrder(): boolean {
    return (
      this.finishedCompactRevision <= this.scheduledCompactRevision &&
      this.scheduledCompactRevision <= this.revision
    );
  }

  /** Asserts invariant I4: finished compact revision <= scheduled compact revision <= current revision. */
  verify(): void {
    invariant(this.#compactsInOrder, 'I4 finished <= scheduled compaction <= revision', {
      finished: this.finishedCompactRevision,
      scheduled: this.scheduledCompactRevision,
      revision: this.revision,
    });
  }
}

function encodedBytes(version: number): number {
  return DIGESTS_AT + (version + 1) * DIGEST_BYTES + CHECKSUM_BYTES;
}

/** Returns the version of a state row, after verifying its checksum and that this release can read that version. */
function verifiedVersion(bytes: Uint8Array, where: string): number {
  if (bytes.length === UNFINISHED_STATE.length) {
    throw corruptError(where, 'the restore or import that created it did not finish: run it again');
  }
  const end = bytes.length - CHECKSUM_BYTES;
  if (end < 4 || crc32c(bytes, 0, end) !== readUint32(bytes, end)) {
    throw corruptError(where, 'the checksum of the state row does not match');
  }
  const version = readUint32(bytes, 0);
  if (version > NEWEST_VERSION) {
    throw new MvccError(
      'newer-schema',
      `${where}: the state row has version ${version}, and this release reads versions up to ${NEWEST_VERSION}. ` +
        'Start the release that wrote it',
    );
  }
  if (version < 1 || bytes.length !== encodedBytes(version)) {
    throw corruptError(where, `the state row has ${bytes.length} bytes of an unknown format`);
  }
  return version;
}

function readDigest(bytes: Uint8Array, index: number, digest: Digest): void {
  const at = DIGESTS_AT + index * DIGEST_BYTES;
  digest.count = readUint53(bytes, at);
  digest.sum = readUint32(bytes, at + 8);
}
