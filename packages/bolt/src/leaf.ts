/** The leaf page that is being filled: keys and values of a bucket, in order. */
import { copyBytes } from './copy-bytes.js';
import { ELEMENT_BYTES, PAGE_HEADER_BYTES, PageType } from './layout.js';
import type { NewPage, PageOutput } from './page-output.js';

/** More than that and a count of 16 bits would come near its end. */
const ELEMENTS_MAX = 16_384;
/** Part of a run of pages that may stay empty: values that fit badly into one page share several. */
const WASTED_PART_MAX = 1 / 8;

export class Leaf {
  readonly #pageBytes: number;
  /** Keys and values, one after the other. */
  #data: Buffer = Buffer.allocUnsafe(8192);
  #dataBytes = 0;
  /** Of each element: flags, key bytes, value bytes. */
  readonly #sizes: number[] = [];
  #firstKeyBytes = 0;

  constructor(pageBytes: number) {
    this.#pageBytes = pageBytes;
  }

  get count(): number {
    return this.#sizes.length / 3;
  }

  /** Of the page, with its header. */
  get bytes(): number {
    return PAGE_HEADER_BYTES + this.count * ELEMENT_BYTES + this.#dataBytes;
  }

  /** A copy. */
  get firstKey(): Uint8Array {
    return new Uint8Array(this.#data.subarray(0, this.#firstKeyBytes));
  }

  /** Whether the page should be written before an element with so many bytes comes. */
  isFullFor(dataBytes: number): boolean {
    if (this.count === 0) return false;
    const bytes = this.bytes;
    const pageBytes = this.#pageBytes;
    const room = Math.ceil(bytes / pageBytes) * pageBytes;
    if (bytes + ELEMENT_BYTES + dataBytes <= room) return this.count >= ELEMENTS_MAX;
    return room - bytes <= room * WASTED_PART_MAX || this.count >= ELEMENTS_MAX;
  }

  /** The value is in `bytes`, from `start` to `end` (exclusive). */
  add(flags: number, key: Uint8Array, bytes: Uint8Array, start: number, end: number): void {
    const at = this.#dataBytes;
    const valueAt = at + key.length;
    const dataEnd = valueAt + end - start;
    if (dataEnd > this.#data.length) this.#grow(dataEnd);
    copyBytes(key, 0, key.length, this.#data, at);
    copyBytes(bytes, start, end, this.#data, valueAt);
    if (this.#sizes.length === 0) this.#firstKeyBytes = key.length;
    this.#sizes.push(flags, key.length, end - start);
    this.#dataBytes = dataEnd;
  }

  /** Writes the page, and begins the next one. Returns its number. */
  write(output: PageOutput): number {
    const page = output.add(PageType.leaf, this.count, this.bytes);
    this.fill(page);
    return page.id;
  }

  /** Writes elements and data behind the header of `page`, and begins anew. */
  fill({ bytes, start }: NewPage): void {
    const sizes = this.#sizes;
    const dataBytes = this.#dataBytes;
    const view = new DataView(bytes.buffer, bytes.byteOffset);
    let element = start + PAGE_HEADER_BYTES;
    let data = element + this.count * ELEMENT_BYTES;
    this.#data.copy(bytes, data, 0, dataBytes);
    for (let i = 0; i < sizes.length; i += 3) {
      const keyBytes = sizes[i + 1] ?? 0;
      const valueBytes = sizes[i + 2] ?? 0;
      view.setUint32(element, sizes[i] ?? 0, true);
      view.setUint32(element + 4, data - element, true);
      view.setUint32(element + 8, keyBytes, true);
      view.setUint32(element + 12, valueBytes, true);
      element += ELEMENT_BYTES;
      data += keyBytes + valueBytes;
    }
    sizes.length = 0;
    this.#dataBytes = 0;
  }

  #grow(bytes: number): void {
    const data = Buffer.allocUnsafe(Math.max(bytes, 2 * this.#data.length));
    this.#data.copy(data, 0, 0, this.#dataBytes);
    this.#data = data;
  }
}
