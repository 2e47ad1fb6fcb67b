// The file of a replaced database is freed, but not by the main thread. The test reads this process's open files from
// Linux's /proc.
import { readdirSync, readlinkSync } from 'node:fs';
import { need, needs } from '@kv/harness';
import { expect, it } from 'vitest';
import { scratch } from '../../../test/scratch.js';
import { SqliteBackend } from './sqlite-backend.js';

const { path } = scratch();

function descriptorsOf(file: string): number {
  return readdirSync('/proc/self/fd').filter((descriptor) => {
    try {
      return [file, `${file} (deleted)`].includes(readlinkSync(`/proc/self/fd/${descriptor}`));
    } catch {
      // This was the descriptor of the directory listing itself, which is closed by now.
      return false;
    }
  }).length;
}

it('a close in between leaves nothing open', needs(need.linux()), async () => {
  const [file, other] = [path(), path()];
  await (await SqliteBackend.open(other)).close();
  const backend = await SqliteBackend.open(file);
  await Promise.allSettled([backend.prepareReplacement(other), backend.close()]);
  expect(descriptorsOf(file)).toBe(0);
});

it.each(['replaced', 'closed'])(
  'a database that is about to be replaced is held beside SQLite, until it is %s',
  needs(need.linux()),
  async (end) => {
    const [file, other] = [path(), path()];
    await (await SqliteBackend.open(other)).close();
    const backend = await SqliteBackend.open(file);
    const before = descriptorsOf(file);
    await backend.prepareReplacement(other);
    expect(descriptorsOf(file)).toBe(before + 1);
    await (end === 'replaced' ? backend.replace() : backend).close();
    expect(descriptorsOf(file)).toBe(0);
  },
);
