/** Goal: a machine knows the mount of its backup, also while that is missing. Method: made-up tables, and real links. */
import { realpathSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { readMounts } from '@kv/base/mounts';
import { need, needs, temporaryDirectory } from '@kv/harness';
import { describe, expect, it } from 'vitest';
import { practiceMachine } from '../laptop/machines.js';
import { backupMountOf, mountPointOf, recordBackupMount, type MountTables } from './mounts.js';
import { checkBackupMount } from './server.js';

const tables = (fstab: string, ...points: readonly string[]): MountTables => ({
  fstab: `# nas:/old /kv-test/a nfs\n/dev/sda1 / ext4 defaults 0 1\n/swap none swap sw\n${fstab}`,
  mounts: readMounts(
    [
      '1 0 8:1 / / rw - ext4',
      ...points.map((point, n) => `${n + 2} 1 0:${n} / ${point} rw - nfs4`),
    ].join('\n'),
  ),
});

describe('the mount of a folder', needs(need.linux()), () => {
  it.each([
    ['only the root', tables(''), undefined],
    ['a line in fstab', tables('nas:/b /kv-test/a/ nfs defaults'), '/kv-test/a'],
    ['a mount by hand', tables('', '/kv-test/a'), '/kv-test/a'],
    [
      'a missing mount in another',
      tables('nas:/b /kv-test/a/b\\040c nfs', '/kv-test'),
      '/kv-test/a/b c',
    ],
    ['a neighbour', tables('nas:/b /kv-test/a/b nfs'), undefined],
    ['a mount onto itself', tables('/kv-test/a /kv-test/a none bind'), undefined],
  ])('is found with %s', (_, found, point) => {
    expect(mountPointOf('/kv-test/a/b c', found)).toBe(point);
  });

  it('is found through a link that leads below a missing mount', () => {
    using directory = temporaryDirectory();
    const base = realpathSync(directory.path);
    symlinkSync('share/etcd', join(base, 'backup'));
    expect(mountPointOf(join(base, 'backup'), tables(`nas:/b ${base}/share nfs`))).toBe(
      `${base}/share`,
    );
  });

  it('is remembered for the backup, until the folder or a setting says otherwise', () => {
    using directory = temporaryDirectory();
    const { places } = practiceMachine(directory.path, 'm1');
    const mountOf = (settings: Record<string, string>): string | undefined =>
      backupMountOf(new Map(Object.entries(settings)), places, tables(''));
    recordBackupMount(places, '/kv-test/a');
    expect(mountOf({ ETCD_BACKUP_DIR: '/kv-test/a/b' })).toBe('/kv-test/a');
    expect(mountOf({ ETCD_BACKUP_DIR: '/kv-test/other' })).toBeUndefined();
    expect(mountOf({ ETCD_BACKUP_DIR: 's3://bucket/a' })).toBeUndefined();
    expect(mountOf({ ETCD_BACKUP_DIR: '/kv-test/a/b', KV_BACKUP_MOUNT: '/' })).toBeUndefined();
  });
});

describe('a missing mount of the backup', needs(need.linux()), () => {
  const check = (priority: string, hasData: boolean) =>
    checkBackupMount('/kv-test/a', {
      hasData,
      settings: new Map([['ETCD_LEADER_PRIORITY', priority]]),
    });

  it('causes no warning for a small member, which needs it only while it has no data', () => {
    expect(check('0', true).warnings.join()).toContain('is not mounted');
    expect(check('-1', true)).toEqual({ isMissing: true, warnings: [] });
    expect(() => check('-1', false)).toThrow('must see the backup first');
  });
});
