import { expect, it } from 'vitest';
import { hostNameOf } from './address.js';

it.each([
  ['example.org:2379', 'example.org'],
  ['example.org:', 'example.org'],
  ['10.0.0.1', '10.0.0.1'],
  ['[::1]:2379', '::1'],
  ['[::1]', '::1'],
  ['', ''],
])('finds the host of "%s"', (address, host) => {
  expect(hostNameOf(address)).toBe(host);
});
