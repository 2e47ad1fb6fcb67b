/** Goal: a PEM file has the same blocks here as in Go, so a CA that is commented out is trusted nowhere. */
import { expect, it } from 'vitest';
import { problemOf } from '../client/tls-problem.js';
import { selfSigned } from '../testing/self-signed.js';
import { certificatesIn } from './authorities.js';
import { pemOf, readPem } from './pem.js';

const [a, b] = [pemOf('A', Buffer.from('a')), pemOf('B', Buffer.from('b'))];

it.each([
  ['other text around it', `text\n${a}# text\n`, 'ab'],
  ['CRLF and trailing blanks', a.replaceAll('\n', ' \t\r\n'), 'ab'],
  ['blanks in its base64', a.replace('YQ', ' Y\n\tQ'), 'ab'],
  ['headers', a.replace('\n', '\nSome-Name: value\n\n'), 'ab'],
  ['a byte-order mark, unlike in Go', `\uFEFF${a}`, 'ab'],
  ['a comment sign before BEGIN', `#${a}`, 'b'],
  ['a comment sign before its base64', a.replace('YQ', '####YQ'), 'b'],
  ['indentation', a.replace(/^(?=.)/gm, '  '), 'b'],
  ['no END line', a.slice(0, a.indexOf('-----END')), 'b'],
  ['another label at its end', a.replace('END A', 'END B'), 'b'],
  ['no padding', a.replace('==', ''), 'b'],
  ['no line break before the next', a.trimEnd(), ''],
])('reads a block with %s', (_, first, expected) => {
  const blocks = readPem(Buffer.from(first + b.trimEnd()));
  expect(Buffer.concat(blocks.map(({ bytes }) => bytes)).toString()).toBe(expected);
});

it('neither trusts a CA that is commented out, nor calls it damaged', () => {
  const { cert } = selfSigned('current');
  const ca = selfSigned('withdrawn').cert.replace(/^(?=.)/gm, '# ') + cert;
  expect(certificatesIn(ca)).toEqual(certificatesIn(cert));
  expect(problemOf({ ca })).toBeUndefined();
});
