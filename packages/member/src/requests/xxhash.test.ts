import { expect, it } from 'vitest';
import { xxhash32 } from './xxhash.js';

// The hashes are those of the reference implementation. The longest input comes first, so that the others would notice its remains.
it.each([
  [1024, 0xc1813765],
  [0, 0x02cc5d05],
  [1, 0x3fe5a29d],
  [4, 0x1eb8f11a],
  [15, 0x162986eb],
  [16, 0x96ac9fa6],
  [23, 0x12a0921b],
  [293, 0xd7f2e289],
])('hashes %d bytes', (length, hash) => {
  expect(xxhash32(Uint8Array.from({ length }, (_, at) => at * 37 + 11)) >>> 0).toBe(hash);
});
