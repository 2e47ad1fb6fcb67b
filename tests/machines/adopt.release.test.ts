/**
 * Goal: `kvutl cluster adopt` gives a running cluster a folder without downtime, after a migration and after the loss of the folder.
 * Method: three hosts with a real sshd run etcd with TLS from two CAs, and this store takes them over.
 */

import { etcdPath, eventually, need, needs, temporaryDirectory } from '@kv/harness';
import { expect, test } from 'vitest';
import { NEEDS_SITE, startSite, underWriter } from './site.js';

const CERTIFICATES = `
mkdir -m 755 /srv/pki; cd /srv/pki
key='-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes'
for ca in clients peers; do openssl req -x509 $key -keyout $ca.key -out $ca.crt -subj /CN=$ca -days 30 2>/dev/null; done
issue() {
  openssl req $key -keyout $1.key -subj /CN=$1 -addext subjectAltName=IP:$3 2>/dev/null |
    openssl x509 -req -CA $2.crt -CAkey $2.key -days 30 -copy_extensions copy -out $1.crt 2>/dev/null
}
for n in 1 2 3; do issue server$n clients 10.0.0.$n; issue peer$n peers 10.0.0.$n; done
issue app clients 10.0.0.100
cp clients.crt trusted.crt`;

const start = (program: string, n: number): string => `
cd /var/lib
ETCD_INITIAL_CLUSTER=${[1, 2, 3].map((each) => `e${each}=https://10.0.0.${each}:7001`).join(',')} setsid ${program} --name e${n} --data-dir store \\
  --listen-client-urls https://10.0.0.${n}:4001 --advertise-client-urls https://10.0.0.${n}:4001 \\
  --listen-peer-urls https://10.0.0.${n}:7001 --initial-advertise-peer-urls https://10.0.0.${n}:7001 --snapshot-count 5000 \\
  --cert-file /srv/pki/server${n}.crt --key-file /srv/pki/server${n}.key --trusted-ca-file /srv/pki/clients.crt \\
  --peer-cert-file /srv/pki/peer${n}.crt --peer-key-file /srv/pki/peer${n}.key --peer-trusted-ca-file /srv/pki/peers.crt \\
  --peer-client-cert-auth >>/var/log/by-hand.log 2>&1 </dev/null &`;

const ENDPOINTS = [1, 2, 3].map((n) => `https://10.0.0.${n}:4001`).join(',');
const OLD_APP = `--endpoints=${ENDPOINTS} --cacert=/srv/pki/trusted.crt --cert=/srv/pki/app.crt --key=/srv/pki/app.key`;

test(
  'adopts a migrated cluster, and again after its folder is lost',
  { ...needs(NEEDS_SITE, need.etcd()), timeout: 900_000 },
  async () => {
    using shared = temporaryDirectory();
    await using site = await startSite(shared.path, 3);
    const { workstation, hosts } = site;
    const cluster = (line: string): Promise<string> => workstation.shell(`kvutl cluster ${line}`);
    const healthy = (): Promise<string> =>
      eventually(() => workstation.shell(`kvctl ${OLD_APP} endpoint health`), { intervalMs: 1000 });
    await workstation.shell(CERTIFICATES);
    // A process with a root folder of its own stands in for a static Pod.
    await hosts[0]?.shell(`mkdir -p pod/member/snap; mkfifo started
      perl -e 'open LOCK, ">pod/member/snap/db.lock"; open DONE, ">started"; chroot "pod"; close DONE; sleep' >/dev/null 2>&1 &
      cat started`);
    await expect(cluster('adopt prod 10.0.0.1')).rejects.toThrow('runs in a container');
    await hosts[0]?.shell('kill $(pidof perl)');
    await Promise.all(hosts.map((host, n) => host.shell(start(etcdPath(), n + 1))));
    await healthy();
    await expect(cluster('adopt prod 10.0.0.1')).rejects.toThrow('the member is etcd itself');
    for (const [n, host] of hosts.entries()) {
      await host.shell(
        `kill $(pidof etcd); while pidof etcd; do sleep 0.2; done${start('etcd', n + 1)}`,
      );
      await healthy();
    }

    await underWriter(workstation, OLD_APP, async () => {
      await cluster('adopt prod admin@10.0.0.2');
      await expect(cluster('replace-ca prod --users-updated')).rejects.toThrow(
        'has not reached every member',
      );
      expect(await cluster('apply prod')).toContain(
        'it is taken over with its data in /var/lib/store',
      );
      await expect(cluster('replace-ca prod')).rejects.toThrow('from before the adoption');
      await workstation.shell(
        'cp prod/users/root/ca.crt /srv/pki/new; mv /srv/pki/new /srv/pki/trusted.crt',
      );
      await workstation.shell(
        'kvutl cluster replace-ca prod --users-updated; kvutl cluster apply prod',
      );
    });
    await cluster('issue prod app');
    await workstation.shell('cp -a prod /srv/copy');
    const onPeerPort = (stem: string): Promise<string> | undefined =>
      hosts[1]?.shell(
        `cd /srv; curl -sS --cacert copy/e1/ca.crt --cert ${stem}.crt --key ${stem}.key https://10.0.0.1:7001/members`,
      );
    expect(await onPeerPort('copy/e2/member')).toContain('e3');
    for (const stem of ['pki/server2', 'copy/users/app/client'])
      await expect(onPeerPort(stem)).rejects.toThrow('curl: (');
    await workstation.shell('cp -a prod/users/app app');
    await underWriter(workstation, '--cluster-dir=app', async () => {
      await workstation.shell(
        'kvutl cluster replace-ca prod --users-updated; kvutl cluster apply prod',
      );
      expect(await cluster('replace-ca prod')).toContain('The CA is replaced');
      await workstation.shell(
        'rm -r prod; kvutl cluster adopt prod 10.0.0.1; kvutl cluster apply prod',
      );
    });
    await expect(
      workstation.shell(`kvctl ${OLD_APP} --dial-timeout=2s --command-timeout=2s get x`),
    ).rejects.toThrow();
    const settings = (await hosts[0]?.shell('cat /etc/default/etcd')) ?? '';
    expect(settings).toContain('ETCD_SNAPSHOT_COUNT=5000');
    expect(settings).toContain('ETCD_AUTOPILOT=false');
    expect(settings).not.toMatch(
      /^ETCD_(CLIENT_CERT_AUTH|AUTOPILOT=true|COMPRESSION|AUTO_PROMOTE|STRICT_FOUNDING)/m,
    );
    expect(await workstation.shell('kvctl --cluster-dir=prod auth status')).toContain(
      'Status: false',
    );
    expect(await workstation.shell('kvctl --cluster-dir=prod feature list')).not.toContain(
      'enabled',
    );
  },
);
