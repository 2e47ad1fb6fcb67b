/**
 * The sizes of large records, by sequence number.
 *
 * Of a key's older records, the index knows only sizes below 16 KiB. Without this table, a reader that loads a hundred older records at once could not
 * know that they are 150 MB. It takes about 40 bytes per record of 16 KiB or more.
 */

/** The size from which a record counts as large. An encoded KeyValue that is not in the table is smaller than this. */
export const LARGE_RECORD_BYTES: number = 16 * 1024;

export class LargeRecords {
  readonly #bytes = new Map<number, number>();

  /** Remembers the size of a record if it is large. `bytes` is the length of its encoded KeyValue. */
  add(seq: number, bytes: number): void {
    if (bytes >= LARGE_RECORD_BYTES) this.#bytes.set(seq, bytes);
  }

  /** The sequence numbers and sizes, in ascending order. */
  entries(): Iterable<readonly [seq: number, bytes: number]> {
    return this.#bytes;
  }

  get isEmpty(): boolean {
    return this.#bytes.size === 0;
  }

  delete(seq: number): void {
    this.#bytes.delete(seq);
  }

  /** The length of the encoded KeyValue, or undefined if the record is small. */
  bytesOf(seq: number): number | undefined {
    return this.#bytes.size === 0 ? undefined : this.#bytes.get(seq);
  }
}
