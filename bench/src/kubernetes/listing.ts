/** What one list of a resource has returned. The paging is checked on arrival, and the ledger checks the content later. */
import type { FieldSink } from './field-cutter.js';
import { readKeyRecord, readRevision } from './records.js';
import type { KeyRecord } from './records.js';
import type { Resource } from './resources.js';

const RESPONSE = { header: 1, kvs: 2, more: 3, count: 4 };

export class Listing implements FieldSink {
  readonly name: string;
  readonly resource: Resource;
  readonly records: KeyRecord[] = [];
  /** The revision of the first page, at which the later pages are read. */
  revision = 0;
  readonly #revisionMin: number;
  /** The number of keys that the first page announced. */
  #total: number | undefined;
  #page = { first: 0, count: 0, more: false, hasHeader: false };

  /** `revisionMin` was acknowledged before the list began, so the list must include it. */
  constructor(name: string, resource: Resource, revisionMin: number) {
    this.name = name;
    this.resource = resource;
    this.#revisionMin = revisionMin;
  }

  /** Whether the current page has had its header. A call that fails ends without one. */
  get hasHeader(): boolean {
    return this.#page.hasHeader;
  }

  onNumber(field: number, value: number): void {
    if (field === RESPONSE.more) this.#page.more = value !== 0;
    if (field === RESPONSE.count) this.#page.count = value;
  }

  onBytes(field: number, bytes: Buffer, start: number, end: number): void {
    if (field === RESPONSE.header) {
      this.#page.hasHeader = true;
      this.revision ||= readRevision(bytes, start, end);
    }
    if (field !== RESPONSE.kvs) return;
    const record = readKeyRecord(bytes, start, end);
    const before = this.records.at(-1)?.key ?? '';
    if (record.key <= before) throw new Error(`${this.name} has ${record.key} after ${before}`);
    this.records.push(record);
  }

  onMessageEnd(): void {
    // The messages of a RangeStream together are one page, so only the end of the call ends a page.
  }

  /** Checks the page whose call has ended, and returns whether another follows. A `limit` of 0 means none. */
  endPage(limit: number): boolean {
    const { first, count, more } = this.#page;
    this.#page = { first: this.records.length, count: 0, more: false, hasHeader: false };
    if (this.revision < this.#revisionMin) {
      throw new Error(
        `${this.name} is at revision ${this.revision}, but ${this.#revisionMin} was acknowledged before it began`,
      );
    }
    this.#total ??= count;
    const left = this.#total - first;
    const expected = limit === 0 ? left : Math.min(limit, left);
    const keys = this.records.length - first;
    if (count !== left || keys !== expected || more !== expected < left) {
      throw new Error(
        `${this.name} has a page with ${keys} keys, count ${count} and more ${String(more)}, where ${left} keys were left`,
      );
    }
    return more;
  }
}
