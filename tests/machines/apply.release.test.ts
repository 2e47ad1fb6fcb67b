/**
 * Goal: `kvutl cluster apply` changes a cluster from the workstation, and no request of a client fails meanwhile.
 * Method: three hosts with a real sshd. `npm run check:systemd` tries it with systemd.
 */
import { needs, temporaryDirectory } from '@kv/harness';
import { expect, test } from 'vitest';
import type { Server } from './servers.js';
import { NEEDS_SITE, startSite, underWriter } from './site.js';

const options = { ...needs(NEEDS_SITE), timeout: 900_000 };
const INIT =
  'mkdir /srv/backup; kvutl cluster init prod m1=10.0.0.1 m2=10.0.0.2 m3=10.0.0.3 --backup /srv/backup --set backup-interval=1s --set KV_WARM_UP=off';

const onAll = (hosts: readonly Server[], script: string): Promise<string[]> =>
  Promise.all(hosts.map((host) => host.shell(script)));

test(
  'founds a cluster, changes it, revokes, restores a snapshot and removes a member',
  options,
  async () => {
    using shared = temporaryDirectory();
    await using site = await startSite(shared.path, 3);
    const { workstation, hosts } = site;
    const cluster = (line: string): Promise<string> => workstation.shell(`kvutl cluster ${line}`);
    const pids = (): Promise<string[]> => onAll(hosts, 'pidof etcd');
    await workstation.shell(INIT);
    expect(await cluster('apply prod --dry-run')).toContain('m3 on 10.0.0.3 starts');
    await onAll(hosts, '[ ! -e /etc/default/etcd ]');
    expect(await cluster('apply prod')).toContain('All members have the folder, and are ready.');
    // If its reader has left, `logs` does not report the other connections as lost.
    await cluster('logs prod -f -n 0 2>errors | true');
    expect(await workstation.shell('cat errors')).toBe('');
    await workstation.shell('cp -a prod second; kvutl cluster issue prod app --prefix /app/');

    await underWriter(workstation, '--cluster-dir=prod/users/app', async () => {
      await cluster('set prod quota-backend-bytes=3000000000 AWS_SECRET_ACCESS_KEY=sesame');
      const output = await cluster('apply prod');
      expect(output).toContain('ETCD_QUOTA_BACKEND_BYTES changes from unset to 3000000000');
      expect(output.match(/^m\d on .*/gm)?.at(-1)).toContain('the leader');
      expect(output).not.toContain('sesame');
      await expect(
        workstation.shell('kvutl cluster renew second; kvutl cluster apply second'),
      ).rejects.toThrow(/older copy|does not descend/);

      const restarted = await pids();
      await cluster('restart prod');
      expect(await cluster('status prod || true')).toContain('Voters that serve: 3 of 3');
      const before = await pids();
      expect(before.filter((pid) => restarted.includes(pid))).toEqual([]);
      await workstation.shell('cp -a prod/m2 /srv/stolen; cp -a prod/users/root old-root');
      // The peer port also checks the address, so the key is tried where it belongs.
      const useStolenKey = (): Promise<string> | undefined =>
        hosts[1]?.shell(
          'cd /srv/stolen; curl -sS --cacert ca.crt --cert member.crt --key member.key https://10.0.0.1:2380/members',
        );
      await cluster('revoke prod m2');
      expect(await useStolenKey()).toContain('m3');
      expect((await cluster('apply prod')).match(/^m\d/)?.[0]).toBe('m2');
      await expect(useStolenKey()).rejects.toThrow('curl: (');
      await workstation.shell(
        '(kvctl --cluster-dir=old-root watch /app/ --prefix >watched 2>&1 &); until [ -s watched ]; do sleep 0.2; done',
      );
      await workstation.shell('kvutl cluster revoke prod root; kvutl cluster apply prod');
      expect(await pids()).toEqual(before);

      // Only a start finds this mistake.
      await cluster('set prod audit-log=/var/lib/etcd/member');
      await expect(cluster('apply prod')).rejects.toThrow(
        /With its previous flags, m\d is ready again.*did not get the change/s,
      );
      expect((await pids()).filter((pid) => before.includes(pid))).toHaveLength(2);
      await cluster('set prod --unset audit-log');

      // As Ansible does, all machines install at the same moment.
      await workstation.shell('kvutl cluster set prod log-level=warn; cp -r prod/m? /srv');
      const outputs = await Promise.all(
        hosts.map((host, n) => host.shell(`kvutl cluster install /srv/m${n + 1}`)),
      );
      expect(outputs.filter((each) => each.includes('waits for its turn'))).toHaveLength(2);
    });
    const keys = await workstation.shell('kvctl --cluster-dir=prod get /app/ --prefix --keys-only');
    // The watch of the revoked certificate has missed the later writes.
    expect(await workstation.shell('cat watched')).not.toContain(
      `${keys.match(/\S+/g)?.at(-1) ?? ''}\n`,
    );

    await workstation.shell(
      'kvctl --cluster-dir=prod --endpoints=https://10.0.0.1:2379 snapshot save saved.db; gzip saved.db',
    );
    expect(await cluster('stop prod 2>&1')).toContain('costs the cluster its quorum');
    await cluster('restore prod --from saved.db.gz');
    await expect(cluster('apply prod')).rejects.toThrow(
      '"kvutl cluster apply prod --set-aside-data"',
    );
    expect(await cluster('apply prod --set-aside-data')).toContain('The restore is finished.');
    expect(await workstation.shell('kvctl --cluster-dir=prod get /app/ --prefix --keys-only')).toBe(
      keys,
    );
    expect(await workstation.shell('kvctl --cluster-dir=prod get x -w json; ls prod/m1')).toMatch(
      /^(?!.*restore-).*"revision":1\d{9},/s,
    );

    await expect(cluster('uninstall prod/m3 --ssh')).rejects.toThrow('still a member');
    await cluster('remove prod m3');
    await cluster('apply prod');
    expect(await cluster('uninstall prod/m3 --ssh')).toContain('Its data stay in /var/lib/etcd');
    expect(await hosts[2]?.shell('ls -A /etc/etcd; ls /etc/default/etcd 2>/dev/null || true')).toBe(
      '',
    );

    // With the survivor stopped, only the folder knows that m2 is removed.
    await cluster('stop prod/m1 prod/m2 --ssh');
    await cluster('start prod/m1 --force-new-cluster --ssh');
    await expect(hosts[1]?.shell('kvutl cluster start m2')).rejects.toThrow('It was removed');
    expect(
      await workstation.shell(
        'ETCDCTL_COMMAND_TIMEOUT=5s ETCDCTL_DIAL_TIMEOUT=5s kvctl --cluster-dir=prod doctor || true',
      ),
    ).toContain('Do not start it. Run `kvutl cluster replace prod m2`');
    await cluster('stop prod/m1 --ssh');
    await expect(cluster('start prod/m2 --ssh')).rejects.toThrow(
      'a forced recovery has removed m2',
    );
    expect(await cluster('apply prod')).toMatch(/^(?!.*m2 on).*replace prod m2/s);
    await expect(cluster('uninstall prod/m1 --host 10.0.0.1')).rejects.toThrow('present machine');
    await cluster('replace prod m2=10.0.0.3');
    await cluster('apply prod --set-aside-data');
    expect(await cluster('uninstall prod/m2 --ssh --host 10.0.0.2')).toContain('m2 is uninstalled');
    expect(await onAll(hosts, 'ls -A /var/tmp; ls /etc/etcd | grep restore || true')).toEqual([
      '',
      '',
      '',
    ]);
  },
);
