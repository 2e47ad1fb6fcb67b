/** Goal: each endpoint gets the most specific entry of `--http-urls`, and a mistake in the flag is refused. */
import { expect, it } from 'vitest';
import { httpUrlOf, parseHttpUrls } from './http-urls.js';

it.each([
  ['https://a:2379', [], 'https://a:2379'],
  ['https://a:2379', [':2383'], 'https://a:2383'],
  ['a:2379', [':2383'], 'a:2383'],
  ['https://[::1]:2379/', ['http://:2383'], 'http://[::1]:2383'],
  ['unixs://member.sock', [':2383'], 'https://localhost:2383'],
  ['https://a:2379', [':1', 'b:2', 'http://a:3'], 'http://a:3'],
  ['https://a:2379', ['b:2'], 'https://a:2379'],
  ['https://a:2379', ['a:1', 'a:2380=:2', 'https://a:2379=c:3'], 'https://c:3'],
])('%s with %j serves HTTP at %s', (endpoint, entries, expected) => {
  expect(httpUrlOf(endpoint, parseHttpUrls(entries))).toBe(expected);
});

it.each(['2383', 'a', ':0', ':70000', 'ftp://a:1', 'http://a:1/x', 'http://u:secret@a:1'])(
  'refuses %s',
  (entry) => {
    expect(() => parseHttpUrls([entry])).toThrow(/^--http-urls: (?!.*secret)/);
  },
);
