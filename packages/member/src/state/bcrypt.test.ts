/** Goal: stored hashes keep matching. Method: compare with the hashes that the libraries of earlier releases have computed, which stores may hold. */
import { expect, it } from 'vitest';
import { hashOf, matches } from './bcrypt.js';

const salt = Uint8Array.from({ length: 16 }, (_, n) => 17 * n);

it.each([
  ['', '$2a$04$./CgKyPTXlcGkYo5xL1s9uTVGtMfiX1h8aaHhqY4IvyvGtzgY7lrq'],
  ['grün', '$2a$04$./CgKyPTXlcGkYo5xL1s9uzRVIsmJP2NfBdhYVNeSVvLnB.khwcMu'],
  ['a\0b', '$2a$04$./CgKyPTXlcGkYo5xL1s9uOiJLnVNamZhq/BlMz8mmmzAU0PXEc5G'],
  ['\ufeffa', '$2a$04$./CgKyPTXlcGkYo5xL1s9ujyy4X9rJFxFpwGz8fJ/sqb11Jw6Dccu'],
  ['x'.repeat(71), '$2a$04$./CgKyPTXlcGkYo5xL1s9uBLOiqQXmR1pzSCLQiXuD70nOmXBI.zS'],
  ['x'.repeat(72), '$2a$04$./CgKyPTXlcGkYo5xL1s9ur4.s8EOGshY8x/e3Gy8wC.0xOiE2wbu'],
  [`${'x'.repeat(71)}😀`, '$2a$04$./CgKyPTXlcGkYo5xL1s9u5ogfUReIyUS1FTWBxwFgaBJe2VZcauu'],
  ['x'.repeat(260), '$2a$04$./CgKyPTXlcGkYo5xL1s9ur4.s8EOGshY8x/e3Gy8wC.0xOiE2wbu'],
  ['é'.repeat(40), '$2a$04$./CgKyPTXlcGkYo5xL1s9uZ3ovrfeWhGUOpze/RPz9C4i5T52aFnq'],
])('hashes %j', (text, hash) => {
  const password = Buffer.from(text);
  expect(hashOf(password, 4, salt)).toBe(hash);
  expect(matches(password, hash)).toBe(true);
  expect(matches(Buffer.from(`y${text}`), hash)).toBe(false);
});

it.each([
  ['$2b$04', true],
  ['$2x$04', true],
  ['$2y$04', true],
  ['$2z$04', true],
  ['$2$04', true],
  ['$1a$04', true],
  ['$2a$99', false],
  ['$2a$03', false],
  ['$2a$32', false],
  ['$9a$04', false],
  ['', false],
])('judges a hash that begins with %j', (start, isValid) => {
  const password = Buffer.from('word');
  expect(matches(password, start + hashOf(password, 4, salt).slice(6))).toBe(isValid);
});

it('ignores a newline after the hash, but needs the whole digest', () => {
  const password = Buffer.from('word');
  const hash = hashOf(password, 4, salt);
  expect(matches(password, `${hash}\n`)).toBe(true);
  expect(matches(Buffer.from('other'), `${hash}\n`)).toBe(false);
  expect(matches(password, `${hash.slice(0, -1)}\n`)).toBe(false);
});
