/** Holds the changes of one transaction in memory until the writer thread has written them to the database. */
import { Buffer } from 'node:buffer';
import type { RevisionTime } from '../format-port.js';
import type { RecordBlock, SharedRecords } from './record-block.js';
import { SpareBlocks } from './spare-blocks.js';

/**
 * One change to the records: append those at positions `from` to `to` (exclusive) of a shared-memory block, or delete
 * those with sequence numbers in `[first, last]`.
 */
export type RecordStep =
  | { readonly type: 'append'; readonly records: SharedRecords; readonly from: number; to: number }
  | { readonly type: 'delete'; readonly first: number; readonly last: number };

/** A write of one bucket row, or its deletion if `value` is undefined. */
export interface RowChange {
  readonly bucket: string;
  readonly key: Uint8Array;
  readonly value: Uint8Array | undefined;
}

/**
 * A transaction as it is sent to the writer thread. The bytes of the records are in shared memory and are not copied.
 */
export interface SharedChanges {
  /** The changes to records, in the order in which they were made. */
  readonly steps: readonly RecordStep[];
  readonly rows: readonly RowChange[];
  readonly times: readonly RevisionTime[];
  /** Whether the values of the records are to be stored compressed. */
  readonly compresses?: boolean;
  /** Whether that compression may use the dictionary. */
  readonly usesDictionary?: boolean;
}

export class Changes {
  readonly blocks: RecordBlock[] = [];
  readonly times: RevisionTime[] = [];
  /** The total size of the appended records and the changed rows. */
  bytes = 0;
  compresses = false;
  usesDictionary = false;
  /** `#deletedFrom` and `#deletedTo` are the lowest and the highest sequence number that this transaction deletes. */
  #deletedFrom = Infinity;
  #deletedTo = -1;
  readonly #steps: RecordStep[] = [];
  readonly #rows = new Map<string, RowChange>();
  readonly #spare: SpareBlocks;

  constructor(spare: SpareBlocks = new SpareBlocks(0)) {
    this.#spare = spare;
  }

  appendRecord(seq: number, head: Uint8Array, tail: Uint8Array): void {
    const bytes = head.length + tail.length;
    let block = this.blocks.at(-1);
    if (block?.add(seq, head, tail) !== true) {
      block = this.#spare.take(bytes);
      block.add(seq, head, tail);
      this.blocks.push(block);
    }
    this.bytes += bytes;
    const last = this.#steps.at(-1);
    if (last?.type === 'append' && last.records === block) last.to = block.count;
    else
      this.#steps.push({ type: 'append', records: block, from: block.count - 1, to: block.count });
  }

  deleteRecords(first: number, last: number): void {
    this.#deletedFrom = Math.min(this.#deletedFrom, first);
    this.#deletedTo = Math.max(this.#deletedTo, last);
    this.#steps.push({ type: 'delete', first, last });
  }

  /** Whether the transaction deletes the record with this sequence number. */
  deletes(seq: number): boolean {
    if (seq < this.#deletedFrom || seq > this.#deletedTo) return false;
    return this.#steps.some(
      (step) => step.type === 'delete' && seq >= step.first && seq <= step.last,
    );
  }

  /** Whether the transaction deletes any record with a sequence number of `seq` or higher. */
  deletesFrom(seq: number): boolean {
    return seq <= this.#deletedTo;
  }

  /** Records a write of the row, or its deletion if `value` is undefined. Key and value are copied. */
  changeRow(bucket: string, key: Uint8Array, value: Uint8Array | undefined): void {
    const row = { bucket, key: copyOf(key), value: value && copyOf(value) };
    this.#rows.set(placeOf(bucket, key), row);
    this.bytes += key.length + (value?.length ?? 0);
  }

  findRow(bucket: string, key: Uint8Array): RowChange | undefined {
    return this.#rows.size === 0 ? undefined : this.#rows.get(placeOf(bucket, key));
  }

  hasRowsOf(bucket: string): boolean {
    for (const row of this.#rows.values()) if (row.bucket === bucket) return true;
    return false;
  }

  share(): SharedChanges {
    const { times, compresses, usesDictionary } = this;
    return {
      steps: this.#steps,
      rows: [...this.#rows.values()],
      times,
      compresses,
      usesDictionary,
    };
  }
}

/** Copies the bytes into a buffer of their own, because `postMessage` would clone the whole buffer behind a view. */
function copyOf(bytes: Uint8Array): Uint8Array {
  return new Uint8Array(bytes);
}

function placeOf(bucket: string, key: Uint8Array): string {
  const bytes = Buffer.from(key.buffer, key.byteOffset, key.length);
  return `${bucket}\0${bytes.toString('latin1')}`;
}
