/**
 * The transactions that the writer thread has not written yet, oldest first. A read must check them before it asks the
 * database.
 */
import { Buffer } from 'node:buffer';
import type { Changes, RowChange } from './changes.js';
import type { RecordBlock } from './record-block.js';

export class Unwritten {
  readonly #list: Changes[] = [];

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
    return this.#list.some((changes) => changes.deletesFrom(seq));
  }

  /** Whether an unwritten transaction deletes the record with this sequence number. */
  deletes(seq: number): boolean {
    return this.#list.some((changes) => changes.deletes(seq));
  }

  /**
   * Whether an unwritten transaction may append or delete this record, so that the database alone could give a stale
   * result.
   */
  changes(seq: number): boolean {
    const first =
      this.#list.find(({ blocks }) => blocks.length > 0)?.blocks[0]?.seqs[0] ?? Infinity;
    return seq >= first || this.deletes(seq);
  }

  hasRowsOf(bucket: string): boolean {
    return this.#list.some((changes) => changes.hasRowsOf(bucket));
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
