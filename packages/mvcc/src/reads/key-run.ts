/** The pairs of a group of records without their values, encoded straight from the index. No object is created for a pair. */
import { Buffer } from 'node:buffer';
import { invariant, lengthFieldSize, writeLengthPrefix, writeVarint } from '@kv/wire';
import { KEY_TAG, keyOnlyBytes, writeCounters } from '../codec/record.js';
import type { Counter, IndexMatches, KeyIndex } from '../index/key-index.js';
import { PAIR_FIELD, PAIR_OVERHEAD_BYTES, type PairRun } from './pair-run.js';

type CounterOf = (entry: number, seq: number, counter: Counter) => number;

/** These numbers are collected for each record, because the buffer can be allocated only once all sizes are known. */
const CREATED = 0;
const MAIN = 1;
const VERSION = 2;
const PAIR_BYTES = 3;
const NUMBERS = 4;

export class KeyRun implements PairRun {
  readonly count: number;
  readonly fieldBytes: number = 0;
  readonly memoryBytes: number;
  readonly #encoded: Uint8Array;

  constructor(index: KeyIndex, { seqs, slots }: IndexMatches, counterOf: CounterOf) {
    const numbers: number[] = [];
    for (let i = 0; i < seqs.length; i++) {
      const entry = slots[i] ?? 0;
      const seq = seqs[i] ?? 0;
      const created = counterOf(entry, seq, 'create');
      const main = counterOf(entry, seq, 'mod');
      const version = counterOf(entry, seq, 'version');
      const pairBytes = keyOnlyBytes(index.keyLength(entry), created, main, version);
      numbers.push(created, main, version, pairBytes);
      this.fieldBytes += lengthFieldSize(PAIR_FIELD, pairBytes);
    }
    const encoded = Buffer.allocUnsafeSlow(this.fieldBytes);
    for (let i = 0, at = 0; i < seqs.length; i++) {
      const entry = slots[i] ?? 0;
      const first = NUMBERS * i;
      at = writeLengthPrefix(encoded, at, PAIR_FIELD, numbers[first + PAIR_BYTES] ?? 0);
      encoded[at] = KEY_TAG;
      at = index.copyKey(entry, encoded, writeVarint(encoded, at + 1, index.keyLength(entry)));
      const created = numbers[first + CREATED] ?? 0;
      const main = numbers[first + MAIN] ?? 0;
      at = writeCounters(encoded, at, created, main, numbers[first + VERSION] ?? 0);
    }
    this.count = seqs.length;
    // The run's own objects take about as much as those of one pair.
    this.memoryBytes = encoded.length + PAIR_OVERHEAD_BYTES;
    this.#encoded = encoded;
  }

  write(into: Uint8Array, at: number, field: number): number {
    invariant(field === PAIR_FIELD, 'only the response to a range has pairs without values');
    into.set(this.#encoded, at);
    return at + this.#encoded.length;
  }
}
