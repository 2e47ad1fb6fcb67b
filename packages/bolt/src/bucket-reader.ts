/** A bucket of a database: its pairs in order, a page in memory for each level. */
import { BoltCursor } from './cursor.js';
import { BUCKET_FLAG, BUCKET_HEADER_BYTES, PAGE_HEADER_BYTES, PageType } from './layout.js';
import { TreePage } from './page.js';
import type { PageReader } from './page-reader.js';

/** 2 children each would be enough for 2^64 pages. What is deeper leads back to itself. */
const DEPTH_MAX = 64;

/** Key and value are views of memory that is never written again, a whole page each: copy what is kept for long. */
export interface BoltEntry {
  readonly key: Uint8Array;
  /** Of a bucket, what describes it. */
  readonly value: Uint8Array;
  /** Whether the key is the name of a bucket. */
  readonly isBucket: boolean;
}

/** A branch on the way from the root to a leaf. */
interface Branch {
  readonly page: TreePage;
  /** What all keys below it are below. */
  readonly to: Uint8Array | undefined;
  /** The child that comes next. */
  next: number;
}

/** All methods read the file, and throw BoltError `damaged`, `io`. */
export class BoltBucket {
  readonly #pages: PageReader;
  readonly #root: number | TreePage;

  constructor(pages: PageReader, root: number | TreePage) {
    this.#pages = pages;
    this.#root = root;
  }

  /** All entries from key `from` on, inclusive. */
  *entries(from?: Uint8Array): Generator<BoltEntry, void, undefined> {
    for (const page of this.#leaves(from)) {
      const first = from === undefined ? 0 : page.lowerBound(from);
      for (let index = first; index < page.count; index++) yield entryAt(page, index);
    }
  }

  /** The same as places in pages. */
  cursor(): BoltCursor {
    return new BoltCursor(this.#leaves(undefined));
  }

  get(key: Uint8Array): Uint8Array | undefined {
    const found = this.#find(key);
    return found === undefined || found.isBucket ? undefined : found.value;
  }

  /** The bucket of this name inside of this one. */
  bucket(name: Uint8Array): BoltBucket | undefined {
    const found = this.#find(name);
    return found?.isBucket === true ? this.open(found) : undefined;
  }

  /** The bucket that an entry of this one names. */
  open({ value }: BoltEntry): BoltBucket {
    const bytes = Buffer.from(value.buffer, value.byteOffset, value.length);
    const page = bytes.length < BUCKET_HEADER_BYTES ? 0 : Number(bytes.readBigUInt64LE());
    return new BoltBucket(this.#pages, page === 0 ? this.#inlinePage(bytes) : page);
  }

  /** The entry with the highest key. */
  last(): BoltEntry | undefined {
    let page = this.#rootPage();
    for (let depth = 0, pagesLeft = this.#pages.pageCount; !page.isLeaf; depth++) {
      pagesLeft = spend(pagesLeft, page);
      page = this.#child(page, page.count - 1, undefined, depth);
    }
    return page.count === 0 ? undefined : entryAt(page, page.count - 1);
  }

  /** The number of its root page; 0 if it lies inside of another page. */
  get rootId(): number {
    return typeof this.#root === 'number' ? this.#root : 0;
  }

  #find(key: Uint8Array): BoltEntry | undefined {
    const { value: entry } = this.entries(key).next();
    return entry !== undefined && Buffer.compare(entry.key, key) === 0 ? entry : undefined;
  }

  *#leaves(from: Uint8Array | undefined): Generator<TreePage, void, undefined> {
    const path: Branch[] = [];
    let isFirst = true;
    let pagesLeft = this.#pages.pageCount;
    for (let page: TreePage | undefined = this.#rootPage(), to: Uint8Array | undefined; ;) {
      pagesLeft = spend(pagesLeft, page);
      if (page.isLeaf) {
        yield page;
        isFirst = false;
      } else
        path.push({ page, to, next: isFirst && from !== undefined ? childFor(page, from) : 0 });
      while (path.at(-1)?.next === path.at(-1)?.page.count && path.length > 0) path.pop();
      const top = path.at(-1);
      if (top === undefined) return;
      const index = top.next++;
      to = index + 1 < top.page.count ? top.page.keyAt(index + 1) : top.to;
      page = this.#child(top.page, index, to, path.length);
    }
  }

  #rootPage(): TreePage {
    return typeof this.#root === 'number' ? this.#pages.read(this.#root) : this.#root;
  }

  /** `to`: what its keys are below. */
  #child(parent: TreePage, index: number, to: Uint8Array | undefined, depth: number): TreePage {
    if (depth > DEPTH_MAX) throw parent.damaged('the way to it has no end');
    const child = this.#pages.read(parent.childAt(index));
    child.checkRange(parent.keyAt(index), to);
    return child;
  }

  /** The page of a bucket that lies inside of the value that describes it. */
  #inlinePage(value: Buffer): TreePage {
    const bytes = value.subarray(BUCKET_HEADER_BYTES);
    const isThere = bytes.length >= PAGE_HEADER_BYTES;
    const type = isThere ? bytes.readUInt16LE(8) : 0;
    const count = isThere ? bytes.readUInt16LE(10) : 0;
    const header = { id: 0, type: type === PageType.leaf ? type : 0, count, overflow: 0 };
    const page = new TreePage(this.#pages, header, bytes);
    // bbolt never writes one. The check does not look into inline buckets, so it would miss a cycle through it.
    for (let index = 0; index < count; index++) {
      if ((page.flagsAt(index) & BUCKET_FLAG) !== 0)
        throw page.damaged('a bucket inside an inline bucket');
    }
    return page;
  }
}

/** A walk through a sound bucket meets each page once. One that meets more pages than the file has could go on for quadratic time. */
function spend(pagesLeft: number, page: TreePage): number {
  const left = pagesLeft - 1 - page.overflow;
  if (left < 0) throw page.damaged('pages of its bucket overlap, or are reached twice');
  return left;
}

function entryAt(page: TreePage, index: number): BoltEntry {
  return {
    key: page.keyAt(index),
    value: page.valueAt(index),
    isBucket: (page.flagsAt(index) & BUCKET_FLAG) !== 0,
  };
}

/** The child of a branch in which `key` is, or would be. */
function childFor(page: TreePage, key: Uint8Array): number {
  const index = page.lowerBound(key);
  const isExact = index < page.count && Buffer.compare(page.keyAt(index), key) === 0;
  return isExact ? index : Math.max(0, index - 1);
}
