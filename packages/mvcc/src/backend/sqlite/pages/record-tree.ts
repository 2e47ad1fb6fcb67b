/**
 * Builds the B-tree of the table `record` for a new database, in SQLite's page format. Records arrive in key order, so
 * each leaf is filled and written once, and the interior pages are written at the end. This takes a tenth of the 2.7 µs
 * that an INSERT costs.
 *
 * All pages are appended to the file except the root, whose page number is fixed in the schema.
 */
import { invariant, varintSize } from '@kv/wire';
import type { AppendedPages } from './appended-pages.js';
import { POINTER_BYTES, writeNumber, writePointer } from './page-format.js';
import { PageUse, type PointerMap } from './pointer-map.js';
import { RecordLeaf } from './record-leaf.js';

const NODE_TYPE = 0x05;
const NODE_HEADER_BYTES = 12;
const PLACE_BYTES = 2;

/** The pages of one level of the tree, and the highest sequence number under each of them. */
interface Level {
  readonly pages: number[];
  readonly lastSeqs: number[];
}

export class RecordTree {
  /** The buffer that the offset returned by `place` refers to. It is valid until the next call of `place`. */
  bytes: Uint8Array;
  readonly #pages: AppendedPages;
  readonly #map: PointerMap;
  readonly #pageBytes: number;
  readonly #leaf: RecordLeaf;
  readonly #leaves: Level = { pages: [], lastSeqs: [] };
  /** A scratch buffer for a record that needs overflow pages. */
  #large: Uint8Array = new Uint8Array(0);
  /** The size of the record in the scratch buffer, or 0 if the buffer is empty. */
  #largeBytes = 0;
  /** The offset in the leaf at which the record in the scratch buffer begins. */
  #largeAt = 0;
  /** The first overflow page of each cell in the current leaf that has one. */
  readonly #firstOverflows: number[] = [];

  constructor(pages: AppendedPages, map: PointerMap, pageBytes: number) {
    this.#pages = pages;
    this.#map = map;
    this.#pageBytes = pageBytes;
    this.#leaf = new RecordLeaf(pageBytes);
    this.bytes = this.#leaf.bytes;
  }

  /** Whether all records so far are in one leaf. */
  get hasOneLeaf(): boolean {
    return this.#leaves.pages.length === 0;
  }

