// Goal: a request body frees the buffers that it no longer needs at once, and never a buffer that belongs to its caller.
import { Readable } from 'node:stream';
import { expect, it, vi } from 'vitest';
import type { Pacer } from './pacer.js';
import { readBody } from './read-body.js';

const PIECE_BYTES = 64 * 1024;
const pacer = { received: () => undefined } as unknown as Pacer;

it.each([
  ['complete', Infinity, [0, 0, 8 * PIECE_BYTES]],
  ['too large', 4 * PIECE_BYTES, [0, 0]],
])('keeps only what it returns of a body that is %s', async (_, bytesMax, sizesLeft) => {
  const pieces = Array.from({ length: 5 }, (__, n) => Buffer.alloc(PIECE_BYTES, n));
  const whole = Buffer.concat(pieces);
  const allocate = vi.spyOn(Buffer, 'allocUnsafeSlow');
  const body = await readBody(Readable.from(pieces), bytesMax, pacer);
  const allocated = allocate.mock.results.map(({ value }) => (value as Buffer).length);
  allocate.mockRestore();
  expect(allocated).toEqual(sizesLeft);
  expect(body?.equals(whole)).toBe(bytesMax === Infinity ? true : undefined);
  expect(Buffer.concat(pieces).equals(whole)).toBe(true);
});
