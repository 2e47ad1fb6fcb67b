import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { readRootPassword } from './initial-state.js';

function read(content: string | Buffer): readonly [password: string, warnings: number] {
  const folder = mkdtempSync(join(tmpdir(), 'kv-root-password-'));
  onTestFinished(() => {
    rmSync(folder, { recursive: true });
  });
  const path = join(folder, 'password');
  writeFileSync(path, content);
  let warnings = 0;
  return [readRootPassword(path, { enabled: () => true, log: () => (warnings += 1) }), warnings];
}

it.each([
  ['#secret\n\n', '#secret', 0],
  ['\ufeffsecret\r\n', 'secret', 0],
  ['secret\nuser: root\n', 'secret', 1],
  ['secret \n', 'secret ', 1],
])('founds with the password that kvctl reads from %j', (content, password, warnings) => {
  expect(read(content)).toEqual([password, warnings]);
});

it('refuses a file in UTF-16', () => {
  expect(() => read(Buffer.from('\ufeffpw\r\n', 'utf16le'))).toThrow(/is in UTF-16/i);
});

it.each(['# root\nsecret\n', ' \nsecret', '-----BEGIN KEY-----\nabc\n', '\x01\nabc'])(
  'refuses %j, whose first line could be guessed',
  (content) => {
    expect(() => read(content)).toThrow('does not look like a password');
  },
);
