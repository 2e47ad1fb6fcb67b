/**
 * A set of the sequence numbers of *current* records: puts that are the newest record of their key. A compaction examines every record, and
 * most of them are current, so it asks this set before it looks a key up in the tree.
 *
 * The set may lack current records, which only costs their lookups. That lets it have a limit. It never has a record that is not current.
 */

/** A page has one bit for each of this many consecutive sequence numbers. */
const PAGE_SEQS = 8192;
/** That is 2 MiB of bits. When old keys hold all pages, the records of newer keys are left out. */
const PAGES_MAX = 2048;

interface Page {
  readonly bits: Uint8Array;
  count: number;
}

export class CurrentRecords {
  readonly #pages = new Map<number, Page>();

  has(seq: number): boolean {
    const page = this.#pages.get(pageOf(seq));
    return page !== undefined && ((page.bits[byteOf(seq)] ?? 0) & maskOf(seq)) !== 0;
  }

  /** The set must not have `seq` yet. */
  add(seq: number): void {
    let page = this.#pages.get(pageOf(seq));
    if (page === undefined) {
      if (this.#pages.size === PAGES_MAX) return;
      page = { bits: new Uint8Array(PAGE_SEQS / 8), count: 0 };
      this.#pages.set(pageOf(seq), page);
    }
    page.bits[byteOf(seq)] = (page.bits[byteOf(seq)] ?? 0) | maskOf(seq);
    page.count++;
  }

  delete(seq: number): void {
    const page = this.#pages.get(pageOf(seq));
    const byte = page?.bits[byteOf(seq)] ?? 0;
    if (page === undefined || (byte & maskOf(seq)) === 0) return;
    page.bits[byteOf(seq)] = byte ^ maskOf(seq);
    if (--page.count === 0) this.#pages.delete(pageOf(seq));
  }
}

function pageOf(seq: number): number {
  return Math.floor(seq / PAGE_SEQS);
}

/** Bitwise operators keep the low 32 bits of any safe integer, and only those are needed here. */
function byteOf(seq: number): number {
  return (seq & (PAGE_SEQS - 1)) >> 3;
}

function maskOf(seq: number): number {
  return 1 << (seq & 7);
}
