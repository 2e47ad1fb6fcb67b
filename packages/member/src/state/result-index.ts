/**
 * Finds the pages that may hold the result with a given hash. Results leave in the order in which they came, so the index is a ring with
 * hash chains that run from newer to older results. A chain ends where it reaches an evicted result, so evicting costs nothing. The typed
 * arrays keep hundreds of thousands of results out of the garbage collector's way.
 */

const CAPACITY_FIRST = 64;

function filterBit(hash: number): number {
  return 1 << (hash >>> 27);
}

export class ResultIndex {
  /** Results are numbered from 1. These are the number of the oldest one, and the number that the next one gets. */
  #first = 1;
  #next = 1;
  /**
   * Two values for each chain, by the low bits of the hash: the number of its newest result, and a filter with the `filterBit` of each of
   * its results. The filter spares most new keys the walk along the chain, in which every step is a cache miss.
   */
  #heads = new Float64Array(2 * CAPACITY_FIRST);
  /** Indexed by a result's slot, which is its number modulo the capacity. */
  #pages = new Float64Array(CAPACITY_FIRST);
  /**
   * Two values for each slot, side by side so that they share a cache line: the hash, and how much lower the number of the next result in
   * the chain is, or 0 at the end of the chain.
   */
  #links = new Int32Array(2 * CAPACITY_FIRST);

  get size(): number {
    return this.#next - this.#first;
  }

  add(hash: number, page: number): void {
    if (this.size === this.#pages.length) this.#resize(2 * this.size);
    this.#link(this.#next++, hash, page);
  }

  dropOldest(count: number): void {
    this.#first += count;
    if (this.size === 0 && this.#pages.length > CAPACITY_FIRST) this.#resize(CAPACITY_FIRST);
  }

  /** Returns the newest page below `belowPage` that has a result with this hash, or -1. */
  findPage(hash: number, belowPage: number): number {
    const mask = this.#pages.length - 1;
    const head = 2 * (hash & mask);
    if (((this.#heads[head + 1] ?? 0) & filterBit(hash)) === 0) return -1;
    for (let number = this.#heads[head] ?? 0; number >= this.#first;) {
      // The bitwise operator takes the number modulo 2^32, which is a multiple of the capacity.
      const slot = number & mask;
      if (this.#links[2 * slot] === hash) {
        const page = this.#pages[slot] ?? 0;
        if (page < belowPage) return page;
      }
      const step = this.#links[2 * slot + 1] ?? 0;
      if (step === 0) break;
      number -= step;
    }
    return -1;
  }

  #link(number: number, hash: number, page: number): void {
    const mask = this.#pages.length - 1;
    const head = 2 * (hash & mask);
    const older = this.#heads[head] ?? 0;
    const isEmpty = older < this.#first;
    const slot = number & mask;
    this.#links[2 * slot] = hash;
    this.#pages[slot] = page;
    this.#links[2 * slot + 1] = isEmpty ? 0 : number - older;
    this.#heads[head] = number;
    this.#heads[head + 1] = (isEmpty ? 0 : (this.#heads[head + 1] ?? 0)) | filterBit(hash);
  }

  #resize(capacity: number): void {
    const links = this.#links;
    const pages = this.#pages;
    this.#heads = new Float64Array(2 * capacity);
    this.#links = new Int32Array(2 * capacity);
    this.#pages = new Float64Array(capacity);
    for (let number = this.#first; number < this.#next; number++) {
      const slot = number & (pages.length - 1);
      this.#link(number, links[2 * slot] ?? 0, pages[slot] ?? 0);
    }
  }
}
