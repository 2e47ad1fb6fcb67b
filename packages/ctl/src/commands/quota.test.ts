import { expect, it } from 'vitest';
import { parseSize } from './quota.js';

it.each([
  ['0', 0n],
  ['1000', 1000n],
  ['12B', 12n],
  ['1.5kB', 1500n],
  ['500 MB', 500_000_000n],
  ['2GiB', 2n ** 31n],
  ['2Gi', 2n ** 31n],
  ['1T', 10n ** 12n],
])('reads the size %s', (text, bytes) => {
  expect(parseSize(text)).toBe(bytes);
});

it.each(['', '-1', '1e3', 'MB', '1mb', '1iB', '0.4', '99999999TB'])(
  'refuses the size "%s"',
  (text) => {
    expect(parseSize(text)).toBeUndefined();
  },
);
