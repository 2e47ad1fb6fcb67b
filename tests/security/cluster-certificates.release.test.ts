/** Real programs use the certificates and settings of a cluster from `kvutl cluster init`. */
import { cpSync, mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseEnv } from 'node:util';
import {
  DaemonProcess,
  KVCTL,
  etcdPath,
  eventually,
  freePortRange,
  need,
  needs,
  shell,
  temporaryDirectory,
} from '@kv/harness';
import { KubeApiServer, needApiServer } from '@kv/harness/kubernetes';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';

const { path: cwd, remove } = temporaryDirectory();
afterAll(remove);

const env = { KVCTL_CLUSTER_DIR: 'c', ETCDCTL_DIAL_TIMEOUT: '30s', ETCDCTL_COMMAND_TIMEOUT: '30s' };
const timeout = 240_000;

async function sh(line: string): Promise<string> {
  const { code, stdout, stderr } = await shell(`set -e; ${line}`, { cwd, env });
  if (code !== 0) throw new Error(`exit code ${code}: ${stdout}${stderr}`);
  return stdout;
}

function launch(name: string): DaemonProcess {
  const folder = join(cwd, 'c', name);
  const settings = readFileSync(join(folder, 'etcd.env'), 'utf8').replaceAll('/etc/etcd', folder);
  return new DaemonProcess({ cwd, env: parseEnv(settings) });
}

describe("a cluster's folder", { ...needs(need.posix()), timeout }, () => {
  let members: DaemonProcess[] = [];
  let endpoints: string[];
  let port: number;

  beforeAll(async () => {
    port = await freePortRange(9);
    const addresses = [0, 3, 6].map((offset) => `127.0.0.1:${port + offset}`);
    endpoints = addresses.map((address) => `https://${address}`);
    mkdirSync(join(cwd, 'backup'));
    const list = addresses.map((address, at) => `m${at + 1}=${address}`).join(' ');
    await sh(
      `kvutl cluster init c ${list} --backup "$PWD/backup" --set backup-interval=1s --set election-timeout=3000`,
    );
    members = ['m1', 'm2', 'm3'].map(launch);
    await Promise.all(members.map((member) => member.ready()));
    await sh('kvutl cluster issue c app --prefix /app/');
    cpSync(join(cwd, 'c/users/app'), join(cwd, "app's copy"), { recursive: true });
  }, timeout);

  afterAll(() => Promise.all(members.map((member) => member.end())));

  test(
    'has certificates that pass the strict checks of OpenSSL',
    needs(need.programs('openssl')),
    async () => {
      const verify = 'openssl verify -x509_strict -auth_level 2 -check_ss_sig -CAfile c/m1/ca.crt';
      await sh(`${verify} -purpose sslserver -verify_ip 127.0.0.1 c/m?/member.crt`);
      await sh(`${verify} -purpose sslclient c/m?/member.crt c/users/*/client.crt`);
      await expect(sh(`${verify} -purpose sslserver c/users/app/client.crt`)).rejects.toThrow(
        'certificate purpose',
      );
    },
  );

  test('lets etcdctl work as root and as an application', needs(need.etcd()), async () => {
    const etcdctl = `"${etcdPath('etcdctl')}"`;
    expect(
      await sh(`eval "$(kvctl env)"; ${etcdctl} endpoint health; ${etcdctl} user list`),
    ).toContain('app\nroot\n');
    const asApp = `eval "$(kvctl env --cluster-dir "app's copy")"; ${etcdctl}`;
    expect(await sh(`${asApp} put /app/a 1; kvctl get /app/a`)).toBe('OK\n/app/a\n1\n');
    await expect(sh(`${asApp} put /other 1`)).rejects.toThrow('permission denied');
  });

  test('admits only members to the peer port', needs(need.programs('curl')), async () => {
    const curl = (files: string, to: number): Promise<string> =>
      sh(
        `curl -fsS --noproxy '*' --cacert c/m1/ca.crt --cert c/${files}.crt --key c/${files}.key https://127.0.0.1:${to}/version`,
      );
    expect(await curl('m2/member', port + 1)).toContain('etcdserver');
    for (const user of ['app', 'root']) {
      expect(await curl(`users/${user}/client`, port)).toContain('etcdserver');
      await expect(curl(`users/${user}/client`, port + 1)).rejects.toThrow('curl:');
    }
    await members[0]?.find('the refusal', (line) =>
      JSON.stringify(line).includes('client certificate authentication failed'),
    );
  });

  test("gives root's rights neither to a member nor to a user with a password", async () => {
    await sh('kvctl user add alice:secret');
    for (const flags of ['--user alice:secret', '--cert c/m1/member.crt --key c/m1/member.key'])
      await expect(sh(`kvctl ${flags} get /app/a`)).rejects.toThrow('permission denied');
  });

  test('lets the console log in', async () => {
    await using kvctl = new DaemonProcess({ program: KVCTL, args: ['console'], cwd, env });
    await eventually(() => {
      expect(kvctl.stdout).toContain('#token=');
    });
  });

  test('stands for the backup and its key', async () => {
    const put = (name: string): string =>
      `kvctl put /k8s/namespaces/${name} '{"apiVersion":"v1","kind":"Namespace"}' -w fields`;
    const [, revision] =
      /"Revision" : (\d+)/.exec(await sh(`${put('kube-system')} >/dev/null; ${put('shop')}`)) ?? [];
    await sh('kvctl del /k8s/namespaces/shop');
    const undo = `kvctl undo --kubernetes-prefix /k8s --namespace shop --backup c --to ${revision} --yes`;
    expect(await eventually(() => sh(undo))).toContain('Done: 1 object.');
    expect(await sh('kvutl snapshot verify c')).toContain('is intact');
    await expect(sh('kvutl snapshot verify c --identity other.key')).rejects.toThrow('other.key');
    await expect(sh('kvutl snapshot list c/users/app')).rejects.toThrow('names no backup');
  });

  test(
    'serves kube-apiserver, which needs the role root to compact',
    needs(needApiServer()),
    async () => {
      await sh('kvutl cluster issue c apiserver --role root');
      const file = (name: string): string => join(cwd, 'c/users/apiserver', name);
      const tls = {
        authorityFile: file('ca.crt'),
        certFile: file('client.crt'),
        keyFile: file('client.key'),
      };
      await using server = await KubeApiServer.start(cwd, {
        store: { endpoints, tls },
        apiServerFlags: ['--etcd-compaction-interval=5s'],
      });
      await server.call('/api/v1/namespaces/default/configmaps', {
        method: 'POST',
        body: { metadata: { name: 'a' }, data: { greeting: 'hello' } },
      });
      expect(await sh('kvctl get /registry/configmaps/default/a')).toContain('hello');
      await eventually(() => expect(sh('kvctl get a --rev 1')).rejects.toThrow('compacted'), {
        intervalMs: 1000,
      });
      await expect(sh('kvctl --cluster-dir c/users/app compaction 1')).rejects.toThrow(
        'permission denied',
      );
    },
  );

  test('lets snapshot save find a member while the first one is down', async () => {
    await members[0]?.end();
    expect(await sh('kvctl snapshot save a.db; kvutl snapshot verify a.db')).toContain('is intact');
  });
});
