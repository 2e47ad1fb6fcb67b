import { expect, it } from 'vitest';
import { withoutMark } from './input-text.js';

it('drops a byte-order mark at the start, and keeps all other bytes', () => {
  const bytes = Buffer.from([0xff, 0x00, 0xef, 0xbb, 0xbf]);
  expect(withoutMark(bytes)).toEqual(bytes);
  expect(withoutMark(Buffer.concat([Buffer.from('\ufeff'), bytes]))).toEqual(bytes);
});

it('names UTF-16 in both byte orders as the cause', () => {
  const littleEndian = Buffer.from('\ufeffput k v\r\n', 'utf16le');
  for (const bytes of [littleEndian, Buffer.from(littleEndian).swap16()])
    expect(() => withoutMark(bytes)).toThrow('the input is in UTF-16');
});
