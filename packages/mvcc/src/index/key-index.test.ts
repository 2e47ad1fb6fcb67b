// Compares the key index with a plain list of revisions per key under puts, deletions and compactions, including a key
// with very many revisions.
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { key } from '../../test/scratch.js';
import type { Key } from '../model.js';
import { KeyIndex } from './key-index.js';

interface Change {
  readonly key: Key;
  readonly main: number;
  readonly isPut: boolean;
}

class Pair {
  readonly index = new KeyIndex();
  /** All changes, indexed by sequence number minus 1. Compacted ones are undefined. */
  readonly #changes: (Change | undefined)[] = [];
  readonly #names = new Set<Key>();
  main = 1;

  put(name: Key): void {
    this.main++;
    this.#names.add(name);
    this.#changes.push({ key: name, main: this.main, isPut: true });
    const entry = this.index.put(name, this.main, this.#changes.length);
    const { created, version } = this.#newest(name);
    const found = [this.index.created(entry), this.index.version(entry)];
    if (found[0] !== created || found[1] !== version) throw new Error(`generation ${found.join()}`);
  }

  remove(name: Key): void {
    if (this.index.liveSeq(name) === 0) return;
    this.main++;
    this.#changes.push({ key: name, main: this.main, isPut: false });
    this.index.remove(name, this.main, this.#changes.length);
  }

  /** Compacts the index as the store does, with one call for each record at or below `revision`. */
  compact(revision: number): void {
    const stays = new Set<number>();
    for (const name of this.#names) {
      const last = this.#seqAt(name, revision);
      const change = this.#changes[last - 1];
      if (change?.isPut === true || change?.main === revision) stays.add(last);
    }
    for (const [i, change] of this.#changes.entries()) {
      if (change === undefined || change.main > revision) continue;
      const isKept = i + 1 >= this.index.compact(this.index.find(change.key), revision);
      if (isKept !== stays.has(i + 1)) throw new Error(`record ${i + 1} is kept: ${isKept}`);
      if (!stays.has(i + 1)) this.#changes[i] = undefined;
    }
  }

  check(names: readonly Key[], revisions: readonly number[]): void {
    this.index.verify();
    expect(this.index.revisions).toBe(
      this.#changes.filter((change) => change !== undefined).length,
    );
    for (const name of names) {
      const entry = this.index.find(name);
      for (const at of revisions) {
        const seq = this.#seqAt(name, at);
        const expected = this.#changes[seq - 1]?.isPut === false ? -seq : seq;
        expect(entry === 0 ? 0 : this.index.signedSeqAt(entry, at)).toBe(expected);
      }
    }
  }

  #seqAt(name: Key, at: number): number {
    const isIt = (change: Change | undefined): boolean =>
      change !== undefined && change.key === name && change.main <= at;
    return this.#changes.findLastIndex(isIt) + 1;
  }

  /** The current create revision and version of each key, which a compaction must not change. */
  readonly #generations = new Map<Key, { created: number; version: number }>();

  #newest(name: Key): { readonly created: number; readonly version: number } {
    const before = this.#changes.findLast((change, i) => {
      return change?.key === name && i < this.#changes.length - 1;
    });
    const known = this.#generations.get(name);
    const goesOn = before?.isPut === true && known !== undefined;
    const next = goesOn
      ? { created: known.created, version: known.version + 1 }
      : { created: this.main, version: 1 };
    this.#generations.set(name, next);
    return next;
  }
}

