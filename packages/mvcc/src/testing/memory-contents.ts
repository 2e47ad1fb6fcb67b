/**
 * The data of an in-memory backend: records, rows by bucket, the data format and revision times. Each change is a value
 * that has an inverse, which makes rollback possible.
 */
import { Buffer } from 'node:buffer';
import { partitionPoint } from '@kv/wire';
import type { RevisionTime } from '../backend/format-port.js';
import { firstFormat } from '../formats/formats.js';

export interface MemoryRecord {
  readonly head: Uint8Array;
  readonly tail: Uint8Array;
}

/** One change to the data of an in-memory backend. An undefined record, value or row means a deletion. */
export type MemoryChange =
  | { readonly type: 'record'; readonly seq: number; readonly record: MemoryRecord | undefined }
  | {
      readonly type: 'row';
      readonly bucket: string;
      readonly key: Uint8Array;
      readonly value: Uint8Array | undefined;
    }
  | { readonly type: 'format'; readonly format: number }
  | { readonly type: 'time'; readonly timeMs: number; readonly row: RevisionTime | undefined };

interface MemoryRow {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

export class MemoryContents {
  #records = new Map<number, MemoryRecord>();
  /** The keys of `records`, ascending. */
  #seqs: number[] = [];
  #buckets = new Map<string, Map<string, MemoryRow>>();
  #dataFormat = firstFormat;
  #times = new Map<number, RevisionTime>();

  apply(change: MemoryChange): void {
    switch (change.type) {
      case 'record':
        this.#applyRecord(change.seq, change.record);
        return;
      case 'row':
        this.#applyRow(change);
        return;
      case 'format':
        this.#dataFormat = change.format;
        return;
      case 'time':
        if (change.row === undefined) this.#times.delete(change.timeMs);
        else this.#times.set(change.timeMs, change.row);
    }
  }

  #applyRow({ bucket, key, value }: Extract<MemoryChange, { readonly type: 'row' }>): void {
    const rows = this.#buckets.get(bucket) ?? new Map<string, MemoryRow>();
    this.#buckets.set(bucket, rows);
    const name = Buffer.from(key).toString('latin1');
    if (value === undefined) rows.delete(name);
    else rows.set(name, { key, value });
    if (rows.size === 0) this.#buckets.delete(bucket);
  }

  #applyRecord(seq: number, record: MemoryRecord | undefined): void {
    const at = this.#lowerBound(seq);
    const present = this.#seqs[at] === seq;
    if (record === undefined) {
      this.#records.delete(seq);
      if (present) this.#seqs.splice(at, 1);
    } else {
      this.#records.set(seq, record);
      if (!present) this.#seqs.splice(at, 0, seq);
    }
  }

  /** Returns the change that undoes `change`. Call it before `change` is applied. */
  inverse(change: MemoryChange): MemoryChange {
    switch (change.type) {
      case 'record':
        return { ...change, record: this.#records.get(change.seq) };
      case 'row':
        return { ...change, value: this.row(change.bucket, change.key) };
      case 'format':
        return { ...change, format: this.#dataFormat };
      case 'time':
        return { ...change, row: this.#times.get(change.timeMs) };
    }
  }

  get format(): number {
    return this.#dataFormat;
  }

  /** Returns all revision times, oldest first. */
  revisionTimes(): RevisionTime[] {
    return [...this.#times.values()].sort((a, b) => a.timeMs - b.timeMs);
  }

  record(seq: number): MemoryRecord | undefined {
    return this.#records.get(seq);
  }

  seqsFrom(from: number, countMax: number): number[] {
    const start = this.#lowerBound(from);
    return this.#seqs.slice(start, start + countMax);
  }

  /** Returns the sequence numbers of the records from `first` to `last`, both inclusive. */
  seqsBetween(first: number, last: number): number[] {
    return this.#seqs.slice(this.#lowerBound(first), this.#lowerBound(last + 1));
  }

  row(bucket: string, key: Uint8Array): Uint8Array | undefined {
    return this.#buckets.get(bucket)?.get(Buffer.from(key).toString('latin1'))?.value;
  }

  /** Returns the rows of a bucket, in byte order of their keys. */
  rows(bucket: string): MemoryRow[] {
    const rows = [...(this.#buckets.get(bucket)?.values() ?? [])];
    return rows.sort((a, b) => Buffer.compare(a.key, b.key));
  }

  bucketNames(): string[] {
    return [...this.#buckets.keys()].sort();
  }

  bytes(): number {
    let bytes = 0;
    for (const { head, tail } of this.#records.values()) bytes += head.length + tail.length;
    for (const rows of this.#buckets.values()) {
      for (const { key, value } of rows.values()) bytes += key.length + value.length;
    }
    return bytes;
  }

  /** Returns an independent copy. It shares the bytes of records and rows, which are never modified. */
  copy(): MemoryContents {
    return MemoryContents.decode(this.encode());
  }

  encode(): unknown {
    const buckets = [...this.#buckets].map(([name, rows]) => [name, [...rows]] as const);
    return {
      records: [...this.#records],
      buckets,
      format: this.#dataFormat,
      times: [...this.#times],
    };
  }

  static decode(encoded: unknown): MemoryContents {
    const { records, buckets, format, times } = encoded as {
      readonly records: readonly [number, MemoryRecord][];
      readonly buckets: readonly [string, readonly [string, MemoryRow][]][];
      readonly format: number;
      readonly times: readonly [number, RevisionTime][];
    };
    const contents = new MemoryContents();
    contents.#records = new Map(records);
    contents.#seqs = records.map(([seq]) => seq).sort((a, b) => a - b);
    contents.#buckets = new Map(buckets.map(([name, rows]) => [name, new Map(rows)]));
    contents.#dataFormat = format;
    contents.#times = new Map(times);
    return contents;
  }

  #lowerBound(seq: number): number {
    return partitionPoint(this.#seqs.length, (at) => (this.#seqs[at] ?? 0) < seq);
  }
}
