/** Reads pages out of a file, checked. Where one follows the other, as they mostly do, some are read at once. */
import { damaged } from './errors.js';
import { META_PAGES, PAGE_HEADER_BYTES, PageType } from './layout.js';
import type { Meta } from './meta.js';
import { readHeader, TreePage, type PageHeader, type PagePlace } from './page.js';
import type { ByteSource } from './ports.js';

/** How much is read at once, in the end. */
const AHEAD_BYTES_MAX = 256 * 1024;

interface ReadPage {
  readonly header: PageHeader;
  readonly bytes: Buffer;
}

export class PageReader implements PagePlace {
  readonly name: string;
  readonly pageBytes: number;
  readonly pageCount: number;
  readonly #source: ByteSource;
  /** Pages that were read last, from `aheadFrom` on. */
  #ahead: Uint8Array = new Uint8Array(0);
  #aheadFrom = 0;
  /** Behind the page that was last read alone. */
  #following = 0;

  constructor(source: ByteSource, { pageBytes, pageCount }: Meta) {
    this.#source = source;
    this.name = source.name;
    this.pageBytes = pageBytes;
    this.pageCount = pageCount;
  }

  /** BoltError `damaged`. */
  read(id: number): TreePage;
  /** The same, but looks only at the header unless `admits` returns true for it. */
  read(id: number, admits: (header: PageHeader) => boolean): TreePage | undefined;
  read(id: number, admits?: (header: PageHeader) => boolean): TreePage | undefined {
    const first = this.#readFirst(id);
    if (admits?.(first.header) === false) return undefined;
    return new TreePage(this, first.header, this.#rest(first));
  }

  /** The pages that the free list names. BoltError `damaged`. */
  readFreeList(id: number): { readonly header: PageHeader; readonly free: readonly number[] } {
    const { header, bytes } = this.#readWhole(id);
    if (header.type !== PageType.freeList) {
      throw damaged(this.name, id, `the free list is expected, and its type is ${header.type}`);
    }
    // A count that is too large for the header stands before the list.
    const isLong = header.count === 0xffff;
    const at = PAGE_HEADER_BYTES + (isLong ? 8 : 0);
    const count = isLong ? Number(bytes.readBigUInt64LE(PAGE_HEADER_BYTES)) : header.count;
    if (at + count * 8 > bytes.length) {
      throw damaged(this.name, id, `${count} free pages do not fit into it`);
    }
    const free = Array.from({ length: count }, (_, i) => Number(bytes.readBigUInt64LE(at + i * 8)));
    return { header, free };
  }

  #readWhole(id: number): ReadPage {
    const first = this.#readFirst(id);
    return { header: first.header, bytes: this.#rest(first) };
  }

  /** All bytes of the page whose first part has been read. */
  #rest({ header, bytes }: ReadPage): Buffer {
    return header.overflow === 0 ? bytes : this.#bytesAt(header.id, header.overflow + 1);
  }

  #readFirst(id: number): ReadPage {
    if (id < META_PAGES || id >= this.pageCount) {
      throw damaged(this.name, id, `something leads to it, and there are ${this.pageCount} pages`);
    }
    const bytes = this.#bytesAt(id, 1);
    return { header: readHeader(this, id, bytes), bytes };
  }

  #bytesAt(id: number, pages: number): Buffer {
    const ahead = this.#ahead;
    const pageBytes = this.pageBytes;
    const length = pages * pageBytes;
    const start = (id - this.#aheadFrom) * pageBytes;
    if (start >= 0 && start + length <= ahead.length) return bufferOf(ahead, start, length);
    if (start !== ahead.length && id !== this.#following) {
      this.#following = id + pages;
      return bufferOf(this.#source.read(id * pageBytes, length), 0, length);
    }
    const wanted = 2 * (start === ahead.length ? ahead.length : pageBytes);
    const rest = (this.pageCount - id) * pageBytes;
    const bytes = Math.max(length, Math.min(wanted, AHEAD_BYTES_MAX, rest));
    this.#ahead = this.#source.read(id * pageBytes, bytes);
    this.#aheadFrom = id;
    return bufferOf(this.#ahead, 0, length);
  }
}

function bufferOf(bytes: Uint8Array, start: number, length: number): Buffer {
  return Buffer.from(bytes.buffer, bytes.byteOffset + start, length);
}
