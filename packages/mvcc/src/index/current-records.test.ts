// Tests the set of current records: it has only what was added, and its memory is limited and reused.
import { expect, it } from 'vitest';
import { key } from '../../test/scratch.js';
import { CurrentRecords } from './current-records.js';
import { KeyIndex } from './key-index.js';

it.each([1, 8190, 2 ** 31 - 2, 2 ** 32 - 2, 2 ** 53 - 10])(
  'tells neighbours apart from %d on',
  (first) => {
    const set = new CurrentRecords();
    const seqs = [0, 1, 2, 3, 4, 5, 6, 7, 8].map((n) => first + n);
    for (const seq of seqs.slice(0, 6)) set.add(seq);
    for (const n of [1, 1, 4, 7]) set.delete(first + n);
    expect(seqs.filter((seq) => set.has(seq))).toEqual([0, 2, 3, 5].map((n) => first + n));
    expect(set.has(Math.abs(first - 2 ** 32))).toBe(false);
  },
);

it('leaves records out when it is full, and takes them again when a page is empty', () => {
  const set = new CurrentRecords();
  const seqs = Array.from({ length: 3000 }, (_, n) => 1 + n * 1e6);
  for (const seq of seqs) set.add(seq);
  expect(seqs.filter((seq) => set.has(seq))).toEqual(seqs.slice(0, 2048));
  set.delete(1);
  set.add(1e12);
  expect([set.has(1), set.has(1e12)]).toEqual([false, true]);
});

it('follows the puts, deletions and loads of the index', () => {
  const index = new KeyIndex();
  index.loadKey(key('a'), 3, 2, 2, 2, [2, 1, 3, 2]);
  index.loadKey(key('b'), 4, -3, 0, 0);
  index.put(key('c'), 5, 4);
  index.put(key('c'), 6, 5);
  index.put(key('d'), 7, 6);
  index.remove(key('d'), 8, 7);
  index.put(key('b'), 9, 8);
  expect([1, 2, 3, 4, 5, 6, 7, 8, 9].filter((seq) => index.isKnownCurrent(seq))).toEqual([2, 5, 8]);
});
