/**
 * The data format of a store, and its revision times. The times have a bucket of their own, which is hidden from
 * callers.
 */
import { invariant } from '@kv/wire';
import type { BackendFormats, RevisionTime } from '@kv/mvcc';
import { firstFormat } from '@kv/mvcc/internal';
import { newestFormat, revisionTimesFormat } from '@kv/mvcc/backend';
import { textOf } from './keys.js';
import type { Rows } from './rows.js';

export const TIMES_BUCKET = '\x01times';

/** Revision (8) and checksum (4). */
const VALUE_BYTES = 12;
/** The number of times that are looked up at once for deletion. */
const DELETED_MAX = 1000;

export class EngineFormats implements BackendFormats {
  readonly newest: number = newestFormat;
  current: number = firstFormat;
  #atBegin: number = firstFormat;
  readonly #rows: Rows;

  constructor(rows: Rows, current: number) {
    this.#rows = rows;
    this.current = current;
    this.#atBegin = current;
  }

  begin(): void {
    this.#atBegin = this.current;
  }

  rollback(): void {
    this.current = this.#atBegin;
  }

  raise(to: number): void {
    invariant(to > this.current && to <= this.newest, 'a data format rises to a known one', { to });
    this.current = to;
  }

  writeTime({ timeMs, revision, checksum }: RevisionTime): void {
    this.#check();
    const value = Buffer.alloc(VALUE_BYTES);
    value.writeBigUInt64BE(BigInt(revision));
    value.writeUInt32BE(checksum, 8);
    this.#rows.write(TIMES_BUCKET, keyOf(timeMs), value);
  }

  findTime(timeMs: number): RevisionTime | undefined {
    this.#check();
    if (timeMs < 0) return undefined;
    const last = Math.min(Math.floor(timeMs), Number.MAX_SAFE_INTEGER);
    const key = this.#rows.keyAtOrBelow(TIMES_BUCKET, keyOf(last));
    return key === undefined ? undefined : this.#timeOf(key);
  }

  scanTimes(after: number, countMax: number): RevisionTime[] {
    this.#check();
    const key = after < 0 ? undefined : keyOf(after);
    return this.#rows.keys(TIMES_BUCKET, key, countMax).map((found) => this.#timeOf(found));
  }

  deleteTimes(first: number, last: number): void {
    for (;;) {
      const times = this.scanTimes(first - 1, DELETED_MAX).filter(({ timeMs }) => timeMs <= last);
      for (const { timeMs } of times) this.#rows.write(TIMES_BUCKET, keyOf(timeMs), undefined);
      if (times.length < DELETED_MAX) return;
    }
  }

  #check(): void {
    const format = this.current;
    invariant(format >= revisionTimesFormat, 'there are revision times', { format });
  }

  #timeOf(key: string): RevisionTime {
    return timeOf(key, this.#rows.get(TIMES_BUCKET, key) ?? new Uint8Array(VALUE_BYTES));
  }
}

/** Whether `timeOf` can read this row: both of its numbers must be safe integers. */
export function isTime(key: string, bytes: Uint8Array): boolean {
  if (key.length !== 8 || bytes.length !== VALUE_BYTES) return false;
  const { timeMs, revision } = timeOf(key, bytes);
  return Number.isSafeInteger(timeMs) && Number.isSafeInteger(revision);
}

/** A row of the bucket as a time. */
export function timeOf(key: string, bytes: Uint8Array): RevisionTime {
  const value = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  return {
    timeMs: Number(Buffer.from(key, 'latin1').readBigUInt64BE()),
    revision: Number(value.readBigUInt64BE()),
    checksum: value.readUInt32BE(8),
  };
}

function keyOf(timeMs: number): string {
  const bytes = Buffer.alloc(8);
  bytes.writeBigUInt64BE(BigInt(timeMs));
  return textOf(bytes);
}
