/** Walks the pairs of a bucket in order, without an object for each: for whoever reads millions of them. */
import type { TreePage } from './page.js';

export class BoltCursor {
  /** What the page of the pair at hand was read into: it is never written again. */
  bytes: Buffer = Buffer.alloc(0);
  /** Where its key begins there. */
  keyStart = 0;
  /** Where the key ends, and the value begins. */
  valueStart = 0;
  valueEnd = 0;
  readonly #leaves: Iterator<TreePage, void, undefined>;
  #page: TreePage | undefined;
  #index = 0;

  /** `leaves`: of the bucket, in order. */
  constructor(leaves: Iterator<TreePage, void, undefined>) {
    this.#leaves = leaves;
  }

  /** Moves to the next pair; false at the end. BoltError `damaged`, `io`. */
  next(): boolean {
    while (this.#page === undefined || this.#index === this.#page.count) {
      const { done, value } = this.#leaves.next();
      if (done === true) return false;
      this.#page = value;
      this.bytes = value.bytes;
      this.#index = 0;
    }
    const index = this.#index;
    const page = this.#page;
    this.#index++;
    this.keyStart = page.keyStart(index);
    this.valueStart = this.keyStart + page.keyBytes(index);
    this.valueEnd = this.valueStart + page.valueBytes(index);
    return true;
  }
}
