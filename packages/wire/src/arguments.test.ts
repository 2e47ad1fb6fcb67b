/** Goal: the checks of arguments accept all bytes, and reveal none. The core packages test the rest through their entry points. */
import { runInNewContext } from 'node:vm';
import { expect, it } from 'vitest';
import { checkBytes, copyBytes } from './arguments.js';

it.each([Buffer.of(1), runInNewContext('Uint8Array.of(1)') as Uint8Array])(
  'accepts and copies a Buffer, and the bytes of another realm',
  (bytes) => {
    checkBytes(bytes, 'value');
    const copy = copyBytes(bytes);
    bytes.fill(0);
    expect([...copy]).toEqual([1]);
  },
);

it('does not quote a string, which may be a secret', () => {
  expect(() => {
    checkBytes('secret', 'value');
  }).toThrow(/^value must be a Uint8Array.*, but is a string$/);
});
