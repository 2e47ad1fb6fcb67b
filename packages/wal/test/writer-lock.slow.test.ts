/** Goal: a log has one writer, and its lock hinders nothing else. Method: real files, and a second process. */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, cpSync, mkdtempSync, openSync, readdirSync, renameSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { need, needs } from '@kv/harness';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { readLog, Wal } from '../src/index.js';
import { tryLockWithoutAddon } from '../src/writer-lock.js';
import { containing, entries, METADATA } from './support.js';

const IN_USE = { code: 'io', message: containing('is in use'), cause: { code: 'EBUSY' } };
const options = { segmentBytes: 200_000 };

let root = '';
let directory = '';
beforeEach(async () => {
  root = mkdtempSync(join(tmpdir(), 'kv-wal-'));
  directory = join(root, 'wal');
  await (await Wal.create(directory, METADATA, options)).close();
});
afterEach(() => {
  rmSync(root, { recursive: true, force: true });
});

const openAndClose = async (path: string): Promise<void> =>
  (await Wal.open(path, options)).wal.close();

it('refuses a second process until the first is killed', async () => {
  const child = spawn(process.execPath, [join(import.meta.dirname, 'kill-child.mjs'), directory]);
  const closed = once(child, 'close');
  try {
    await once(child.stdout, 'data');
    await expect(openAndClose(directory)).rejects.toMatchObject(IN_USE);
  } finally {
    child.kill('SIGKILL');
    await closed;
  }
  await openAndClose(directory);
  expect(readdirSync(directory)).not.toContain('.writer.tmp');
});

it('refuses a second opening in this process, also after the log was read and copied', async () => {
  await using wal = (await Wal.open(directory, options)).wal;
  wal.append({ entries: entries(1, 2) });
  await wal.sync();
  expect(readLog(directory).entries).toHaveLength(2);
  cpSync(directory, join(root, 'copy'), { recursive: true });
  await openAndClose(join(root, 'copy'));
  await expect(openAndClose(directory)).rejects.toMatchObject(IN_USE);
  await expect(Wal.create(directory, METADATA)).rejects.toMatchObject({ code: 'exists' });
});

it('lets only one of two simultaneous calls create a log', async () => {
  const first = Wal.create(join(root, 'new'), METADATA, options);
  await expect(Wal.create(join(root, 'new'), METADATA, options)).rejects.toMatchObject(IN_USE);
  await (await first).close();
});

it('releases the lock when opening fails', async () => {
  await expect(Wal.open(directory, { snapshots: 1 as never })).rejects.toThrow('options.snapshots');
  await openAndClose(directory);
});

it("releases the lock of a failed log, whose close then leaves its successor's alone", async () => {
  const { wal } = await Wal.open(directory, options);
  const segment = join(directory, wal.segmentNames[0] ?? '');
  renameSync(segment, `${segment}.moved`);
  wal.append({ entries: entries(1, 2) });
  await expect(wal.sync()).rejects.toMatchObject({ code: 'not-found' });
  renameSync(`${segment}.moved`, segment);
  const successor = await Wal.open(directory, options);
  await wal.close();
  await expect(openAndClose(directory)).rejects.toMatchObject(IN_USE);
  await successor.wal.close();
});

it(
  'locks without the addon',
  needs(need.linux(), need.available('flock', !spawnSync('flock').error)),
  () => {
    const first = openSync(join(root, 'lock'), 'w');
    const second = openSync(join(root, 'lock'), 'w');
    expect([first, second].map(tryLockWithoutAddon)).toEqual([true, false]);
    closeSync(first);
    expect(tryLockWithoutAddon(second)).toBe(true);
    closeSync(second);
  },
);
