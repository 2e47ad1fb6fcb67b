// Goal: the checksum is CRC-32C and can be computed in parts. Method: vectors of RFC 3720 §B.4, a bitwise model.
import * as fc from 'fast-check';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { crc32c, crc32cOfView } from './crc32c.js';

function bitwise(bytes: Uint8Array): number {
  let crc = 0xffff_ffff;
  for (const byte of bytes) {
    crc ^= byte;
    for (let i = 0; i < 8; i++) crc = (crc & 1) === 1 ? (crc >>> 1) ^ 0x82f6_3b78 : crc >>> 1;
  }
  return ~crc >>> 0;
}

/** Bytes without a pattern, the same each time. */
function noise(length: number): Uint8Array {
  let state = 1;
  return Uint8Array.from({ length }, () => (state = (state * 48_271) % 0x7fff_ffff) >>> 8);
}

afterEach(() => {
  vi.unstubAllGlobals();
  vi.resetModules();
});

describe('crc32c', () => {
  it('equals the vectors of RFC 3720', () => {
    expect(crc32c(new Uint8Array(32))).toBe(0x8a91_36aa);
    expect(crc32c(new Uint8Array(32).fill(0xff))).toBe(0x62a8_ab43);
    expect(crc32c(Uint8Array.from({ length: 32 }, (_, i) => i))).toBe(0x46dd_794e);
    expect(crc32c(Buffer.from('123456789'))).toBe(0xe306_9283);
  });

  it('equals a bitwise computation at any offset, in one piece and in two', async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 100 }), fc.nat(9), fc.nat(100), (bytes, start, at) => {
        const from = Math.min(start, bytes.length);
        const cut = Math.min(Math.max(at, from), bytes.length);
        const whole = bitwise(bytes.subarray(from));
        expect(crc32c(bytes, from)).toBe(whole);
        expect(crc32c(bytes, cut, bytes.length, crc32c(bytes, from, cut))).toBe(whole);
      }),
    );
  });

  it('is the same through a view, at every length up to what is folded', () => {
    const bytes = noise(1100).subarray(3);
    const view = new DataView(bytes.buffer, bytes.byteOffset);
    const before = crc32cOfView(view, 0, 5);
    for (let end = 5; end <= bytes.length; end++) {
      expect(crc32cOfView(view, 5, end, before)).toBe(bitwise(bytes.subarray(0, end)));
    }
  });

  it.each([1023, 1024, 1039, 32_768, 32_769, 33_792, 100_003])(
    'equals a bitwise computation of %i bytes behind others',
    (length) => {
      const bytes = noise(length + 5);
      const before = crc32c(bytes, 0, 5);
      expect(crc32c(bytes, 5, bytes.length, before)).toBe(bitwise(bytes));
    },
  );

  it('of long input needs no WebAssembly', async () => {
    vi.stubGlobal('WebAssembly', undefined);
    vi.resetModules();
    const alone = await import('./crc32c.js');
    const bytes = noise(5000);
    expect(alone.crc32c(bytes)).toBe(bitwise(bytes));
  });

  it('of long input needs no address space for WebAssembly', async () => {
    const Module = vi.fn(function () {
      throw new RangeError('could not allocate memory');
    });
    vi.stubGlobal('WebAssembly', { Module });
    vi.resetModules();
    const alone = await import('./crc32c.js');
    const bytes = noise(5000);
    expect(alone.crc32c(bytes)).toBe(bitwise(bytes));
    expect(Module).toHaveBeenCalledOnce();
  });

  it('of nothing is what it was', () => {
    expect(crc32c(new Uint8Array(0), 0, 0, 123)).toBe(123);
  });
});
