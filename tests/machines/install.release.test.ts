/** `kvutl cluster install` on servers without systemd. `npm run check:systemd` tries it with systemd. */
import { eventually, need, needs, temporaryDirectory } from '@kv/harness';
import { expect, test } from 'vitest';
import { canMakeServers, startServer, type Server } from './servers.js';

const servers = need.that(canMakeServers(), 'needs root, unshare, ip and overlayfs');
const options = {
  ...needs(servers),
  timeout: 300_000,
};

const init = (first: string): string =>
  `chmod 755 /srv; kvutl cluster init /srv/c m1=${first} m2=10.0.0.2 m3=10.0.0.3 --backup /srv/backup --set backup-interval=1s`;
/** The servers share one interface, so they connect from the address that is in every member's certificate. */
const ADDRESSES = 'for n in 1 2 3; do ip route add local 10.0.0.$n dev lo src 127.0.0.1; done';

test('refuses an unfit machine before it changes anything', options, async () => {
  using shared = temporaryDirectory();
  await using server = await startServer(shared.path);
  await server.shell(`${ADDRESSES}; ${init('10.0.0.9')}; cp -r /srv/c/m? .; chmod -R a+rX .`);
  const install = 'kvutl cluster install m2 --foreground';
  for (const [script, message] of Object.entries({
    [`setpriv --reuid=65534 ${install}`]: 'only root can',
    'kvutl cluster install m2': 'does not run systemd',
    'kvutl cluster install m1 --foreground': 'does not have that address',
    'kvutl cluster run /srv/c': 'not a practice cluster',
    [`unshare -m sh -ec 'mount -t tmpfs none /var/lib; mkdir -p /var/lib/private/etcd; mount -t tmpfs none /var/lib/private/etcd; ${install}'`]:
      'Mount that disk at /var/lib/etcd',
    [install]: 'Mount or create it',
    [`mkdir -m 777 /srv/backup; install -d -m 700 -o 65534 /srv/backup/a; ${install}`]:
      'belongs to the uid 65534',
    [`rmdir /srv/backup/a; install -D /dev/null /var/lib/etcd/member/snap/db; ${install}`]:
      'did not install: /var/lib/etcd.',
  })) {
    await expect(server.shell(script)).rejects.toThrow(message);
  }
  expect(
    await server.shell('ls /var/lib; ls -d /etc/etcd /etc/default/etcd || id etcd || true'),
  ).toBe('etcd\n');
});

