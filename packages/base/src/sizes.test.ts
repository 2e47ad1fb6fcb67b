import { expect, it } from 'vitest';
import { bytesText, humanBytes } from './sizes.js';

it.each([
  [0, '0 B', '0 B'],
  [999, '999 B', '999 B'],
  [1000, '1.0 kB', '1.0 kB'],
  [9960, '10 kB', '10.0 kB'],
  [20_480, '20 kB', '20.5 kB'],
  [21_500, '22 kB', '21.5 kB'],
  [99_960, '100 kB', '100 kB'],
  [999_999_999, '1000 MB', '1.0 GB'],
  [2 ** 31, '2.1 GB', '2.1 GB'],
  [2 ** 64, '18 EB', '18.4 EB'],
])('formats %d bytes as %s like etcd, and otherwise as %s', (bytes, human, own) => {
  expect([humanBytes(bytes), bytesText(bytes)]).toEqual([human, own]);
});
