import { need, needs } from '@kv/harness';
import { describe, expect, it } from 'vitest';
import { usedFolders } from './folders.js';
import { dropInText } from './unit.js';

function dropIn(settings: Record<string, string>, installation = '/usr/lib/kv 1'): string[] {
  const folders = usedFolders({ settings: new Map(Object.entries(settings)), isRestoring: true });
  return dropInText(installation, folders, ['/etc/etcd/restore.key']).split('\n');
}

describe('the drop-in', needs(need.linux()), () => {
  it('opens exactly the folders that the member writes', () => {
    const lines = dropIn({
      ETCD_BACKUP_DIR: '/srv/100% safe',
      ETCD_AUDIT_LOG: '/srv/audit/log',
      ETCD_LOG_OUTPUTS: 'stderr,/var/lib/etcd/log',
      ETCD_INITIAL_RESTORE_FROM: '/srv/old',
    });
    expect(lines.filter((line) => /^(ReadWrite|Requires|Exec)/.test(line))).toEqual([
      'RequiresMountsFor="/var/lib/private/etcd"',
      'RequiresMountsFor="/srv/audit"',
      'ExecStart=',
      'ExecStart="/usr/lib/kv 1/bin/etcd"',
      'ReadWritePaths="/srv/audit"',
      'ReadWritePaths="-/srv/100%% safe"',
      'ExecStartPost=-+/bin/rm -f "/run/etcd-one-start.env" "/etc/etcd/restore.key"',
    ]);
    expect(dropIn({ ETCD_BACKUP_DIR: 's3://bucket/a' }).join()).not.toContain('ReadWritePaths');
  });

  it.each([
    ['/mnt/share/etcd', '/mnt/share', '/mnt'],
    ['/backup/etcd', '/backup', '/backup'],
  ])('does not depend on the mount of %s, and tells the daemon of it', (path, mount, opened) => {
    const settings = new Map([['ETCD_BACKUP_DIR', path]]);
    const text = dropInText('/opt/kv', usedFolders({ settings, isRestoring: false }, mount), []);
    expect(
      text.split('\n').filter((line) => /^(ReadWrite|Requires|Environment=)/.test(line)),
    ).toEqual([
      'RequiresMountsFor="/var/lib/private/etcd"',
      `ReadWritePaths="-${opened}"`,
      `Environment="KV_BACKUP_MOUNT=${mount}"`,
    ]);
  });

  it('keeps a small member without the share from beginning a backup on its own disk', () => {
    const guard = 'Environment="KV_BACKUP_MOUNT=unknown"';
    const large = { ETCD_BACKUP_DIR: '/mnt/backup' };
    const small = { ...large, ETCD_LEADER_PRIORITY: '-1' };
    expect(dropIn(small)).toContain(guard);
    expect(dropIn(large)).not.toContain(guard);
    expect(dropIn({ ...small, KV_BACKUP_MOUNT: '/' })).not.toContain(guard);
  });

  it('is refused for paths that the member would not find', () => {
    expect(() => dropIn({}, '/home/a/kv')).toThrow('ProtectHome');
    expect(() => dropIn({ ETCD_BACKUP_DIR: '/root/backup' })).toThrow('ProtectHome');
    expect(() => dropIn({ ETCD_INITIAL_RESTORE_FROM: '/var/tmp/b' })).toThrow('PrivateTmp');
    expect(() => dropIn({ ETCD_BACKUP_DIR: '/srv/"b' })).toThrow('without quotes');
    expect(() => dropIn({ ETCD_AUDIT_LOG: 'audit.log' })).toThrow('absolute path');
  });
});
