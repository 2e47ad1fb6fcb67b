/**
 * A table of counters with a bounded number of rows, which keeps the heaviest ones. It is the Space-Saving algorithm (Metwally, Agrawal
 * and El Abbadi, 2005), with evictions in batches. A row's counts are a lower bound, because they start again after an eviction.
 */

export const ROWS_MAX = 512;

const FNV_PRIME = 0x01000193;
/** Keeps a hash within V8's small integers, which need no allocation. */
const HASH_MASK = 0x1fffffff;

export interface Row<Counts> {
  readonly name: string;
  /** The second part of the row's identity, such as the user beside a host. */
  readonly label: string;
  readonly counts: Counts;
}

interface RankedRow<Counts> extends Row<Counts> {
  readonly hash: number;
  /** An upper bound of the row's weight. */
  rank: number;
}

export class TopTable<Counts> {
  readonly #newCounts: () => Counts;
  /** The rows by hash. A row whose hash is taken uses the next free number. */
  readonly #rows = new Map<number, RankedRow<Counts>>();
  /** The highest rank that was evicted. A new row starts there, so that a heavy row that appears late can displace older ones. */
  #floor = 0;

  constructor(newCounts: () => Counts) {
    this.#newCounts = newCounts;
  }

  get rows(): readonly Row<Counts>[] {
    return [...this.#rows.values()];
  }

  /**
   * Adds `weight` to the row that is named by the first `length` characters of `text`, and returns its counts. Finding an existing row
   * allocates nothing. The caller bounds the lengths of the name and the label.
   */
  add(text: string, length: number, label: string, weight: number): Counts {
    const hash = hashOf(label, label.length, hashOf(text, length, length));
    for (let slot = hash; ; slot++) {
      const row = this.#rows.get(slot) ?? this.#create(text.slice(0, length), label, hash);
      if (row.name.length === length && row.label === label && text.startsWith(row.name)) {
        row.rank += weight;
        return row.counts;
      }
    }
  }

  #create(name: string, label: string, hash: number): RankedRow<Counts> {
    if (this.#rows.size === ROWS_MAX) this.#evictLighterHalf();
    const counts = this.#newCounts();
    const row = { name: copyOf(name), label: copyOf(label), counts, hash, rank: this.#floor };
    this.#place(row);
    return row;
  }

  #place(row: RankedRow<Counts>): void {
    let slot = row.hash;
    while (this.#rows.has(slot)) slot++;
    this.#rows.set(slot, row);
  }

  #evictLighterHalf(): void {
    const rows = [...this.#rows.values()].sort((a, b) => b.rank - a.rank);
    this.#floor = rows[ROWS_MAX / 2]?.rank ?? 0;
    this.#rows.clear();
    for (const row of rows.slice(0, ROWS_MAX / 2)) this.#place(row);
  }
}

function hashOf(text: string, length: number, seed: number): number {
  let hash = seed;
  for (let at = 0; at < length; at++) hash = Math.imul(hash ^ text.charCodeAt(at), FNV_PRIME);
  return hash & HASH_MASK;
}

/** In V8, a slice of a string keeps the whole string alive, and a key can have more than a megabyte. */
function copyOf(text: string): string {
  return text === '' ? text : Buffer.from(text, 'utf16le').toString('utf16le');
}
