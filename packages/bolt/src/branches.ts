/**
 * The branch pages above the leaves of one bucket, a page under way for each level. Each has two children at least, which bbolt relies on
 * when it removes keys: so a page that is full is written without its last two children, and the next one begins with them.
 */
import { ELEMENT_BYTES, PAGE_HEADER_BYTES, PageType } from './layout.js';
import type { PageOutput } from './page-output.js';

const CHILDREN_MIN = 2;

interface Child {
  readonly firstKey: Uint8Array;
  readonly page: number;
}

interface Level {
  readonly children: Child[];
  /** Of a page with all of them. */
  bytes: number;
}

export class Branches {
  readonly #output: PageOutput;
  /** From the leaves upwards. */
  readonly #levels: Level[] = [];

  constructor(output: PageOutput) {
    this.#output = output;
  }

  /** A page of the level below, behind all earlier ones. */
  add(firstKey: Uint8Array, page: number, at = 0): void {
    const level = (this.#levels[at] ??= { children: [], bytes: PAGE_HEADER_BYTES });
    level.children.push({ firstKey, page });
    level.bytes += ELEMENT_BYTES + firstKey.length;
    const isFull = level.bytes > this.#output.pageBytes;
    if (isFull && level.children.length >= 2 * CHILDREN_MIN) {
      this.#write(level, at, level.children.length - CHILDREN_MIN);
    }
  }

  /** Writes what is left. Returns the page of the root. */
  finish(): number {
    for (let at = 0; ; at++) {
      const level = this.#levels[at];
      const [only, second] = level?.children ?? [];
      if (level === undefined || only === undefined) throw new Error('a bucket has a leaf');
      if (second === undefined) return only.page;
      this.#write(level, at, level.children.length);
    }
  }

  /** Writes a page with the first `count` children, which leave the level. */
  #write(level: Level, at: number, count: number): void {
    const children = level.children.splice(0, count);
    const table = count * ELEMENT_BYTES;
    const size = children.reduce(
      (sum, { firstKey }) => sum + firstKey.length,
      PAGE_HEADER_BYTES + table,
    );
    level.bytes -= size - PAGE_HEADER_BYTES;
    const { id, bytes, start } = this.#output.add(PageType.branch, count, size);
    let element = start + PAGE_HEADER_BYTES;
    let data = element + table;
    for (const { firstKey, page } of children) {
      bytes.writeUInt32LE(data - element, element);
      bytes.writeUInt32LE(firstKey.length, element + 4);
      bytes.writeUInt32LE(page % 2 ** 32, element + 8);
      bytes.writeUInt32LE(Math.floor(page / 2 ** 32), element + 12);
      bytes.set(firstKey, data);
      element += ELEMENT_BYTES;
      data += firstKey.length;
    }
    this.add(children[0]?.firstKey ?? new Uint8Array(0), id, at + 1);
  }
}
