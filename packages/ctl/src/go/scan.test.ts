/** How the lines of an interactive `txn` or `watch` are split into arguments and comparisons, by Go's rules. */
import { describe, expect, test } from 'vitest';
import { scanComparison, splitWords, trimSpace } from './scan.js';

describe('interactive lines', () => {
  test('words: quoted either way, or bare; a quote that is never closed is dropped', () => {
    expect(splitWords(`put  "a b\\n" 'c "d"' e'f "g`)).toEqual([
      'put',
      'a b\n',
      'c "d"',
      "e'f",
      'g',
    ]);
    expect(splitWords('')).toEqual([]);
    expect(() => splitWords('put "\\q"')).toThrow('invalid syntax');
  });
  test('a long line takes no longer than its length', () => {
    const before = process.threadCpuUsage();
    splitWords('"\\'.repeat(50_000));
    splitWords("'".repeat(100_000));
    const cpuMs = process.threadCpuUsage(before).user / 1000;
    expect(cpuMs).toBeLessThan(1_000);
  });
  test('blanks of ASCII only: U+00A0 is part of a word', () => {
    expect(trimSpace(' \t a\xc2\xa0 \r\n')).toBe('a\xc2\xa0');
  });
  test.each([
    ['"k") = "v"', { count: 3, key: 'k', operator: '=', value: 'v' }],
    ['"a\\"b")   !=   "c" trailing', { count: 3, key: 'a"b', operator: '!=', value: 'c' }],
    ['`raw\\`) < `x`', { count: 3, key: 'raw\\', operator: '<', value: 'x' }],
    ['"k" = "v"', { count: 1, key: 'k', operator: '', value: '' }],
    ['"k")= "v"', { count: 1, key: 'k', operator: '', value: '' }],
    ['"k") ="v"', { count: 2, key: 'k', operator: '="v"', value: '' }],
    ['k) = "v"', { count: 0, key: '', operator: '', value: '' }],
  ])('comparison %s', (text, scanned) => {
    expect(scanComparison(text)).toEqual(scanned);
  });
});
