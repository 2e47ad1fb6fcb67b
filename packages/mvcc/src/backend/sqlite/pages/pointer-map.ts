/**
 * Builds SQLite's pointer map, which records the parent of each page so that incremental vacuum can move the page. A
 * map page precedes each group of pages and has five bytes for each of them. See "Pointer Map or Ptrmap Pages" at
 * https://sqlite.org/fileformat2.html.
 */
import { writePointer } from './page-format.js';

/** The page types of the pointer map. In an entry, the type is followed by the number of the parent page. */
export const PageUse = {
  /** The root page of a B-tree, which has no parent. */
  root: 1,
  /** The first overflow page of a cell. Its parent is the page that holds the cell. */
  firstOverflow: 3,
  /** A later overflow page. Its parent is the previous overflow page. */
  overflow: 4,
  /** A B-tree page other than the root. Its parent is the page above it in the tree. */
  node: 5,
} as const;

const ENTRY_BYTES = 5;
const FIRST_MAP = 2;
/** The file offset that SQLite uses for its locks. The page that contains it never holds data. */
const LOCKED_BYTE = 2 ** 30;

export class PointerMap {
  readonly #pageBytes: number;
  readonly #read: (page: number) => Uint8Array;
  readonly #maps = new Map<number, Uint8Array>();

  /** `read` returns the current contents of a map page, so that its existing entries are preserved. */
  constructor(pageBytes: number, read: (page: number) => Uint8Array) {
    this.#pageBytes = pageBytes;
    this.#read = read;
  }

  /** Whether the page is a map page or the lock page, neither of which can hold data. */
  isReserved(page: number): boolean {
    return page === this.#lockedPage || page === this.#mapOf(page);
  }

  set(page: number, use: number, pointer: number): void {
    const place = this.#mapOf(page);
    let map = this.#maps.get(place);
    if (map === undefined) this.#maps.set(place, (map = this.#read(place)));
    const at = (page - place - 1) * ENTRY_BYTES;
    map[at] = use;
    writePointer(map, at + 1, pointer);
  }

  /** The map pages that were changed and have to be written. */
  get changed(): Iterable<readonly [page: number, bytes: Uint8Array]> {
    return this.#maps;
  }

  get #lockedPage(): number {
    return LOCKED_BYTE / this.#pageBytes + 1;
  }

  /** Returns the number of the map page that holds the entry for `page`. */
  #mapOf(page: number): number {
    const groupPages = Math.floor(this.#pageBytes / ENTRY_BYTES) + 1;
    const place = FIRST_MAP + Math.floor((page - FIRST_MAP) / groupPages) * groupPages;
    return place === this.#lockedPage ? place + 1 : place;
  }
}
