/** Goal: members with and without the native addon compute the same hashes, and accept the same passwords. */
import { expect, it } from 'vitest';
import { nativeBcrypt, portableBcrypt } from './bcrypt.js';

const [native, portable] = [nativeBcrypt(), portableBcrypt()];
const salt = Uint8Array.from({ length: 16 }, (_, n) => 17 * n);

it.each([
  '',
  'grün',
  'a\0b',
  '\ufeffa',
  'x'.repeat(71),
  'x'.repeat(72),
  `${'x'.repeat(71)}😀`,
  'é'.repeat(40),
])('both hash %j alike', (text) => {
  const password = Buffer.from(text).subarray(0, 75);
  const hash = native.hash(password.subarray(0, 72), 4, salt);
  for (const bcrypt of [native, portable]) {
    expect(bcrypt.hash(password, 4, salt)).toBe(hash);
    expect(bcrypt.matches(password, hash)).toBe(true);
    expect(bcrypt.matches(Buffer.from(`y${text}`), hash)).toBe(false);
  }
});

it.each([
  ['$2b$04', true],
  ['$2x$04', true],
  ['$2y$04', true],
  ['$2a$99', false],
  ['$9a$04', false],
  ['', false],
])('both judge a hash that begins with %j alike', (start, isValid) => {
  const password = Buffer.from('word');
  const hash = start + native.hash(password, 4, salt).slice(6);
  expect([native.matches(password, hash), portable.matches(password, hash)]).toEqual([
    isValid,
    isValid,
  ]);
});
