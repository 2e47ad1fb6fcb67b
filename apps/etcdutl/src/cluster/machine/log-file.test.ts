/** Goal: `logs` shows exactly the last lines of a file, and loses none while it follows. Method: real files. */
import { appendFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { need, needs, temporaryDirectory } from '@kv/harness';
import { expect, it } from 'vitest';
import { ownLogFile, printLogFile } from './log-file.js';

const ALL = Array.from({ length: 3000 }, (_, n) => `${n} ${'ü'.repeat(n % 70)}`);

it.each([1, 2, 1500, 3000, 5000, 0])('shows the last %i lines', async (lines) => {
  using directory = temporaryDirectory();
  const path = join(directory.path, 'log');
  for (const end of ['\n', '']) {
    writeFileSync(path, ALL.join('\n') + end);
    const shown: string[] = [];
    const { signal } = new AbortController();
    await printLogFile(path, { lines, follows: false }, (line) => shown.push(line), signal);
    expect(shown).toEqual(ALL.slice(-lines));
  }
});

it('follows a file through its rotation', needs(need.posix()), async () => {
  using directory = temporaryDirectory();
  const path = join(directory.path, 'log');
  writeFileSync(path, 'old\nfirst\nsec');
  const ending = new AbortController();
  const shown: string[] = [];
  const print = (line: string): void => {
    shown.push(line);
    if (line === 'first') appendFileSync(path, 'ond\n');
    if (line === 'second') {
      renameSync(path, `${path}.1`);
      writeFileSync(path, 'a\nb\nlast\n');
    }
    if (line === 'last') ending.abort();
  };
  await printLogFile(path, { lines: 2, follows: true }, print, ending.signal);
  expect(shown).toEqual(['first', 'second', 'a', 'b', 'last']);
});

it.each([
  ['', undefined],
  ['/srv/log,stderr', undefined],
  ['/srv/log', '/srv/log'],
])('with the log outputs "%s", reads the file %s', (outputs, file) => {
  expect(ownLogFile(new Map([['ETCD_LOG_OUTPUTS', outputs]]))).toBe(file);
});
