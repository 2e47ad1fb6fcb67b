/** Goal: every text arrives as it was sent, in characters that a header may have. Method: examples, then random texts there and back. */
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { decodeStatusMessage, encodeStatusMessage } from './errors.js';

it('percent-encodes messages as the gRPC specification says', () => {
  expect(encodeStatusMessage('plain ~ text')).toBe('plain ~ text');
  expect(encodeStatusMessage('50%\né')).toBe('50%25%0A%C3%A9');
});

it('leaves sequences alone that encode nothing', () => {
  expect(decodeStatusMessage('n%C3%A9 100%25 %zz')).toBe('né 100% %zz');
});

it('decodes what it encoded', async () => {
  await fc.assert(
    fc.property(fc.string({ unit: 'binary' }), (text) => {
      const encoded = encodeStatusMessage(text);
      expect(encoded).toMatch(/^[ -~]*$/);
      expect(decodeStatusMessage(encoded)).toBe(text);
    }),
  );
});
