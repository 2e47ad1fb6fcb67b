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

test('compares every byte of a long prefix, and none of an earlier key', () => {
  const long = 'abcdefghijklmnopqrstuvw';
  const prefixes = Array.from({ length: long.length }, (_, n) => long.slice(0, n + 1));
  const table = new PrefixTable(prefixes);
  for (let n = 0; n < long.length; n++) {
    expect(table.longestOf(`${long}/key`)).toBe(long.length - 1);
    expect(table.longestOf(long.slice(0, n))).toBe(n - 1);
    const changed = `${long.slice(0, n)}\xff${long.slice(n + 1)}`;
    expect(table.longestOf(changed)).toBe(n - 1);
    // With one prefix, a quarter of all keys get its slot.
    for (let byte = 128; byte < 160; byte++) {
      const other = changed.replace('\xff', String.fromCharCode(byte));
      expect(new PrefixTable([long]).longestOf(other)).toBe(-1);
    }
  }
});
