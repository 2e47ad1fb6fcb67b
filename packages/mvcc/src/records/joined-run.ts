/**
 * Iterates over a buffer of records like {@link RecordRun}, but faster: it combines the records' stored checksums, and
 * verifies the whole buffer with one CRC at the end. Damage may thus be detected only after damaged records were
 * returned, so the caller must discard everything that it derived from the buffer if `next` throws.
 */
import { HeadReader } from '../codec/record.js';
import { corruptError } from '../errors.js';
import { JoinedChecksum } from './join-checksums.js';
import { RecordRun } from './record-run.js';

export class JoinedRun {
  /**
   * The sequence number of the current record. Before the first record, it is the number that the first must exceed.
   */
  seq: number;
  /** The offset at which the current record ends. */
  end = 0;
  readonly head: HeadReader;
  readonly #bytes: Uint8Array;
  readonly #withTails: boolean;
  readonly #after: number;
  readonly #where: string;
  /** The combined checksum of all records so far. */
  readonly #checksum = new JoinedChecksum();
  #isVerified = false;

  /**
   * `bytes` is the result of the backend's `scanRecords` or, if `withTails` is false, of `scanHeads`. `where` names the
   * store in errors.
   */
  constructor(
    head: HeadReader,
    bytes: Uint8Array,
    withTails: boolean,
    after: number,
    where: string,
  ) {
    this.head = head;
    this.#bytes = bytes;
    this.#withTails = withTails;
    this.#after = after;
    this.seq = after;
    this.#where = where;
  }

  /**
   * Advances to the next record, and returns false at the end. Throws MvccError `corrupt` if any record is damaged, at
   * the latest when it reaches the end.
   */
  next(): boolean {
    const bytes = this.#bytes;
    const head = this.head;
    const start = this.end;
    if (start >= bytes.length) {
      if (!this.#checksum.isOf(bytes)) throw this.#damage();
      this.#isVerified = true;
      return false;
    }
    if (!head.parse(bytes, start, bytes.length) || head.seq <= this.seq) throw this.#damage();
    this.#checksum.add(head, bytes, start, this.#withTails);
    this.end = head.headEnd + (this.#withTails ? head.tailBytes : 0);
    if (this.end > bytes.length) throw this.#damage();
    this.seq = head.seq;
    return true;
  }

  /** Skips the remaining records, and throws as `next` does. Call it before using the results of a run that may have been left early. */
  finish(): void {
    while (!this.#isVerified) this.next();
  }

  /**
   * Verifies the records one by one, and returns the error for the first damaged one, or undefined if all are intact.
   */
  problem(): Error | undefined {
    const bytes = this.#bytes;
    const after = this.#after;
    const where = this.#where;
    const head = new HeadReader();
    const run = this.#withTails
      ? RecordRun.records(head, bytes, after, where)
      : RecordRun.heads(head, bytes, after, where);
    try {
      while (run.next());
      return undefined;
    } catch (error) {
      return error instanceof Error ? error : new Error(String(error));
    }
  }

  #damage(): Error {
    const reason = `the checksums of the records after ${this.#after} do not match`;
    return this.problem() ?? corruptError(this.#where, reason);
  }
}
