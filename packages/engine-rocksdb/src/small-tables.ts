/**
 * Decides when the newest tables of a column family are merged. Each write becomes a table, and perhaps a blob file. Where keys only rise,
 * those tables do not overlap, so RocksDB never merges them, and a write a second would leave 86,400 of them a day.
 */
import type { Change } from '@kv/engine';

const WRITES_PER_MERGE = 64;
/** A merged table is merged again with the next ones until it has this size. */
const SETTLED_BYTES = 4 * 1024 * 1024;
/** Tables that together have more than this are large enough as they are, so under heavy load each value is still written once. */
const MERGED_BYTES_MAX = 32 * 1024 * 1024;

export class SmallTables {
  #highest: Uint8Array | undefined;
  /** The first key of the tables that may be merged. They reach up to `#highest`. */
  #start: Uint8Array | undefined;
  #bytes = 0;
  #writes = 0;

  /** `highest` is the last key that the family has. */
  constructor(highest: Uint8Array | undefined) {
    this.#highest = highest;
  }

  /** Records the changes of one write to this family. */
  add(changes: readonly Change[]): void {
    if (changes.length === 0) return;
    const before = this.#highest;
    let overlaps = false;
    for (const { key, value } of changes) {
      overlaps ||= before !== undefined && Buffer.compare(key, before) <= 0;
      if (this.#highest === undefined || Buffer.compare(key, this.#highest) > 0)
        this.#highest = Uint8Array.from(key);
      if (this.#start === undefined || Buffer.compare(key, this.#start) < 0)
        this.#start = Uint8Array.from(key);
      this.#bytes += key.length + (value?.length ?? 0);
    }
    this.#writes += 1;
    // RocksDB merges such a table with older ones. The result may be large, and a merge would copy all the blobs that it refers to.
    if (overlaps) this.forget();
  }

  /** Returns the range to merge now, if any. */
  take(): { readonly start: Uint8Array; readonly end: Uint8Array } | undefined {
    const [start, end, bytes] = [this.#start, this.#highest, this.#bytes];
    if (this.#writes < WRITES_PER_MERGE || start === undefined || end === undefined)
      return undefined;
    this.#writes = 0;
    if (bytes >= SETTLED_BYTES) this.forget();
    return bytes > MERGED_BYTES_MAX ? undefined : { start, end };
  }

  /** Leaves the tables that were written so far out of later merges. */
  forget(): void {
    this.#start = undefined;
    this.#bytes = 0;
    this.#writes = 0;
  }
}
