/**
 * Checks a whole database, as `bbolt check` does: every page is sound, and is either reached once or free. Goes on after a damaged page, so
 * that all of them are named.
 */
import { BoltError, damaged } from './errors.js';
import { BUCKET_FLAG, META_PAGES } from './layout.js';
import type { TreePage } from './page.js';
import type { BoltReader } from './reader.js';

const PROBLEMS_MAX = 100;
/** Of branches and buckets together. etcd's files have fewer than ten levels, and the stack has room for some thousands. */
const DEPTH_MAX = 256;

const Seen = { reached: 1, free: 2 } as const;

/** What is wrong, a line each; at most 100. One byte of memory for each page. */
export function checkDatabase(database: BoltReader): readonly string[] {
  return new Check(database).run();
}

class Check {
  readonly #database: BoltReader;
  readonly #seen: Uint8Array;
  readonly #problems: string[] = [];
  #depth = 0;

  constructor(database: BoltReader) {
    this.#database = database;
    this.#seen = new Uint8Array(database.meta.pageCount);
  }

  run(): readonly string[] {
    const { root, freeList, pageCount } = this.#database.meta;
    this.#reach(0, META_PAGES - 1);
    if (freeList !== undefined) {
      this.#attempt(() => {
        this.#checkFreeList(freeList);
      });
    }
    this.#checkTree(root, undefined, undefined);
    for (let id = 0; freeList !== undefined && id < pageCount; id++) {
      if (this.#seen[id] === 0) this.#report(`page ${id}: unreachable unfreed`);
    }
    return this.#problems;
  }

  #checkFreeList(id: number): void {
    const { header, free } = this.#database.pages.readFreeList(id);
    this.#reach(id, header.overflow);
    for (const page of free) {
      if (page < META_PAGES || page >= this.#seen.length)
        this.#report(`page ${page}: out of bounds, and free`);
      else if (this.#seen[page] !== 0) this.#report(`page ${page}: already freed`);
      else this.#seen[page] = Seen.free;
    }
  }

  /** Recursion is as deep as the tree: a page that is reached twice is not entered again. */
  #checkTree(id: number, from: Uint8Array | undefined, to: Uint8Array | undefined): void {
    if (this.#problems.length >= PROBLEMS_MAX) return;
    this.#depth++;
    this.#attempt(() => {
      const { pages } = this.#database;
      if (this.#depth > DEPTH_MAX)
        throw damaged(pages.name, id, `it lies more than ${DEPTH_MAX} levels deep`);
      // The header decides, so that a large page is not read again for each reference to it.
      const page = pages.read(id, ({ overflow }) => this.#reach(id, overflow));
      if (page === undefined) return;
      this.#attempt(() => {
        page.checkRange(from, to);
      });
      for (let i = 0; i < page.count; i++) {
        if (page.isLeaf) this.#checkBucket(page, i);
        else
          this.#checkTree(
            page.childAt(i),
            page.keyAt(i),
            i + 1 < page.count ? page.keyAt(i + 1) : to,
          );
      }
    });
    this.#depth--;
  }

  #checkBucket(page: TreePage, index: number): void {
    if ((page.flagsAt(index) & BUCKET_FLAG) === 0) return;
    const { root } = this.#database;
    const entry = { key: page.keyAt(index), value: page.valueAt(index), isBucket: true };
    this.#attempt(() => {
      const { rootId } = root.open(entry);
      if (rootId !== 0) this.#checkTree(rootId, undefined, undefined);
    });
  }

  /** False if one of these pages was reached before. */
  #reach(id: number, overflow: number): boolean {
    for (let page = id; page <= id + overflow; page++) {
      const before = this.#seen[page];
      if (before === Seen.free) this.#report(`page ${page}: reachable freed`);
      else if (before !== 0) {
        this.#report(`page ${page}: multiple references`);
        return false;
      }
      this.#seen[page] = Seen.reached;
    }
    return true;
  }

  #attempt(work: () => void): void {
    try {
      work();
    } catch (error) {
      if (!(error instanceof BoltError) || error.code !== 'damaged') throw error;
      this.#report(error.message);
    }
  }

  #report(problem: string): void {
    if (this.#problems.length < PROBLEMS_MAX) this.#problems.push(problem);
  }
}