describe('KeyIndex', () => {
  it('equals a list of revisions', async () => {
    const names = ['a', 'b', 'ba', 'c'].map(key);
    const step = fc.oneof(
      { weight: 6, arbitrary: fc.tuple(fc.constant('put' as const), fc.constantFrom(...names)) },
      { weight: 3, arbitrary: fc.tuple(fc.constant('remove' as const), fc.constantFrom(...names)) },
      { weight: 1, arbitrary: fc.tuple(fc.constant('compact' as const), fc.nat(40)) },
    );
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 200, size: 'max' }), (steps) => {
        const pair = new Pair();
        let compacted = 0;
        for (const [what, argument] of steps) {
          if (what === 'put') pair.put(argument);
          else if (what === 'remove') pair.remove(argument);
          else {
            compacted = Math.max(compacted, pair.main - argument);
            pair.compact(compacted);
          }
        }
        const revisions = Array.from({ length: 12 }, (_, i) => pair.main - 4 * i);
        pair.check(
          names,
          revisions.filter((at) => at >= compacted),
        );
      }),
      { numRuns: 100 },
    );
  });

  it('takes keys with all their revisions', () => {
    const index = new KeyIndex();
    index.loadKey(key('a'), 9, 7, 5, 3, [5, 2, 6, 4, 9, 7]);
    index.loadKey(key('b'), 3, -1, 0, 0, undefined);
    index.loaded();
    index.verify();
    const entry = index.find(key('a'));
    expect([4, 5, 8, 9].map((at) => index.seqAt(entry, at))).toEqual([0, 2, 4, 7]);
    expect([index.created(entry), index.version(entry)]).toEqual([5, 3]);
    expect([index.keys, index.liveKeys, index.revisions]).toEqual([2, 1, 4]);
  });

  it('finds any revision of a key that was put 10,000 times, and forgets the older ones', () => {
    const index = new KeyIndex();
    const name = key('hot');
    for (let seq = 1; seq <= 10_000; seq++) index.put(name, 2 * seq, seq);
    const entry = index.find(name);
    for (const seq of [1, 2, 4094, 4095, 4096, 8190, 9999, 10_000]) {
      expect(index.seqAt(entry, 2 * seq)).toBe(seq);
      expect(index.seqAt(entry, 2 * seq + 1)).toBe(seq);
    }
    expect(index.seqAt(entry, 1)).toBe(0);
    expect(index.compact(index.find(name), 10_000)).toBe(5000);
    expect(index.compact(index.find(name), 10_000)).toBe(5000);
    expect(index.revisions).toBe(5001);
    expect(index.compact(index.find(name), 20_000)).toBe(10_000);
    expect([index.created(entry), index.version(entry), index.revisions]).toEqual([2, 10_000, 1]);
    index.verify();
    // A second key with as many revisions reuses the memory that the first one has freed.
    const { byteLength } = index;
    for (let seq = 10_001; seq <= 20_000; seq++) index.put(key('next'), 2 * seq, seq);
    expect(index.byteLength).toBeLessThan(1.3 * byteLength);
  });
});

it('reports the counters of an older record as unknown if they do not fit, and never as other numbers', () => {
  const index = new KeyIndex();
  const name = Buffer.from('k');
  const records = [
    { main: 2 ** 32 + 4, created: 5, version: 2 ** 18 - 1, bytes: 2 ** 14 - 1 },
    { main: 2 ** 32 + 5, created: 5, version: 7, bytes: 2 ** 14 },
    { main: 2 ** 40, created: 2 ** 40 - 1, version: 2 ** 18, bytes: 9 },
    { main: 2 ** 41, created: 5, version: 2 ** 30, bytes: 2 ** 20 },
  ];
  for (const [n, { main, created, version, bytes }] of records.entries())
    index.load(name, 0, 1, main, n + 1, created, version, bytes);
  const entry = index.find(key('k'));
  const found = records.map((_, n) => ({
    main: index.counterOf(entry, n + 1, 'mod'),
    created: index.counterOf(entry, n + 1, 'create'),
    version: index.counterOf(entry, n + 1, 'version'),
    bytes: index.bytesOf(entry, n + 1),
  }));
  expect(found).toEqual([
    records[0],
    { main: 2 ** 32 + 5, created: 0, version: 0, bytes: 0 },
    { main: 2 ** 40, created: 0, version: 0, bytes: 9 },
    records[3],
  ]);
});
