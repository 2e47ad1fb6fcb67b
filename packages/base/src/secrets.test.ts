import { spawn, spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { passwordOfFile, readSecretFile, tryPassword } from './secrets.js';

const utf16 = Buffer.from('\ufeffsé cret\r\n', 'utf16le');

it.each([
  ['no newline', 'sé cret'],
  ['a newline of Windows', 'sé cret\r\n'],
  ['blank lines', '\nsé cret\n\n'],
  ['a byte-order mark', '\ufeffsé cret\n'],
  ['a second line', 'sé cret\nuser: root\n'],
])('reads a password file with %s', (_, content) => {
  expect(passwordOfFile(Buffer.from(content)).password).toBe('sé cret');
});

it('refuses a password file in UTF-16, but reads other invalid bytes as they were stored', () => {
  for (const bytes of [utf16, Buffer.from(utf16).swap16()])
    expect(() => passwordOfFile(bytes)).toThrow('is in UTF-16; save it as UTF-8');
  expect(passwordOfFile(Buffer.from('sé\n', 'latin1')).password).toBe('s\ufffd');
});

it.each([
  ['a', true, ['a']],
  ['a\n\n', true, ['a\n\n', 'a']],
  ['a\r', true, ['a\r', 'a']],
  ['a\n\n', false, ['a\n\n']],
])('tries the first line of %j only if it is wrong (%s)', async (value, isWrong, tried) => {
  const logIn = vi.fn((_password: string) => Promise.reject(new Error('no')));
  await expect(tryPassword(value, logIn, () => isWrong)).rejects.toThrow('no');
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
