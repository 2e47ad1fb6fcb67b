// Compares the counted B+tree with a sorted array under random insertions, removals and changes between live and
// deleted, as it grows and shrinks.
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { key } from '../../test/scratch.js';
import type { Key } from '../model.js';
import { BlockPool } from './block-pool.js';
import { KeyEntries } from './key-entries.js';
import { KeyTree } from './key-tree.js';

/** A faster substitute for `expect`, because these tests make a hundred thousand comparisons. */
function same(found: number, expected: number): void {
  if (found !== expected) throw new Error(`found ${found} instead of ${expected}`);
}

class Pair {
  readonly #pool = new BlockPool();
  readonly #entries = new KeyEntries(this.#pool);
  readonly tree = new KeyTree(this.#pool, this.#entries);
  readonly #known = new Map<Key, number>();

  insert(name: Key): void {
    const known = this.#known.get(name);
    same(this.tree.locate(name), known ?? 0);
    if (known !== undefined) return;
    const entry = this.#entries.add(this.tree.probe, 1, 1);
    this.#known.set(name, entry);
    this.tree.insertLocated(entry);
  }

  /** Marks a live key as deleted, or removes an already deleted key from the tree. */
  remove(name: Key): void {
    const entry = this.tree.locate(name);
    same(entry, this.#known.get(name) ?? 0);
    if (entry === 0) return;
    if (this.#entries.isLive(entry)) {
      this.#entries.setNewest(entry, 2, -2);
      this.tree.addLive(-1);
    } else {
      this.tree.removeLocated();
      this.#entries.release(entry);
      this.#known.delete(name);
    }
  }

  /** Appends keys that are greater than all others, and marks every third as deleted. */
  append(names: readonly Key[]): void {
    for (const [i, name] of names.entries()) {
      this.tree.probe.set(name);
      same(this.tree.locateNext(), 0);
      const entry = this.#entries.add(this.tree.probe, 1, i % 3 === 0 ? -1 : 1);
      this.#known.set(name, entry);
      this.tree.insertLocated(entry);
    }
  }

  check(probes: readonly Key[]): void {
    this.tree.verify();
    const sorted = [...this.#known.keys()].sort();
    expect(this.tree.size).toBe(sorted.length);
    const alive = sorted.filter((name) => this.#entries.isLive(this.#known.get(name) ?? 0));
    expect(this.tree.live).toBe(alive.length);
    for (const probe of probes) {
      expect(this.tree.locate(probe)).toBe(this.#known.get(probe) ?? 0);
      expect(this.tree.rank(probe)).toBe(alive.filter((name) => name < probe).length);
      expect(this.walk(probe)).toEqual(sorted.filter((name) => name >= probe));
      const end = `${probe}5` as Key;
      const within = sorted.filter((name) => name >= probe && name < end);
      expect(this.walk(probe, end)).toEqual(within);
    }
  }

  walk(start: Key, end?: Key, max = Infinity): Key[] {
    const seen: Key[] = [];
    this.tree.walk(start, end, (entry) => seen.push(this.#entries.key(entry)) < max);
    return seen;
  }
}

// Generate keys with long, short and no common prefixes, including keys that are prefixes of others, and with the
// lowest and highest byte values.
const ends = fc.constantFrom('', '\0', '\0\0', 'a', '\u00ff', '\u00ff\u00ff\u00ff\u00ff\u00ff');
const names = fc.oneof(
  fc.nat(400).map((n) => key(`k${n}`)),
  fc
    .tuple(fc.constantFrom('/registry/pods/', '/registry/', ''), fc.nat(99), ends)
    .map(([start, n, end]) => key(`${start}${n}${end}`)),
  fc.string({ maxLength: 3 }).map(key),
  fc.nat(20).map((n) => key(`${'x'.repeat(300)}${n}`)),
);

describe('KeyTree', () => {
  it('equals a sorted array', async () => {
    await fc.assert(
      fc.property(
        fc.array(fc.tuple(fc.boolean(), names), { maxLength: 900, size: 'max' }),
        fc.array(names, { minLength: 1, maxLength: 5 }),
        (steps, probes) => {
          const pair = new Pair();
          for (const [insert, name] of steps) {
            if (insert) pair.insert(name);
            else pair.remove(name);
          }
          pair.check(probes);
        },
      ),
      { numRuns: 60 },
    );
  });

  it.each([1, 62, 63, 4096, 20_000])(
    'grows to %i keys in any order and shrinks to nothing',
    (count) => {
      const probes = [key(''), key('k5'), key('k777'), key('z')];
      for (const order of ['up', 'down', 'mixed'] as const) {
        const pair = new Pair();
        const nth = (i: number): Key => {
          if (order === 'up') return key(`k${String(i).padStart(6, '0')}`);
          if (order === 'down') return key(`k${String(count - i).padStart(6, '0')}`);
          return key(`k${(i * 7919) % 65_537}`);
        };
        for (let i = 0; i < count; i++) pair.insert(nth(i));
        pair.check(probes);
        for (let i = 0; i < count; i++) {
          pair.remove(nth(i));
          pair.remove(nth(i));
        }
        pair.check(probes);
        expect(pair.tree.size).toBe(0);
      }
    },
  );

  it('loads keys in order as if they were inserted, and goes on from there', () => {
    const nth = (i: number): Key => key(String(i).padStart(6, '0'));
    for (const count of [0, 1, 62, 63, 3844, 3845, 10_000]) {
      const pair = new Pair();
      pair.append(Array.from({ length: count }, (_, i) => nth(i)));
      pair.check([nth(300), nth(count - 1), nth(count)]);
      pair.insert(key('000300x'));
      pair.append([key('1'), key('2')]);
      pair.check([nth(300), key('1')]);
    }
  });

  it('stops a walk at its end and when told', () => {
    const pair = new Pair();
    pair.append(Array.from({ length: 500 }, (_, i) => key(String(i).padStart(3, '0'))));
    expect(pair.walk(key('100'), key('200'), 3)).toEqual(['100', '101', '102']);
    expect(pair.walk(key('498'), key('499x'))).toEqual(['498', '499']);
    expect(pair.walk(key('400'), key('300'))).toEqual([]);
  });
});
