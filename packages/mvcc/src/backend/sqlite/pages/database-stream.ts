/**
 * Produces an SQLite database from front to back: a skeleton that has everything except the records, followed by the pages of the records.
 * A few pages depend on what comes after them: the header, the root of the table, and the pointer map. A first pass over the sizes of the
 * records therefore computes those, and the second pass puts them in as their turn comes.
 */
import type { Buffer } from 'node:buffer';
import { readFileSync } from 'node:fs';
import type { Database } from 'better-sqlite3';
import type { StreamStep } from '../../image-form.js';
import { copyBytes } from '../copy-bytes.js';
import { AppendedPages } from './appended-pages.js';
import { setPageCount } from './page-format.js';
import { PointerMap } from './pointer-map.js';
import { RecordTree } from './record-tree.js';

const CHUNK_BYTES = 1024 * 1024;
/** The first pass lets its caller cancel it after this many records. */
const SIZING_STEP_RECORDS = 50_000;

/** A record as SQLite stores it. Its head begins at `bytes[start]`, and its tail follows. */
export interface StoredRecord {
  readonly seq: number;
  readonly bytes: Uint8Array;
  readonly start: number;
  readonly headBytes: number;
  readonly tailBytes: number;
}

export interface StreamedRecords {
  /** The sequence number and the lengths of the two parts of each record, in order. */
  sizes(): Iterable<readonly [seq: number, headBytes: number, tailBytes: number]>;
  /** The same records with their bytes. */
  records(): Iterable<StoredRecord>;
}

/** One pass over the records, which lays out their pages behind the skeleton. */
class Layout {
  readonly tree: RecordTree;
  readonly pages: AppendedPages;
  readonly map: PointerMap;

  constructor(skeleton: Buffer, pageBytes: number, write: (pages: Uint8Array, at: number) => void) {
    const pageCount = skeleton.length / pageBytes;
    const buffer = new Uint8Array(CHUNK_BYTES);
    const file = {
      take: () => buffer,
      write: (part: Uint8Array, length: number, at: number) => {
        write(part.subarray(0, length), at);
      },
    };
    this.map = new PointerMap(pageBytes, (page) => pageOf(skeleton, page, pageBytes));
    this.pages = new AppendedPages({
      file,
      pageBytes,
      pageCount,
      pagesMax: Infinity,
      map: this.map,
    });
    this.tree = new RecordTree(this.pages, this.map, pageBytes);
  }

  add({ seq, bytes, start, headBytes, tailBytes }: StoredRecord): void {
    const at = this.tree.place(seq, headBytes, tailBytes);
    copyBytes(bytes, start, start + headBytes + tailBytes, this.tree.bytes, at);
  }
}

/** Returns a copy of a page, which has only zeros if it lies beyond the file. */
function pageOf(file: Buffer, page: number, pageBytes: number): Uint8Array {
  const bytes = new Uint8Array(pageBytes);
  bytes.set(file.subarray((page - 1) * pageBytes, page * pageBytes));
  return bytes;
}

export function* streamPages(
  database: Database,
  source: StreamedRecords,
): Generator<StreamStep, void> {
  const ask = (text: string): number => Number(database.prepare(text).pluck().get());
  const pageBytes = ask('PRAGMA page_size');
  const root = ask(`SELECT rootpage FROM sqlite_schema WHERE name = 'record'`);
  // Closing this descriptor drops SQLite's locks on the skeleton, which does no harm, because nothing writes to that file any more.
  const skeleton = readFileSync(database.name);

  const sizing = new Layout(skeleton, pageBytes, () => undefined);
  const firstRecords = source.records()[Symbol.iterator]();
  let count = 0;
  for (const [seq, headBytes, tailBytes] of source.sizes()) {
    // If all records fit into one leaf, that leaf is the root, which needs their bytes.
    const first = sizing.tree.hasOneLeaf ? firstRecords.next() : undefined;
    if (first?.done === false) sizing.add(first.value);
    else sizing.tree.place(seq, headBytes, tailBytes);
    if (++count % SIZING_STEP_RECORDS === 0) yield 'sizing';
  }
  const rootPage = sizing.tree.finish(root);
  const header = pageOf(skeleton, 1, pageBytes);
  setPageCount(header, sizing.pages.pageCount);
  const known = new Map([[1, header], [root, rootPage], ...sizing.map.changed]);
  yield sizing.pages.pageCount * pageBytes;

  const chunks: Uint8Array[] = [];
  const write = (pages: Uint8Array, at: number): void => {
    const chunk = new Uint8Array(pages);
    for (let offset = 0; offset < chunk.length; offset += pageBytes) {
      const page = known.get((at + offset) / pageBytes + 1);
      if (page !== undefined) chunk.set(page, offset);
    }
    if (chunk.length > 0) chunks.push(chunk);
  };
  for (let at = 0; at < skeleton.length; at += CHUNK_BYTES) {
    write(skeleton.subarray(at, at + CHUNK_BYTES), at);
    yield* chunks.splice(0);
  }
  const layout = new Layout(skeleton, pageBytes, write);
  for (const record of source.records()) {
    layout.add(record);
    if (chunks.length > 0) yield* chunks.splice(0);
  }
  layout.tree.finish(root);
  layout.pages.finish();
  yield* chunks;
}
