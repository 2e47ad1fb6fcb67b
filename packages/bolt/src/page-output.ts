/**
 * Gives out pages one after the other and writes them in that order, many at a time. What is written is never read back, and only the two
 * meta pages are written out of order, at the end.
 */
import { META_PAGES } from './layout.js';
import type { ByteSink } from './ports.js';

/** Written at once. */
const BUFFER_BYTES = 1024 * 1024;

/** Where a page is to be made: `bytes` from `start` on, where its header is already. What it does not fill are zeros. */
export interface NewPage {
  readonly id: number;
  readonly bytes: Buffer;
  readonly start: number;
}

export class PageOutput {
  readonly pageBytes: number;
  readonly #sink: ByteSink;
  #buffer: Buffer;
  #used = 0;
  /** What comes before `buffer`. */
  #written: number;

  constructor(sink: ByteSink, pageBytes: number) {
    this.#sink = sink;
    this.pageBytes = pageBytes;
    this.#buffer = Buffer.alloc(Math.max(BUFFER_BYTES, pageBytes));
    this.#written = META_PAGES * pageBytes;
  }

  /** All pages so far. */
  get pageCount(): number {
    return this.bytes / this.pageBytes;
  }

  get bytes(): number {
    return this.#written + this.#used;
  }

  /** The next page, for so many bytes: longer than one if they need it. To be filled before the next call. */
  add(type: number, count: number, bytes: number): NewPage {
    const pages = Math.ceil(bytes / this.pageBytes);
    const size = pages * this.pageBytes;
    if (this.#used + size > this.#buffer.length) this.flush(size);
    const page: NewPage = { id: this.pageCount, bytes: this.#buffer, start: this.#used };
    this.#used += size;
    // What was written before is still there, and the end of the page may stay empty.
    this.#buffer.fill(0, page.start + bytes, this.#used);
    writePageHeader(page, type, count, pages - 1);
    return page;
  }

  /** Writes what is only here yet. */
  flush(needed = 0): void {
    if (this.#used > 0) this.#sink.write(this.#buffer.subarray(0, this.#used), this.#written);
    this.#written += this.#used;
    if (needed > this.#buffer.length) this.#buffer = Buffer.alloc(needed);
    this.#used = 0;
  }
}

export function writePageHeader(
  { id, bytes, start }: NewPage,
  type: number,
  count: number,
  overflow: number,
): void {
  bytes.writeUInt32LE(id % 2 ** 32, start);
  bytes.writeUInt32LE(Math.floor(id / 2 ** 32), start + 4);
  bytes.writeUInt16LE(type, start + 8);
  bytes.writeUInt16LE(count, start + 10);
  bytes.writeUInt32LE(overflow, start + 12);
}