  /**
   * Reserves room for a record and returns its offset in `bytes`. The caller must write the record's head (key and
   * revisions) and then its tail (value) there before any other call. `seq` must increase.
   */
  place(seq: number, headBytes: number, tailBytes: number): number {
    const leaf = this.#leaf;
    if (this.#largeBytes > 0) this.#spill();
    invariant(seq > leaf.lastSeq, 'records are loaded in their order', { seq });
    let at = leaf.place(seq, headBytes, tailBytes);
    if (at === undefined) {
      this.#endLeaf();
      at = leaf.place(seq, headBytes, tailBytes);
      invariant(at !== undefined, 'an empty leaf has room for a cell', { headBytes, tailBytes });
    }
    const size = headBytes + tailBytes;
    if (at + size <= leaf.localEnd) {
      this.bytes = leaf.bytes;
      return at;
    }
    if (this.#large.length < size) this.#large = new Uint8Array(size);
    this.bytes = this.#large;
    this.#largeBytes = size;
    this.#largeAt = at;
    return 0;
  }

  /**
   * Writes the remaining pages, and returns the contents of the root page, which the caller writes as page number
   * `root`.
   */
  finish(root: number): Uint8Array {
    if (this.#largeBytes > 0) this.#spill();
    if (this.#leaves.pages.length === 0) {
      this.#pointFrom(root);
      return this.#leaf.seal();
    }
    if (this.#leaf.cells > 0) this.#endLeaf();
    let level = this.#leaves;
    // An interior page has room for this many children: one per cell, assuming the longest key in each, plus the
    // right-most child.
    const cellBytes = PLACE_BYTES + POINTER_BYTES + varintSize(this.#leaf.lastSeq);
    const childrenMax = Math.floor((this.#pageBytes - NODE_HEADER_BYTES) / cellBytes) + 1;
    while (level.pages.length > childrenMax) level = this.#addLevel(level, childrenMax);
    const bytes = new Uint8Array(this.#pageBytes);
    this.#writeNode(bytes, level, 0, level.pages.length, root);
    return bytes;
  }

  /** Moves the record from the scratch buffer into the leaf and its overflow pages. */
  #spill(): void {
    const large = this.#large;
    const largeBytes = this.#largeBytes;
    const largeAt = this.#largeAt;
    const leaf = this.#leaf;
    const pages = this.#pages;
    const pageBytes = this.#pageBytes;
    const map = this.#map;
    let done = leaf.localEnd - largeAt;
    leaf.bytes.set(large.subarray(0, done), largeAt);
    writePointer(leaf.bytes, leaf.localEnd, pages.next);
    this.#firstOverflows.push(pages.next);
    for (let before = 0; done < largeBytes;) {
      const page = pages.begin();
      if (before > 0) map.set(page, PageUse.overflow, before);
      before = page;
      const end = Math.min(largeBytes, done + pageBytes - POINTER_BYTES);
      writePointer(pages.bytes, pages.at, end < largeBytes ? pages.next : 0);
      pages.bytes.set(large.subarray(done, end), pages.at + POINTER_BYTES);
      pages.bytes.fill(0, pages.at + POINTER_BYTES + end - done, pages.at + pageBytes);
      done = end;
    }
    this.#largeBytes = 0;
  }

  #endLeaf(): void {
    const leaf = this.#leaf;
    const leaves = this.#leaves;
    const pages = this.#pages;
    const page = pages.begin();
    pages.bytes.set(leaf.seal(), pages.at);
    leaves.pages.push(page);
    leaves.lastSeqs.push(leaf.lastSeq);
    this.#pointFrom(page);
    leaf.clear();
  }

  /**
   * Records in SQLite's pointer map that `page`, the current leaf, is the parent of the first overflow page of each of
   * its cells.
   */
  #pointFrom(page: number): void {
    for (const first of this.#firstOverflows) this.#map.set(first, PageUse.firstOverflow, page);
    this.#firstOverflows.length = 0;
  }

  /**
   * Writes the interior pages above one level. The children are spread evenly, because SQLite does not allow an
   * interior page with a single child.
   */
  #addLevel(below: Level, childrenMax: number): Level {
    const level: Level = { pages: [], lastSeqs: [] };
    const children = below.pages.length;
    const nodes = Math.ceil(children / childrenMax);
    for (let node = 0; node < nodes; node++) {
      const from = Math.floor((node * children) / nodes);
      const to = Math.floor(((node + 1) * children) / nodes);
      const page = this.#pages.begin();
      const { bytes, at } = this.#pages;
      this.#writeNode(bytes.subarray(at, at + this.#pageBytes), below, from, to, page);
      level.pages.push(page);
      level.lastSeqs.push(below.lastSeqs[to - 1] ?? 0);
    }
    return level;
  }

  /**
   * Writes an interior page whose children are the pages at positions `from` to `to` (exclusive) of the level below.
   */
  #writeNode(bytes: Uint8Array, below: Level, from: number, to: number, page: number): void {
    bytes.fill(0);
    let start = this.#pageBytes;
    for (let i = from; i < to; i++) {
      const child = below.pages[i] ?? 0;
      this.#map.set(child, PageUse.node, page);
      if (i === to - 1) {
        writePointer(bytes, NODE_HEADER_BYTES - POINTER_BYTES, child);
        break;
      }
      const lastSeq = below.lastSeqs[i] ?? 0;
      start -= POINTER_BYTES + varintSize(lastSeq);
      writePointer(bytes, start, child);
      writeNumber(bytes, start + POINTER_BYTES, lastSeq);
      const place = NODE_HEADER_BYTES + PLACE_BYTES * (i - from);
      bytes[place] = start >>> 8;
      bytes[place + 1] = start;
    }
    const cells = to - from - 1;
    bytes[0] = NODE_TYPE;
    bytes[3] = cells >>> 8;
    bytes[4] = cells;
    bytes[5] = start >>> 8;
    bytes[6] = start;
  }
}
