// Tests that a waiting message comes back unchanged, and shares its memory with nothing.
import { expect, it } from 'vitest';
import { park, unpark } from './parked-bytes.js';

it.each([0, 1, 256, 4096, 4097, 30_000])('keeps a copy of %i bytes of every value', (length) => {
  const chunk = Buffer.from(Array.from({ length: length + 2 }, (_, n) => n % 256));
  const message = chunk.subarray(1, -1);
  const expected = [...message];
  const parked = park(message);
  chunk.fill(0);
  expect(typeof parked === 'string' ? parked.length : parked.buffer.byteLength).toBe(length);
  expect([...unpark(parked)]).toEqual(expected);
});
