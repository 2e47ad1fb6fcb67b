/**
 * The transactions that the writer thread has not written yet, oldest first. A read must check them before it asks the
 * database.
 */
import { Buffer } from 'node:buffer';
import type { BackendRow } from '../backend.js';
import { textOfKey, type Changes, type RowChange } from './changes.js';
import { gapsOf, type Range } from './ranges.js';
import type { RecordBlock } from './record-block.js';

export class Unwritten {
  readonly #list: Changes[] = [];

  get all(): readonly Changes[] {
    return this.#list;
  }

  /** The sequence number of the last record that these transactions append. */
  get lastSeq(): number | undefined {
    const block = this.#list.findLast(({ blocks }) => blocks.length > 0)?.blocks.at(-1);
    return block?.seqs[block.count - 1];
  }

  get isEmpty(): boolean {
    return this.#list.length === 0;
  }

  get bytes(): number {
    let bytes = 0;
    for (const changes of this.#list) bytes += changes.bytes;
    return bytes;
  }

  add(changes: Changes): void {
    this.#list.push(changes);
  }

  /** Removes and returns all transactions except the newest `count`. The caller knows that they have been written. */
  keepNewest(count: number): Changes[] {
    return this.#list.splice(0, this.#list.length - count);
  }

  /** Removes the newest transaction, which was rolled back. */
  dropNewest(): void {
    this.#list.pop();
  }

  /**
   * Whether an unwritten transaction deletes a record numbered `seq` or higher. A scan would still find such a record.
   */
  deletesFrom(seq: number): boolean {
    return this.#list.some(({ deletedRecords }) => deletedRecords.next(seq) !== undefined);
  }

  /**
   * Yields the ranges of sequence numbers from `seq` on that are not deleted, `countMax` of them at a time. They end before the unwritten
   * records: those may reach the database between two queries, and a scan would then skip the ones in the earlier ranges.
   */
  *keptFrom(seq: number, countMax: number): Generator<readonly Range[], void> {
    const ranges: Range[] = [];
    const end = this.#firstSeq;
    for (const [first, last] of gapsOf(
      this.#list.map(({ deletedRecords }) => deletedRecords),
      seq,
    )) {
      if (first >= end) break;
      if (ranges.push([first, Math.min(last, end - 1)]) === countMax) yield ranges.splice(0);
    }
    yield ranges;
  }

  /** Whether an unwritten transaction deletes the record with this sequence number. */
  deletes(seq: number): boolean {
    return this.#list.some(({ deletedRecords }) => deletedRecords.find(seq) !== undefined);
  }

  /**
   * Whether an unwritten transaction may append or delete this record, so that the database alone could give a stale
   * result.
   */
  changes(seq: number): boolean {
    return seq >= this.#firstSeq || this.deletes(seq);
  }

  get #firstSeq(): number {
    return this.#list.find(({ blocks }) => blocks.length > 0)?.blocks[0]?.seqs[0] ?? Infinity;
  }

  hasRowsOf(bucket: string): boolean {
    return this.#list.some(({ rows }) => rows.has(bucket));
  }

  /** Applies the changes of a bucket to `stored`, the database's rows after the key `after`, up to and including the key `last`. */
  mergeRows(
    bucket: string,
    stored: readonly BackendRow[],
    after: Uint8Array | undefined,
    last: Uint8Array | undefined,
  ): BackendRow[] {
    const low = after && textOfKey(after);
    const high = last && textOfKey(last);
    const merged = new Map(stored.map((row) => [textOfKey(row.key), row]));
    for (const { rows } of this.#list) {
      for (const [text, { key, value }] of rows.get(bucket) ?? []) {
        if ((low !== undefined && text <= low) || (high !== undefined && text > high)) continue;
        if (value === undefined) merged.delete(text);
        else merged.set(text, { key, value });
      }
    }
    return [...merged].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, row]) => row);
  }

  findRow(bucket: string, key: Uint8Array): RowChange | undefined {
    for (let i = this.#list.length - 1; i >= 0; i--) {
      const row = this.#list[i]?.findRow(bucket, key);
      if (row !== undefined) return row;
    }
    return undefined;
  }

  readRecord(seq: number): Uint8Array | undefined {
    for (const { block, place } of this.#from(seq)) {
      if (block.seqs[place] !== seq) break;
      return block.bytes.slice(block.startOf(place), block.startOf(place + 1));
    }
    return undefined;
  }

  /**
   * Like `Backend.scanHeads` and `Backend.scanRecords`, but only over the records that the writer thread has not
   * written yet.
   */
  scan(from: number, countMax: number, bytesMax: number, part: 'heads' | 'records'): Uint8Array {
    const parts: Uint8Array[] = [];
    let bytes = 0;
    for (const { block, place } of this.#from(from)) {
      if (this.deletes(block.seqs[place] ?? 0)) continue;
      const start = block.startOf(place);
      const end = part === 'heads' ? block.headEndOf(place) : block.startOf(place + 1);
      bytes += end - start;
      if (parts.length === countMax || (bytes > bytesMax && parts.length > 0)) break;
      parts.push(block.bytes.subarray(start, end));
    }
    return Buffer.concat(parts);
  }

  *#from(seq: number): Generator<{ block: RecordBlock; place: number }, void> {
    for (const { blocks } of this.#list) {
      for (const block of blocks) {
        for (let place = block.placeOf(seq); place < block.count; place++) yield { block, place };
      }
    }
  }
}
