/**
 * Collects the records that one call of the backend loads. A group is limited in its number of records, and also in
 * bytes, by sizes that are known or estimated before anything is read.
 */
import type { FixedView } from './fixed-view.js';
import type { IndexMatches } from '../index/key-index.js';

/**
 * The most records that one call of the backend loads. Only the sizes of large records are known in advance, so in the
 * worst case, with every record just below 16 KiB, they have 2 MiB.
 */
const GROUP_RECORDS_MAX = 128;

/**
 * The most bytes of records that one call of the backend loads, because more would block the event loop for too long. A
 * single record may exceed it.
 */
const GROUP_BYTES_MAX: number = 256 * 1024;

export class RecordGroup implements IndexMatches {
  readonly seqs: number[] = [];
  readonly slots: number[] = [];
  readonly #view: FixedView;
  readonly #recordsMax: number;
  readonly #smallBytes: number;
  #bytesLeft: number;

  /** `smallBytes` is the size to assume for a record below 16 KiB, whose exact size is not tracked. */
  constructor(
    view: FixedView,
    bytesMax: number,
    smallBytes: number,
    recordsMax: number = Infinity,
  ) {
    this.#view = view;
    this.#bytesLeft = Math.min(bytesMax, GROUP_BYTES_MAX);
    this.#smallBytes = smallBytes;
    this.#recordsMax = Math.min(recordsMax, GROUP_RECORDS_MAX);
  }

  /** The number of records below 16 KiB that fill an empty group. */
  get smallRecordsMax(): number {
    return Math.max(1, Math.min(this.#recordsMax, Math.floor(this.#bytesLeft / this.#smallBytes)));
  }

  /** Adds a record to the group. Returns false, and adds nothing, if it does not fit. The first record always fits. */
  add(entry: number, seq: number): boolean {
    const { length } = this.seqs;
    const bytes = this.#view.largeBytesOf(seq) ?? this.#smallBytes;
    if (length > 0 && (length >= this.#recordsMax || bytes > this.#bytesLeft)) return false;
    this.#bytesLeft -= bytes;
    this.seqs.push(seq);
    this.slots.push(entry);
    return true;
  }
}
