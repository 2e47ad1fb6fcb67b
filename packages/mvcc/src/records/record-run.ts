/**
 * Iterates over a *run*: the buffer of concatenated records that a scan of the backend returns. It verifies each
 * record's checksums, and that the sequence numbers rise.
 */
import type { HeadReader } from '../codec/record.js';
import { corruptError } from '../errors.js';

/** A cursor over a buffer of concatenated records. After each `next`, `head` describes the current record. */
export class RecordRun {
  /**
   * The sequence number of the current record. Before the first record, it is the number that the first must exceed.
   */
  seq: number;
  /** The offset at which the current record ends. */
  end = 0;
  readonly head: HeadReader;
  readonly #bytes: Uint8Array;
  readonly #withTails: boolean;
  readonly #where: string;

  private constructor(
    head: HeadReader,
    bytes: Uint8Array,
    withTails: boolean,
    after: number,
    where: string,
  ) {
    this.head = head;
    this.#bytes = bytes;
    this.#withTails = withTails;
    this.seq = after;
    this.#where = where;
  }

  /**
   * Iterates over the result of the backend's `scanHeads`. All sequence numbers must be above `after`. `where` names
   * the store in errors.
   */
  static heads(head: HeadReader, bytes: Uint8Array, after: number, where: string): RecordRun {
    return new RecordRun(head, bytes, false, after, where);
  }

  /** Iterates over the result of the backend's `scanRecords`, and verifies the values too. */
  static records(head: HeadReader, bytes: Uint8Array, after: number, where: string): RecordRun {
    return new RecordRun(head, bytes, true, after, where);
  }

  /** Advances to the next record, and returns false at the end. Throws MvccError `corrupt` if the record is damaged. */
  next(): boolean {
    const bytes = this.#bytes;
    const head = this.head;
    if (this.end >= bytes.length) return false;
    const intact =
      head.read(bytes, this.end, bytes.length) &&
      (!this.#withTails || head.readTail(bytes, bytes.length));
    if (!intact) {
      throw corruptError(
        this.#where,
        `the record after ${this.seq}: ${head.problem ?? 'unreadable'}`,
      );
    }
    if (head.seq <= this.seq) {
      throw corruptError(this.#where, `record ${head.seq} follows record ${this.seq}`);
    }
    this.seq = head.seq;
    this.end = head.headEnd + (this.#withTails ? head.tailBytes : 0);
    return true;
  }
}
