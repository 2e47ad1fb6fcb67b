/**
 * Goal: the workstation's one connection leaves no key behind, keeps a member in maintenance, and survives a missing backup.
 * Method: a host with a real sshd, whose login prints a banner and whose sudo logs all input.
 */
import { needs, temporaryDirectory } from '@kv/harness';
import { expect, test } from 'vitest';
import type { Server } from './servers.js';
import { NEEDS_SITE, startSite } from './site.js';

const options = { ...needs(NEEDS_SITE), timeout: 900_000 };
const INIT = 'kvutl cluster init prod m1=10.0.0.1 --set KV_WARM_UP=off';

const UNFRIENDLY = String.raw`
echo 'Defaults log_input, log_output, !compress_io' >>/etc/sudoers
printf '%s\n' 'printf "\033[1;31mPRODUCTION\n\033[0m"' >/var/lib/admin/.ssh/rc
mount -o remount,size=4k /var/tmp
head -c 4096 /dev/zero >/var/tmp/full`;

async function eventually(server: Server, script: string): Promise<void> {
  await server.shell(
    `for n in $(seq 600); do if ${script}; then exit; fi; sleep 0.2; done; exit 1`,
  );
}

test('logs in once, leaves no key, and keeps a member in maintenance', options, async () => {
  using shared = temporaryDirectory();
  await using site = await startSite(shared.path, 1);
  const { workstation } = site;
  const [host = workstation] = site.hosts;
  const cluster = (line: string): Promise<string> => workstation.shell(`kvutl cluster ${line}`);
  await host.shell(UNFRIENDLY);
  await workstation.shell(`echo 'RemoteCommand tmux' >>/etc/ssh/ssh_config; ${INIT}`);
  expect(await cluster('apply prod')).toContain('m1 is ready.');
  expect(await host.shell('grep -c Accepted /var/log/sshd.log')).toBe('1\n');
  await cluster('adopt adopted 10.0.0.1');
  const logged = await host.shell('cat /var/log/sudo-io/*/*/*/stdin /var/log/sudo-io/*/*/*/stdout');
  expect(logged).toContain('"type":"install"');
  const key = await workstation.shell('cat prod/m1/member.key');
  for (const form of [key.split('\n')[1] ?? '', btoa(key).slice(40, 120)])
    expect(logged).not.toContain(form);

  expect(await cluster('logs prod m1 -n 0')).toContain('"msg":"ready to serve client requests"');
  expect((await host.shell('kvutl cluster logs m1 -n 2')).trimEnd().split('\n')).toHaveLength(2);
  await workstation.shell('kvutl cluster logs prod -f -n 1 >followed 2>&1 & echo $! >follower');
  await eventually(workstation, '[ -s followed ]');
  await cluster('stop prod m1 --maintenance');
  await eventually(workstation, 'grep -q "has stopped" followed');
  await workstation.shell('kill $(cat follower)');
  await eventually(host, '! grep -qa "cluster.agen[t]" /proc/[0-9]*/cmdline');

  await cluster('revoke prod root');
  expect(await cluster('apply prod')).toContain('m1 stays stopped for maintenance');
  await host.shell('[ -s /etc/etcd/revoked.crl ] && ! pidof etcd');
  expect(await cluster('start prod m1')).toContain('m1 is ready.');
});

test("serves without the backup's mount, unless it has no data", options, async () => {
  using shared = temporaryDirectory();
  await using site = await startSite(shared.path, 1);
  const { workstation } = site;
  const [host = workstation] = site.hosts;
  const cluster = (line: string): Promise<string> => workstation.shell(`kvutl cluster ${line}`);
  const kvctl = 'kvctl --cluster-dir=prod';
  await host.shell(
    'mkdir /srv/share /opt/backup; echo "/srv/share /opt/backup none bind" >/etc/fstab',
  );
  await workstation.shell(`${INIT} --backup /opt/backup --set backup-interval=1s`);
  await expect(cluster('apply prod')).rejects.toThrow('which holds the backup, is not mounted');
  await host.shell('mount /opt/backup');
  await cluster('apply prod');
  await eventually(workstation, 'kvutl snapshot list /srv/share | grep -q restorable');

  await host.shell('kvutl cluster stop m1; umount /opt/backup; chown etcd /opt/backup');
  expect(await cluster('apply prod')).toMatch(/Warning: .* is not mounted.*m1 is ready/s);
  await workstation.shell(`${kvctl} put a 1`);
  await eventually(workstation, `${kvctl} backup status | grep -q "/opt/backup is not mounted"`);
  expect(await host.shell('ls -A /opt/backup; mount /opt/backup')).toBe('');
  await eventually(workstation, 'kvutl snapshot list /srv/share | grep -q "revisions 1 to 2"');
  expect(
    (await workstation.shell('kvutl snapshot list /srv/share')).match(/^history/gm),
  ).toHaveLength(1);

  // With the mount, the empty member sees that its cluster has run, and founds no second one.
  await host.shell('kvutl cluster wipe m1 --set-aside-data; umount /opt/backup');
  await expect(cluster('start prod/m1 --ssh --wait 20s')).rejects.toThrow('mount /opt/backup');
  await host.shell('kvutl cluster stop m1; ! ls /var/lib/etcd/member/wal/*.wal 2>/dev/null');
});
