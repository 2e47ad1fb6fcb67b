/**
 * The numbers that every write needs from its quotas. They are in one array, with a cache line for each quota, because a thousand objects
 * and their boxed numbers lie all over the heap, and each of them would cost a put a cache miss.
 */
import { NO_ACCOUNT } from '@kv/mvcc/internal';

/** The fields of an account. A limit that does not apply is infinite. */
export const Field = {
  bytes: 0,
  keys: 1,
  writtenBytes: 2,
  bytesMax: 3,
  keysMax: 4,
  /** The account with the longest prefix that also covers all keys of this one. */
  parent: 5,
  bytesPerSecond: 6,
  /** The monotonic time at which the rate will have paid for all writes that this member has admitted. */
  paidAtMs: 7,
} as const;
export type Field = (typeof Field)[keyof typeof Field];
const FIELDS = 8;

/** What can be added before a limit is exceeded. It is negative above a limit. */
export interface Room {
  bytes: number;
  keys: number;
}

export class QuotaAccounts {
  readonly #cells: Float64Array;

  constructor(count: number) {
    this.#cells = new Float64Array(FIELDS * count);
  }

  /** The methods below read the array directly instead, because V8 allocates this result on the heap unless it inlines the call. */
  get(account: number, field: Field): number {
    return this.#cells[FIELDS * account + field] ?? NaN;
  }

  set(account: number, field: Field, value: number): void {
    this.#cells[FIELDS * account + field] = value;
  }

  add(account: number, field: Field, amount: number): void {
    const at = FIELDS * account + field;
    this.#cells[at] = (this.#cells[at] ?? NaN) + amount;
  }

  parentOf(account: number): number {
    return (this.#cells[FIELDS * account + Field.parent] ?? NO_ACCOUNT) | 0;
  }

  copy(account: number, from: QuotaAccounts, fromAccount: number): void {
    for (let n = 0; n < FIELDS; n++) {
      this.#cells[FIELDS * account + n] = from.#cells[FIELDS * fromAccount + n] ?? NaN;
    }
  }

  /** Whether the account and all that enclose it have room for these new keys. */
  hasRoom(innermost: number, bytes: number, keys: number): boolean {
    const cells = this.#cells;
    for (let at = innermost; at !== NO_ACCOUNT; at = this.parentOf(at)) {
      const row = FIELDS * at;
      const usedBytes = (cells[row + Field.bytes] ?? NaN) + bytes;
      const usedKeys = (cells[row + Field.keys] ?? NaN) + keys;
      if (usedBytes > (cells[row + Field.bytesMax] ?? NaN)) return false;
      if (usedKeys > (cells[row + Field.keysMax] ?? NaN)) return false;
    }
    return true;
  }

  /** Returns the least room of all accounts. */
  leastRoom(): Room {
    const cells = this.#cells;
    let [bytes, keys] = [Infinity, Infinity];
    for (let row = 0; row < cells.length; row += FIELDS) {
      bytes = Math.min(bytes, (cells[row + Field.bytesMax] ?? 0) - (cells[row + Field.bytes] ?? 0));
      keys = Math.min(keys, (cells[row + Field.keysMax] ?? 0) - (cells[row + Field.keys] ?? 0));
    }
    return { bytes, keys };
  }

  /** Counts the change of a key in its account and all that enclose it. A size of 0 means that the key does not exist. */
  changed(innermost: number, bytesBefore: number, bytesAfter: number): void {
    for (let at = innermost; at !== NO_ACCOUNT; at = this.parentOf(at)) {
      this.add(at, Field.bytes, bytesAfter - bytesBefore);
      this.add(at, Field.keys, Math.sign(bytesAfter) - Math.sign(bytesBefore));
      this.add(at, Field.writtenBytes, bytesAfter);
    }
  }
}
