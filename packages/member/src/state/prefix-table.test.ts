/** Goal: the table finds the longest prefix of a key. Method: compare it with a scan, for all short keys of a small alphabet. */
import { expect, test } from 'vitest';
import { PrefixTable } from './prefix-table.js';

function wordsUpTo(length: number): string[] {
  if (length === 0) return [''];
  const shorter = wordsUpTo(length - 1);
  return ['', ...['\0', 'a', '\xff'].flatMap((first) => shorter.map((rest) => first + rest))];
}

test.each([1, 2, 7, 50, 1000])('agrees with a scan if one word in %i is a prefix', (step) => {
  const keys = wordsUpTo(6);
  for (const offset of [0, 1]) {
    const items = wordsUpTo(5)
      .filter((_, n) => n % step === offset)
      .sort((a, b) => b.length - a.length);
    const table = new PrefixTable(items);
    expect(keys.map((key) => table.longestOf(key))).toEqual(
      keys.map((key) => items.findIndex((prefix) => key.startsWith(prefix))),
    );
  }
});

test('tells apart prefixes that have the same hash', () => {
  const [one, other] = ['declinate', 'macallums'];
  expect(new PrefixTable([one]).longestOf('macallums/key')).toBe(-1);
  expect(new PrefixTable([one, other]).longestOf('macallums/key')).toBe(1);
});