test(
  'founds, renews and restores a cluster, and leaves no secret on its machines',
  options,
  async () => {
    using shared = temporaryDirectory();
    await using m1 = await startServer(shared.path);
    await using m2 = await startServer(shared.path, m1);
    await using m3 = await startServer(shared.path, m1);
    const onAll = (script: string): Promise<string[]> =>
      Promise.all(
        [m1, m2, m3].map((server, index) => server.shell(`name=m${index + 1}; ${script}`)),
      );
    const pidOn = (server: Server): Promise<string> => server.shell('pidof etcd');

    await m1.shell(`${ADDRESSES}; ${init('10.0.0.1')}; mkdir /srv/backup`);
    await onAll(
      'umask 077; cp -r /srv/c/$name .; kvutl cluster install $name --foreground >output 2>log &',
    );
    const outcomes = await eventually(
      () =>
        onAll('grep -h -e "is ready" -e "has failed" -e ^Error output log || { tail log; false; }'),
      { intervalMs: 500, timeoutMs: 300_000 },
    );
    expect(outcomes).toEqual(['m1 is ready.\n', 'm2 is ready.\n', 'm3 is ready.\n']);
    await m1.shell('kvctl --cluster-dir=/srv/c put greeting hello');
    expect(
      await m2.shell(
        'stat -c "%a %U:%G" /etc/etcd /etc/etcd/member.key /etc/default/etcd /var/lib/etcd/member',
      ),
    ).toBe('750 root:etcd\n640 root:etcd\n600 root:root\n700 etcd:etcd\n');

    const pid = await pidOn(m2);
    await m2.shell(
      'kvutl cluster renew /srv/c; cp -r /srv/c/m2 .; kvutl cluster install m2; cmp m2/member.crt /etc/etcd/member.crt',
    );
    await expect(m2.shell('kvutl cluster wipe m2')).rejects.toThrow('not in a practice cluster');
    expect(await pidOn(m2)).toBe(pid);
    await m2.shell(`kill -KILL ${pid}`);
    await eventually(() => m2.shell('[ $(grep -c "is ready" output) = 2 ]'), {
      intervalMs: 500,
      timeoutMs: 300_000,
    });

    // The supervisor restarts the member without any command, as a boot does.
    await m2.shell('rm /var/lib/etcd/member/label; kill -KILL $(pidof etcd)');
    await eventually(() => m2.shell('grep "has not created" output'), {
      intervalMs: 500,
      timeoutMs: 300_000,
    });
    await expect(m2.shell('kvutl cluster start m2')).rejects.toThrow('--adopt-data');
    expect(await m2.shell('kvutl cluster start m2 --adopt-data')).toContain('m2 is ready.');
    // A repair within the process labels the new data too.
    await m2.shell('rm -r /var/lib/etcd/member; kvctl --cluster-dir=/srv/c put other v || true');
    await eventually(
      () => m2.shell('ls /var/lib/etcd/member/label /var/lib/etcd/member/wal/*.wal'),
      { intervalMs: 500, timeoutMs: 300_000 },
    );

    await onAll('rm -r $name; kvutl cluster stop $name');
    await m1.shell('kvutl cluster restore /srv/c --yes');
    await onAll('cp -r /srv/c/$name .');
    for (const [name, server] of Object.entries({ m1, m2, m3 })) {
      expect(await server.shell(`kvutl cluster install ${name} --set-aside-data`)).toContain(
        server === m3 ? 'm3 is ready.' : 'waits for the other members.',
      );
    }
    expect(await m1.shell('kvctl --cluster-dir=/srv/c get greeting')).toContain('hello');
    await onAll('ls /var/lib/etcd/set-aside-*/member/snap/db');
    await eventually(() =>
      onAll('! grep -rl AGE-SECRET-KEY . /etc/etcd /etc/default /var/lib/kvutl'),
    );

    // The folder still has the restore, but the cluster that runs is the restored one.
    await m2.shell(
      'kvutl cluster stop m2; rm -r /etc/default/etcd /var/lib/etcd/*; cp -r /srv/c/m2 .',
    );
    expect(await m2.shell('kvutl cluster install m2')).toMatch(/valid until \d{4}-.*m2 is ready/s);

    await m1.shell('kvutl cluster remove /srv/c m3');
    await eventually(() => m3.shell('grep "^Error: m3 has exited. It was removed" log'), {
      intervalMs: 500,
    });
    await expect(m3.shell('kvutl cluster start m3 --foreground')).rejects.toThrow('It was removed');
  },
);

/** Records its commands, and reports a unit that exits at once. */
const FAKE_SYSTEMD = `
mkdir -p /run/systemd/system bin
echo '[ $1 = show ] && echo ActiveState=inactive || echo "$@" >>/run/home/calls' >bin/systemctl
echo 'echo the last line of the journal' >bin/journalctl
sed -i '1i#!/bin/sh' bin/*
chmod +x bin/*
PATH=$PWD/bin:$PATH`;

test(
  'writes a unit that systemd accepts, for a member behind NAT with the uid of the backup',
  { ...options, ...needs(servers, need.programs('systemd-analyze')) },
  async () => {
    using shared = temporaryDirectory();
    await using server = await startServer(shared.path);
    await server.shell(
      `${ADDRESSES}; ${init('10.0.0.9,10.0.0.1')}; install -d -m 700 -o 54321 /srv/backup`,
    );
    await expect(server.shell(`${FAKE_SYSTEMD}; kvutl cluster install /srv/c/m1`)).rejects.toThrow(
      /m1 has exited.*\nthe last line of the journal/,
    );
    expect(await server.shell('cat calls; id -u etcd')).toBe(
      'enable etcd.service\nrestart --no-block etcd.service\n54321\n',
    );
    await server.shell('cmp /opt/kv/deploy/etcd.service /etc/systemd/system/etcd.service');
    const unit = await server.shell('SYSTEMD_LOG_LEVEL=debug systemd-analyze verify etcd.service');
    for (const line of [
      'ReadWritePaths: -/srv\n',
      'Environment: KV_BACKUP_MOUNT=/srv',
      '/bin/rm -f /run/etcd-one-start.env /etc/etcd/restore.key',
    ]) {
      expect(unit).toContain(line);
    }
  },
);
