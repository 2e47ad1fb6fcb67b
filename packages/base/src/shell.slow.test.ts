/** Goal: a shell reads a quoted word as the text that it was made of. Method: bash prints words of awkward characters. */
import { execFileSync } from 'node:child_process';
import { expect, it } from 'vitest';
import { shellWord } from './shell.js';

const PARTS = [
  'a',
  ' ',
  "'",
  '"',
  '\\',
  '$(echo)',
  '`',
  '!',
  '#',
  '~',
  '*',
  ';',
  '\n',
  '\x1b',
  '\x9b',
  'é',
  '😀',
];

it('bash reads every pair of awkward characters unchanged, and none is a control character on the way', () => {
  const texts = ['', ...PARTS.flatMap((first) => PARTS.map((second) => first + second))];
  const words = texts.map(shellWord).join(' ');
  expect(words).not.toMatch(/\p{Cc}/u);
  const printed = execFileSync('bash', ['-c', `printf '%s\\0' ${words}`], { encoding: 'utf8' });
  expect(printed.split('\0').slice(0, -1)).toEqual(texts);
});

it('leaves plain names and URLs as they are', () => {
  for (const text of ['m1', '/var/lib/etcd', 'a=https://10.0.0.1:2380,b=http://b:2380'])
    expect(shellWord(text)).toBe(text);
});
