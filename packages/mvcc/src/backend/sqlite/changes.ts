/** Holds the changes of one transaction in memory until the writer thread has written them to the database. */
import { Buffer } from 'node:buffer';
import type { RevisionTime } from '../format-port.js';
import { Ranges, type Range } from './ranges.js';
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

export interface FormatRaise {
  readonly from: number;
  readonly to: number;
  readonly sql: string;
}

/**
 * A transaction as it is sent to the writer thread. The bytes of the records are in shared memory and are not copied.
 */
export interface SharedChanges {
  /** The changes to records, in the order in which they were made. */
  readonly steps: readonly RecordStep[];
  readonly rows: readonly RowChange[];
  readonly raises?: readonly FormatRaise[];
  /** These are deleted before `times` are written. */
  readonly deletedTimes?: readonly Range[];
  readonly times: readonly RevisionTime[];
  /** Whether the transaction continues in the next message. */
  readonly isPartial?: boolean;
  /** Whether the values of the records are to be stored compressed. */
  readonly compresses?: boolean;
  /** Whether that compression may use the dictionary. */
  readonly usesDictionary?: boolean;
  /** How many free pages to return to the file system. Undefined if the transaction releases no space. */
  readonly releasedPages?: number | undefined;
}

export class Changes {
  readonly blocks: RecordBlock[] = [];
  readonly deletedRecords: Ranges = new Ranges();
  readonly raises: FormatRaise[] = [];
  readonly deletedTimes: Ranges = new Ranges();
  times: RevisionTime[] = [];
  /** The total size of the appended records and the changed rows. */
  bytes = 0;
  compresses = false;
  usesDictionary = false;
  releasedPages: number | undefined;
  readonly #steps: RecordStep[] = [];
  /** By bucket, and then by `textOfKey`. */
  readonly rows: Map<string, Map<string, RowChange>> = new Map();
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
    this.deletedRecords.add(first, last);
    this.#steps.push({ type: 'delete', first, last });
  }

  writeTime(row: RevisionTime): void {
    this.times.push(row);
  }

  deleteTimes(first: number, last: number): void {
    this.deletedTimes.add(first, last);
    this.times = this.times.filter(({ timeMs }) => timeMs < first || timeMs > last);
  }

  /** Records a write of the row, or its deletion if `value` is undefined. Key and value are copied. */
  changeRow(bucket: string, key: Uint8Array, value: Uint8Array | undefined): void {
    const row = { bucket, key: copyOf(key), value: value && copyOf(value) };
    const rows = this.rows.get(bucket) ?? new Map<string, RowChange>();
    this.rows.set(bucket, rows.set(textOfKey(key), row));
    this.bytes += key.length + (value?.length ?? 0);
  }

  findRow(bucket: string, key: Uint8Array): RowChange | undefined {
    return this.rows.get(bucket)?.get(textOfKey(key));
  }

  share(): SharedChanges {
    const { times, compresses, usesDictionary } = this;
    return {
      steps: this.#steps,
      rows: [...this.rows.values()].flatMap((rows) => [...rows.values()]),
      raises: this.raises,
      deletedTimes: this.deletedTimes.all,
      times,
      compresses,
      usesDictionary,
      releasedPages: this.releasedPages,
    };
  }
}

/** Copies the bytes into a buffer of their own, because `postMessage` would clone the whole buffer behind a view. */
function copyOf(bytes: Uint8Array): Uint8Array {
  return new Uint8Array(bytes);
}

/** These strings sort in the byte order of their keys. */
export function textOfKey(key: Uint8Array): string {
  return Buffer.from(key.buffer, key.byteOffset, key.length).toString('latin1');
}
