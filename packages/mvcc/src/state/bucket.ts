/**
 * Buckets of small rows on top of the backend. Each row carries a checksum, which is verified on every read. The
 * store's state row holds a digest of all these checksums, which reveals lost rows.
 */
import { Buffer } from 'node:buffer';
import { checkBytes } from '@kv/wire';
import type { BucketName, BucketReader, BucketWriter } from '../api/api.js';
import type { Backend } from '../backend/backend.js';
import { crc32c } from '@kv/wire/crc32c';
import { readUint32, writeUint32 } from '../codec/fixed-integers.js';
import type { ContentDigest } from './content-digest.js';
import { corruptError } from '../errors.js';
import type { StoreState } from './store-state.js';
import type { RowReplacer, RowStamp, TableName } from '../api/tables.js';

const CHECKSUM_BYTES = 4;
const SCAN_ROWS_MAX = 256;

/** Gives a bucket access to the backend, and tells it whether the store may still be used. */
export interface BucketOwner {
  readonly backend: Pick<Backend, 'name' | 'readRow' | 'scanRows'>;
  /** Throws if the store cannot be used now. */
  guard(): void;
}

export interface WritableOwner extends BucketOwner {
  readonly backend: Backend;
  readonly state: StoreState;
  /** Absent while a store is built. The digest is then computed when that store is opened. */
  readonly content?: ContentDigest;
}

/** Each batch makes its own `Bucket` objects, and the names are few. */
const nameChecksums = new Map<string, number>();

function nameChecksum(name: BucketName | TableName): number {
  let checksum = nameChecksums.get(name);
  if (checksum === undefined) {
    checksum = crc32c(Buffer.from(`${name}\0`, 'latin1'));
    nameChecksums.set(name, checksum);
  }
  return checksum;
}

export class Bucket implements BucketReader {
  protected readonly owner: BucketOwner;
  protected readonly name: BucketName | TableName;
  readonly #nameChecksum: number;

  constructor(owner: BucketOwner, name: BucketName | TableName) {
    this.owner = owner;
    this.name = name;
    this.#nameChecksum = nameChecksum(name);
  }

  get(key: Uint8Array): Uint8Array | undefined {
    checkBytes(key, 'key');
    this.owner.guard();
    const stored = this.owner.backend.readRow(this.name, key);
    return stored === undefined ? undefined : this.opened(key, stored);
  }

  *entries(after?: Uint8Array): IterableIterator<readonly [key: Uint8Array, value: Uint8Array]> {
    for (;;) {
      this.owner.guard();
      const rows = this.owner.backend.scanRows(this.name, after, SCAN_ROWS_MAX);
      for (const row of rows) {
        yield [row.key, this.opened(row.key, row.value)];
        after = row.key;
      }
      if (rows.length < SCAN_ROWS_MAX) return;
    }
  }

  /**
   * Verifies the checksum at the end of a stored row and returns it. Throws MvccError `corrupt` if it does not match.
   */
  verifiedChecksum(key: Uint8Array, stored: Uint8Array): number {
    const valueEnd = stored.length - CHECKSUM_BYTES;
    const expected = valueEnd < 0 ? -1 : readUint32(stored, valueEnd);
    if (expected !== this.#checksum(key, stored, valueEnd)) {
      const hex = Buffer.from(key).toString('hex');
      throw corruptError(
        this.owner.backend.name,
        `the checksum of row ${hex} of bucket ${this.name} does not match`,
      );
    }
    return expected;
  }

  protected seal(
    key: Uint8Array,
    value: Uint8Array,
  ): { readonly stored: Uint8Array; readonly checksum: number } {
    // Every backend copies the row, so it can come from Node's pool, which is much cheaper than a buffer of its own.
    const stored = Buffer.allocUnsafe(value.length + CHECKSUM_BYTES);
    stored.set(value);
    const checksum = this.#checksum(key, value, value.length);
    writeUint32(stored, value.length, checksum);
    return { stored, checksum };
  }

  /** Verifies a stored row, and returns its value without the checksum. */
  opened(key: Uint8Array, stored: Uint8Array): Uint8Array {
    this.verifiedChecksum(key, stored);
    return Bucket.storedValue(stored);
  }

  /** Returns the value of a stored row without its checksum. The caller must have verified the row. */
  static storedValue(stored: Uint8Array): Uint8Array {
    return stored.subarray(0, stored.length - CHECKSUM_BYTES);
  }

  #checksum(key: Uint8Array, value: Uint8Array, valueEnd: number): number {
    const length = new Uint8Array(4);
    writeUint32(length, 0, key.length);
    return crc32c(
      value,
      0,
      valueEnd,
      crc32c(key, 0, key.length, crc32c(length, 0, 4, this.#nameChecksum)),
    );
  }
}

/**
 * A bucket that can also be written, inside a transaction. It keeps the digest of all rows (their count and the sum of
 * their checksums) up to date.
 */
export class WritableBucket extends Bucket implements BucketWriter, RowReplacer {
  declare protected readonly owner: WritableOwner;
  readonly #fatal: (error: unknown) => never;

  /** `fatal` is called with any error of a write. It must throw, because the transaction cannot continue. */
  constructor(
    owner: WritableOwner,
    name: BucketName | TableName,
    fatal: (error: unknown) => never,
  ) {
    super(owner, name);
    this.#fatal = fatal;
  }

  put(key: Uint8Array, value: Uint8Array): void {
    // Without this check, a missing value would delete the row.
    checkBytes(value, 'value');
    this.replace(key, value, undefined);
  }

  delete(key: Uint8Array): void {
    this.replace(key, undefined, undefined);
  }

  /** The stamp of a row is its checksum. */
  replace(key: Uint8Array, value: Uint8Array | undefined, before: RowStamp | undefined): RowStamp {
    checkBytes(key, 'key');
    if (value !== undefined) checkBytes(value, 'value');
    try {
      this.owner.guard();
      const { backend, state, content } = this.owner;
      const old = before === undefined ? this.#readStamp(key) : before;
      if (old !== null) state.rows.remove(old);
      if (value === undefined) {
        if (old === null) return null;
        backend.deleteRow(this.name, key);
        content?.removeRow(this.name, key);
        return null;
      }
      const { stored, checksum } = this.seal(key, value);
      backend.writeRow(this.name, key, stored);
      state.rows.add(checksum);
      if (old === null) content?.addRow(this.name, key);
      return checksum;
    } catch (error) {
      return this.#fatal(error);
    }
  }

  #readStamp(key: Uint8Array): RowStamp {
    const stored = this.owner.backend.readRow(this.name, key);
    return stored === undefined ? null : this.verifiedChecksum(key, stored);
  }
}
