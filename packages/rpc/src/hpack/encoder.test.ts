/** Goal: the decoder at the other end understands every block, whatever size it gives its table. Method: our own decoder, which holds the encoder to the size. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { HpackDecoder } from './decoder.js';
import { TableSize, encodeHeaders } from './encoder.js';

it('encodes what the decoder reads', async () => {
  const text = fc.string({
    unit: fc.integer({ min: 0x20, max: 0x7e }).map((code) => String.fromCharCode(code)),
  });
  const field = fc.tuple(fc.constantFrom(':path', 'token', 'te', 'grpc-timeout', 'x'), text);
  await fc.assert(
    fc.property(fc.array(field), (fields) => {
      const decoder = new HpackDecoder({ tableBytesMax: 4096, listBytesMax: 1 << 20 });
      const block = Buffer.from(encodeHeaders(fields));
      const decoded = decoder.decode(block, 0, block.length);
      expect(decoded?.map(({ name, value }) => [name, value])).toEqual(fields);
    }),
  );
});

describe('the size of the table', () => {
  const updateOf = (size: TableSize): string | undefined =>
    size.updateDue ? Buffer.from(size.announce(new Uint8Array(0))).toString('hex') : undefined;

  it('is announced when the peer makes its table smaller than what was agreed, once', () => {
    const size = new TableSize(128);
    size.limit(65_536);
    size.limit(4096);
    expect(updateOf(size)).toBeUndefined();
    size.limit(2048);
    expect(updateOf(size)).toBe('3f61');
    expect(size.suffices).toBe(true);
    size.limit(1024);
    size.limit(4096);
    expect(updateOf(size)).toBeUndefined();
    size.limit(127);
    expect(updateOf(size)).toBe('20');
    expect(size.suffices).toBe(false);
    size.limit(0);
    size.limit(4096);
    expect(updateOf(size)).toBeUndefined();
  });

  it('is the last of those that the peer announced between two blocks, and the smallest', () => {
    const size = new TableSize(128);
    size.limit(1024);
    size.limit(0);
    size.limit(4096);
    expect(updateOf(size)).toBe('20');
  });

  it('is announced also by an encoder that puts nothing into it', () => {
    const size = new TableSize(0);
    size.limit(2048);
    expect(updateOf(size)).toBe('20');
    expect(size.suffices).toBe(true);
  });
});
