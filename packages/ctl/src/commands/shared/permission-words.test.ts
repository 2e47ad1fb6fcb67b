/** Goal: a command in a hint is understood correctly by a shell and by kvctl. */
import { fromText } from '@kv/cli';
import type { NeededPermission } from '@kv/client/raw';
import { expect, test } from 'vitest';
import { shellBytes } from '../../print/words.js';
import { grantCommands, permissionWords } from './permission-words.js';
import { range } from './range.js';

const need = (access: 'read' | 'write', key: string, end = ''): NeededPermission => ({
  access,
  ...range(key, end),
});

test.each([
  ['a', '', 'read a'],
  ['a', 'b', 'read --prefix a'],
  ['a', 'c', 'read a c'],
  ['a', '\0', 'read --from-key a'],
  ['\0', '\0', "read --prefix ''"],
  ['', '\0', "read --prefix ''"],
  ['-a', '', 'read -- -a'],
  ['-a', '-b', 'read --prefix -- -a'],
])('%j to %j is %s', (key, end, words) => {
  expect(permissionWords('read', range(key, end))).toBe(words);
});

test.each([
  ['/app/x', '/app/x'],
  ["it's $HOME", "'it'\\''s $HOME'"],
  [fromText('\u00e9'), `'${fromText('\u00e9')}'`],
  ['\xff\n', "$'\\xff\\x0a'"],
])('a shell reads %j from %s', (bytes, word) => {
  expect(shellBytes(bytes)).toBe(word);
});

test('reading and writing the same keys is one permission, and a long list is cut', () => {
  const command = (words: string): string => `\`kvctl role grant-permission ROLE ${words}\``;
  expect(grantCommands([need('read', 'a'), need('write', 'a')])).toBe(command('readwrite a'));
  const many = ['a', 'c', 'e', 'g', 'i'].map((key) => need('write', key));
  expect(grantCommands(many)).toBe(
    `${['a', 'c', 'e'].map((key) => command(`write ${key}`)).join(', ')}, and 2 more`,
  );
});
