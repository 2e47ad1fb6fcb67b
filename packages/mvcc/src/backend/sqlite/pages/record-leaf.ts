/**
 * Builds one leaf page of the table `record` in SQLite's format. Cells are filled in from the end of the page. See "B-tree Pages" and
 * "Record Format" at https://sqlite.org/fileformat2.html.
 *
 * ```
 *   leaf:  0x0d (1) | 0 (2) | cell count (2) | offset of the cells (2) | 0 (1) | offset of each cell (2) | free | cells
 *   cell:  payload bytes | seq | header bytes | 0 | type of head | type of tail | head, tail [| first overflow page (4)]
 * ```
 *
 * The serial type of a blob of n bytes is 2n + 12. That of the column `seq` is 0 (NULL), because its value is the cell's rowid.
 */
import { varintSize } from '@kv/wire';
import { localBytes, POINTER_BYTES, writeNumber } from './page-format.js';

const LEAF_TYPE = 0x0d;
const LEAF_HEADER_BYTES = 8;
const PLACE_BYTES = 2;
const FIRST_BLOB_TYPE = 12;
export class RecordLeaf {
  readonly bytes: Uint8Array;
  cells = 0;
  /** The sequence number of the last record that was placed. */
  lastSeq = 0;
  /**
   * The offset in this page at which the last cell's payload ends. If the payload overflows, the pointer to its first
   * overflow page goes here.
   */
  localEnd = 0;
  #start: number;

  constructor(pageBytes: number) {
    this.bytes = new Uint8Array(pageBytes);
    this.#start = pageBytes;
  }

  /**
   * Writes a B-tree cell except for the bytes of the record itself (its head and tail), and returns the offset for
   * those. Returns undefined if the page has no room for the cell.
   */
  place(seq: number, headBytes: number, tailBytes: number): number | undefined {
    const headType = 2 * headBytes + FIRST_BLOB_TYPE;
    const tailType = 2 * tailBytes + FIRST_BLOB_TYPE;
    // The length field of SQLite's record header takes one byte, because the three serial types take at most 19 bytes.
    const headerBytes = 2 + varintSize(headType) + varintSize(tailType);
    const payload = headerBytes + headBytes + tailBytes;
    const local = localBytes(payload, this.bytes.length);
    const cellBytes =
      varintSize(payload) + varintSize(seq) + local + (local < payload ? POINTER_BYTES : 0);
    const start = this.#start - cellBytes;
    if (start < LEAF_HEADER_BYTES + PLACE_BYTES * (this.cells + 1)) return undefined;
    const { bytes } = this;
    let at = writeNumber(bytes, writeNumber(bytes, start, payload), seq);
    bytes[at] = headerBytes;
    bytes[at + 1] = 0;
    at = writeNumber(bytes, writeNumber(bytes, at + 2, headType), tailType);
    this.localEnd = start + cellBytes - (local < payload ? POINTER_BYTES : 0);
    const place = LEAF_HEADER_BYTES + PLACE_BYTES * this.cells++;
    bytes[place] = start >>> 8;
    bytes[place + 1] = start;
    this.#start = start;
    this.lastSeq = seq;
    return at;
  }

  /** Writes the page header, zeroes the free space, and returns the page. */
  seal(): Uint8Array {
    const bytes = this.bytes;
    const cells = this.cells;
    const start = this.#start;
    bytes.fill(0, LEAF_HEADER_BYTES + PLACE_BYTES * cells, start);
    bytes[0] = LEAF_TYPE;
    bytes[3] = cells >>> 8;
    bytes[4] = cells;
    // SQLite stores the offset 65,536 as 0, which the truncation to two bytes does here.
    bytes[5] = start >>> 8;
    bytes[6] = start;
    return bytes;
  }

  clear(): void {
    this.cells = 0;
    this.#start = this.bytes.length;
  }
}
