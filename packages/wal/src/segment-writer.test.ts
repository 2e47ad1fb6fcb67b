// Goal: a large batch that is written off the calling thread is as safe as a small one. Method: a disk whose large writes wait, are short, or fail.
import { expect, it } from 'vitest';
import { DIRECTORY, METADATA, entry, makeDisk, open } from '../test/support.js';
import type { FileHandle, FileSystem } from './file-system.js';
import { Wal } from './index.js';

type LargeWrite = (file: FileHandle, source: Uint8Array, position: number) => Promise<number>;

const large = entry(1, 1, new Uint8Array(200_000).fill(7));

async function logWith(writeLarge: LargeWrite) {
  const disk = makeDisk();
  const fileSystem: FileSystem = {
    makeDirectory: disk.makeDirectory.bind(disk),
    list: disk.list.bind(disk),
    rename: disk.rename.bind(disk),
    remove: disk.remove.bind(disk),
    syncDirectory: disk.syncDirectory.bind(disk),
    open(path, mode) {
      const file = disk.open(path, mode);
      return { ...file, writeLarge: (source, position) => writeLarge(file, source, position) };
    },
  };
  const wal = await Wal.create(DIRECTORY, METADATA, { fileSystem, segmentBytes: 1024 * 1024 });
  const afterPowerLoss = async () => {
    disk.reboot('none');
    return (await open(disk)).recovered.entries;
  };
  return { wal, afterPowerLoss };
}

it('is durable when its sync resolves, and what is appended meanwhile follows it', async () => {
  const waiting: (() => void)[] = [];
  const { wal, afterPowerLoss } = await logWith(async (file, source, position) => {
    await new Promise<void>((resolve) => waiting.push(resolve));
    return file.write(source, position);
  });
  wal.append({ entries: [large] });
  const first = wal.sync();
  wal.append({ entries: [entry(2)] });
  expect(wal.syncNow()).toBe(false);
  const second = wal.sync();
  expect(waiting).toHaveLength(1);
  waiting[0]?.();
  await Promise.all([first, second]);
  expect(await afterPowerLoss()).toEqual([large, entry(2)]);
});

it('is completed after a short write', async () => {
  const { wal, afterPowerLoss } = await logWith((file, source, position) =>
    Promise.resolve(file.write(source.subarray(0, 1000), position)),
  );
  wal.append({ entries: [large] });
  await wal.sync();
  expect(await afterPowerLoss()).toEqual([large]);
});

it('ends the log when the disk is full', async () => {
  const full = Object.assign(new Error('no space left on device'), { code: 'ENOSPC' });
  const { wal } = await logWith(() => Promise.reject(full));
  wal.append({ entries: [large] });
  await expect(wal.sync()).rejects.toMatchObject({ code: 'no-space' });
  await expect(wal.sync()).rejects.toMatchObject({ code: 'dead' });
});
