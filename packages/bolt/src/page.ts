/**
 * A page as it was read, after everything in it was checked: past this gateway nothing needs to be. The bytes of the format have no
 * checksums, so what can be known is that numbers fit into the page and into the file, and that keys rise.
 */
import { compareBytes } from './compare.js';
import { damaged } from './errors.js';
import { ELEMENT_BYTES, META_PAGES, PAGE_HEADER_BYTES, PageType } from './layout.js';

/** What a page is checked against. */
export interface PagePlace {
  /** Names the file. */
  readonly name: string;
  readonly pageBytes: number;
  readonly pageCount: number;
}

export interface PageHeader {
  readonly id: number;
  readonly type: number;
  readonly count: number;
  readonly overflow: number;
}

/** Throws what is wrong with the page header in `bytes`, which is to be that of page `id`. BoltError `damaged`. */
export function readHeader(place: PagePlace, id: number, bytes: Buffer): PageHeader {
  const found = bytes.readUInt32LE(0) + bytes.readUInt32LE(4) * 2 ** 32;
  const type = bytes.readUInt16LE(8);
  const overflow = bytes.readUInt32LE(12);
  if (found !== id) throw damaged(place.name, id, `it says that it is page ${found}`);
  if (id + overflow >= place.pageCount) {
    throw damaged(place.name, id, `it ends behind the ${place.pageCount} pages of the file`);
  }
  return { id, type, count: bytes.readUInt16LE(10), overflow };
}

/** A leaf or a branch. Keys and values are views of memory that is never written again. */
export class TreePage {
  readonly id: number;
  readonly isLeaf: boolean;
  readonly count: number;
  /** By how many pages it is longer than one. */
  readonly overflow: number;
  /** As it was read, for those who know where to look: a {@link BoltCursor}. */
  readonly bytes: Buffer;
  readonly #view: DataView;
  readonly #where: PagePlace;

  /** Checks `bytes`, all of the page. BoltError `damaged`. */
  constructor(where: PagePlace, { id, type, count, overflow }: PageHeader, bytes: Buffer) {
    this.#where = where;
    this.id = id;
    this.isLeaf = type === PageType.leaf;
    this.count = count;
    this.overflow = overflow;
    this.bytes = bytes;
    this.#view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    if (!this.isLeaf && type !== PageType.branch) {
      throw this.damaged(`a leaf or a branch is expected, and its type is ${type}`);
    }
    if (!this.isLeaf && count === 0) throw this.damaged('a branch without children');
    if (PAGE_HEADER_BYTES + count * ELEMENT_BYTES > bytes.length) {
      throw this.damaged(`${count} elements do not fit into it`);
    }
    // Elements that overlap would let a small page yield, and compare, a quadratic number of bytes.
    let usedBytes = 0;
    for (let i = 0; i < count; i++) {
      this.#check(i);
      usedBytes += this.keyBytes(i) + (this.isLeaf ? this.valueBytes(i) : 0);
      if (usedBytes > bytes.length) throw this.damaged(`element ${i} overlaps another one`);
    }
  }

  keyAt(index: number): Uint8Array {
    const start = this.keyStart(index);
    return this.#part(start, start + this.keyBytes(index));
  }

  valueAt(index: number): Uint8Array {
    const start = this.keyStart(index) + this.keyBytes(index);
    return this.#part(start, start + this.valueBytes(index));
  }

  flagsAt(index: number): number {
    return this.#view.getUint32(this.#element(index), true);
  }

  childAt(index: number): number {
    const at = this.#element(index) + 8;
    return this.#view.getUint32(at, true) + this.#view.getUint32(at + 4, true) * 2 ** 32;
  }

  /** The first element whose key is not below `key`. */
  lowerBound(key: Uint8Array): number {
    let low = 0;
    let high = this.count;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#compareKey(middle, key) < 0) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** Its keys must be within what the branch above it says. `to` is exclusive. */
  checkRange(from: Uint8Array | undefined, to: Uint8Array | undefined): void {
    if (this.count === 0) return;
    if (from !== undefined && this.#compareKey(0, from) < 0) {
      throw this.damaged('its first key is below the one that leads to it');
    }
    if (to !== undefined && this.#compareKey(this.count - 1, to) >= 0) {
      throw this.damaged('its last key belongs to the page after it');
    }
  }

  damaged(reason: string): Error {
    return damaged(this.#where.name, this.id, reason);
  }

  #compareKey(index: number, key: Uint8Array): number {
    const start = this.keyStart(index);
    return compareBytes(this.bytes, start, start + this.keyBytes(index), key, 0, key.length);
  }

  #part(start: number, end: number): Uint8Array {
    return new Uint8Array(this.bytes.buffer, this.bytes.byteOffset + start, end - start);
  }

  #check(index: number): void {
    const start = this.keyStart(index);
    const end = start + this.keyBytes(index);
    if (end + (this.isLeaf ? this.valueBytes(index) : 0) > this.bytes.length) {
      throw this.damaged(`element ${index} reaches behind its end`);
    }
    if (!this.isLeaf) {
      const child = this.childAt(index);
      if (child < META_PAGES || child >= this.#where.pageCount) {
        throw this.damaged(`element ${index} leads to page ${child} of ${this.#where.pageCount}`);
      }
    }
    if (index === 0) return;
    const before = this.keyStart(index - 1);
    const beforeEnd = before + this.keyBytes(index - 1);
    if (compareBytes(this.bytes, before, beforeEnd, this.bytes, start, end) >= 0) {
      throw this.damaged(`the key of element ${index} is not above the one before it`);
    }
  }

  #element(index: number): number {
    return PAGE_HEADER_BYTES + index * ELEMENT_BYTES;
  }

  keyStart(index: number): number {
    const element = this.#element(index);
    return element + this.#view.getUint32(element + (this.isLeaf ? 4 : 0), true);
  }

  keyBytes(index: number): number {
    return this.#view.getUint32(this.#element(index) + (this.isLeaf ? 8 : 4), true);
  }

  valueBytes(index: number): number {
    return this.#view.getUint32(this.#element(index) + 12, true);
  }
}
