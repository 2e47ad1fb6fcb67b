/**
 * Goal: an operation on a disk that is too small changes nothing, and succeeds once there is room. Method: the target is a tmpfs that grows
 * by one step after each failure, so that the space runs out at ever later points. Needs root to mount it.
 * Promise: interruptible
 */
import { spawnSync } from 'node:child_process';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { need, needs } from '@kv/harness';
import { scaled } from '@kv/harness/campaign';
import { afterAll, afterEach, beforeEach, describe, expect, it } from 'vitest';
import {
  adopt,
  backup,
  BACKUP_STATE,
  contentsOf,
  kvutl,
  makeEtcdMember,
  makeMember,
  namesBelow,
  newFolder,
  stateOf,
  type Answer,
  SAME_REVISIONS,
} from './testing/directories.js';

const root = newFolder();
const disk = join(root, 'disk');
const [small, roomy] = [join(disk, 'data'), join(root, 'data')];
const PAGE_BYTES = 4096;
const stepBytes = Math.ceil(12 / scaled(1)) * PAGE_BYTES;

const mount = (options: string): boolean =>
  spawnSync('mount', ['-t', 'tmpfs', '-o', options, 'kv-small-disk', disk]).status === 0;
/** Lazily, because the commands run in this process: a file that a failed one still had open would be closed by its exit. */
const unmount = (): boolean => spawnSync('umount', ['--lazy', disk]).status === 0;

fs.mkdirSync(disk);
afterAll(() => {
  fs.rmSync(root, { recursive: true });
});

/** Returns the errors of the runs that failed. */
async function untilItFits(
  run: () => Promise<Answer>,
  isUnchanged: () => Promise<void>,
): Promise<string> {
  let errors = '';
  // The store is tiny, but some engines allocate megabytes in advance. So the steps are small at first, and then double.
  for (let free = 0; free < 2 ** 28; free += free < 2 ** 19 ? stepBytes : free) {
    const { blocks, bfree, bsize } = fs.statfsSync(disk);
    expect(mount(`remount,size=${Math.max(PAGE_BYTES, (blocks - bfree) * bsize + free)}`)).toBe(
      true,
    );
    const { code, stderr } = await run();
    expect(mount('remount,size=512m')).toBe(true);
    if (code === 0) return errors;
    errors += stderr;
    await isUnchanged();
  }
  throw new Error(errors);
}

function unchanged(): () => Promise<void> {
  const before = contentsOf(root);
  return () => {
    expect(contentsOf(root)).toEqual(before);
    return Promise.resolve();
  };
}

describe('on a disk that is too small', { ...needs(need.smallDisk()), timeout: 300_000 }, () => {
  beforeEach(() => {
    expect(mount('size=512m')).toBe(true);
  });
  afterEach(() => {
    fs.rmSync(roomy, { recursive: true, force: true });
    expect(unmount()).toBe(true);
  });

  it('a restore says so before it builds anything', async () => {
    expect(mount('remount,size=4096')).toBe(true);
    fs.writeFileSync(join(disk, 'lost+found'), 'ballast');
    const run = (): Promise<Answer> =>
      kvutl('snapshot', 'restore', backup, '--data-dir', small, SAME_REVISIONS);
    expect(await untilItFits(run, unchanged())).toMatch(/^Error: not enough space for /);
    expect(await stateOf(small)).toEqual(BACKUP_STATE);
  });

  it('a restore survives a full log disk', async () => {
    const run = (): Promise<Answer> =>
      kvutl('snapshot', 'restore', backup, '--data-dir', roomy, '--wal-dir', disk, SAME_REVISIONS);
    fs.writeFileSync(join(disk, 'lost+found'), 'ballast');
    expect(await untilItFits(run, unchanged())).toMatch(/not enough space/);
    expect(await stateOf(roomy, disk)).toEqual(BACKUP_STATE);
  });

  it('a takeover leaves the directory to etcd', async () => {
    await makeEtcdMember(small);
    expect(await untilItFits(() => adopt(small), unchanged())).toContain('not enough space');
    expect(await stateOf(small)).toEqual(BACKUP_STATE);
  });

  it('a takeover survives a full disk under a new --wal-dir', async () => {
    await makeEtcdMember(roomy);
    fs.writeFileSync(join(disk, 'lost+found'), 'ballast');
    expect(await untilItFits(() => adopt(roomy, disk), unchanged())).toMatch(/space/);
    expect(await stateOf(roomy, disk)).toEqual(BACKUP_STATE);
  });

  it('an export leaves nothing', async () => {
    await makeMember(roomy);
    const run = (): Promise<Answer> => kvutl('export', '--data-dir', roomy, '--output', small);
    expect(await untilItFits(run, unchanged())).toContain('not enough space');
    expect((await kvutl('hashkv', join(small, 'member/snap/db'))).stdout).toContain(
      String(BACKUP_STATE.hash),
    );
  });

  it.each([
    ['sqlite', 'leveldb'],
    ['leveldb', 'rocksdb'],
  ])('a conversion from %s to %s leaves the store usable', async (from, to) => {
    await makeMember(small, `--storage-engine=${from}`);
    const run = (): Promise<Answer> =>
      kvutl('convert', '--data-dir', small, '--storage-engine', to);
    const isUsable = async (): Promise<void> => {
      expect(namesBelow(small).filter((name) => name.includes('.converting'))).toEqual([]);
      expect(await stateOf(small)).toEqual(BACKUP_STATE);
    };
    expect(await untilItFits(run, isUsable)).not.toBe('');
    await isUsable();
  });
});
