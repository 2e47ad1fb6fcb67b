import { spawn, spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { passwordOfFile, passwordOfValue, readSecretFile, tryPasswords } from './secrets.js';

const utf16 = Buffer.from('\ufeffsé cret\r\n', 'utf16le');

it.each([
  ['no newline', 'sé cret', 0],
  ['a newline of Windows', 'sé cret\r\n', 0],
  ['blank lines', '\nsé cret\n\n', 1],
  ['a byte-order mark', '\ufeffsé cret\n', 1],
  ['a second line', 'sé cret\nuser: root\n', 1],
  ['UTF-16', utf16, 1],
  ['big-endian UTF-16', Buffer.from(utf16).swap16(), 1],
])('reads a password file with %s', (_, content, fallbackCount) => {
  const { password, fallbacks } = passwordOfFile(Buffer.from(content));
  expect([password, fallbacks.length]).toEqual(['sé cret', fallbackCount]);
});

it.each([
  ['a', true, ['a']],
  ['a\n\n', true, ['a\n\n', 'a', 'a\n']],
  ['a\n\n', false, ['a\n\n']],
])('tries other readings of %j only if it is wrong (%s)', async (value, isWrong, tried) => {
  const logIn = vi.fn((_password: string) => Promise.reject(new Error('no')));
  await expect(tryPasswords(passwordOfValue(value), logIn, () => isWrong)).rejects.toThrow('no');
  expect(logIn.mock.calls.flat()).toEqual(tried);
});

it('reads a file again, and a pipe only once', () => {
  const folder = mkdtempSync(join(tmpdir(), 'kv-secrets-'));
  onTestFinished(() => {
    rmSync(folder, { recursive: true });
  });
  const [file, pipe] = [join(folder, 'file'), join(folder, 'pipe')];
  for (const text of ['old', 'new']) {
    writeFileSync(file, text);
    expect(readSecretFile(file).toString()).toBe(text);
  }
  spawnSync('mkfifo', [pipe]);
  spawn('sh', ['-c', 'cat "$0" >"$1"', file, pipe]);
  expect(readSecretFile(pipe).toString()).toBe('new');
  rmSync(pipe);
  expect(readSecretFile(pipe).toString()).toBe('new');
});
