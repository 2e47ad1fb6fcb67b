/**
 * Members bootstrap a cluster through a discovery token that is stored in another cluster. Goal: our members and etcd's
 * find each other, even if the discovery service requires TLS and authentication, and a rejected member exits with the
 * reason. Method: real daemons. The service with authentication is etcd (in `$REF`).
 */
import { Cluster, etcdPath, freePort, initialClusterArgs, need, needs, succeed } from '@kv/harness';
import { afterEach, describe, expect, it } from 'vitest';

const TEST_MS = 300_000;

let cluster: Cluster;
afterEach(async () => {
  await cluster.close();
});

describe('a cluster that finds itself by a token', () => {
  it(
    'of as many members as were asked for; who comes too late is told so',
    { ...needs(need.etcd()), timeout: TEST_MS },
    async () => {
      cluster = await Cluster.start({ members: 1 });
      const knowing = cluster.member(0);
      await knowing.client.put('/_etcd/registry/t/_config/size', '2');
      const flags = ['--discovery-token=t', `--discovery-endpoints=${knowing.endpoint}`];
      const [x, y, late] = [
        await cluster.prepare(),
        await cluster.prepare({ program: etcdPath() }),
        await cluster.prepare(),
      ];
      await Promise.all([x.start(...flags, '--strict-founding=false'), y.start(...flags)]);
      await x.client.put('k', 'v');
      expect(await y.client.get('k')).toBe('v');
      expect(await x.client.members()).toHaveLength(2);
      const refused = late.launch(...flags);
      expect((await refused.exit).code).toBe(1);
      const line = await refused.line('failed to bootstrap; discovery token was already used');
      expect(line['error']).toBe('failed to join discovery cluster (discovery: cluster is full)');
    },
  );
});

interface GuardedService {
  /** The flags with which a member can connect and authenticate to the service. */
  readonly flags: readonly string[];
  readonly endpoint: string;
  readonly authorityFile: string;
}

/**
 * Starts etcd as a discovery service that accepts only TLS and has the user `root` with password `secret`. The token
 * `t` is for two members.
 */
async function guardedService(): Promise<GuardedService> {
  cluster = await Cluster.create({ members: 0 });
  const files = cluster.authority.issue('localhost', { usage: 'server' });
  const service = await cluster.prepare({ program: etcdPath(), tls: { client: files } });
  await service.start(...initialClusterArgs([service]));
  const { authorityFile } = files;
  const endpoint = service.clientUrl;
  const deadPort = await freePort();
  const ctl = (...words: readonly string[]): Promise<string> =>
    succeed(etcdPath('etcdctl'), [...service.ctlArgs, ...words]);
  await ctl('put', '/_etcd/registry/t/_config/size', '2');
  await ctl('user', 'add', 'root:secret');
  await ctl('user', 'grant-role', 'root', 'root');
  await ctl('auth', 'enable');
  const flags = [
    '--discovery-token=t',
    // Nothing listens at the first endpoint.
    `--discovery-endpoints=https://127.0.0.1:${deadPort.toString()},${endpoint}`,
    ...['--discovery-user=root', '--discovery-password=secret'],
    `--discovery-cacert=${authorityFile}`,
    ...['--discovery-dial-timeout=1s', '--discovery-keepalive-time=10s'],
  ];
  return { flags, endpoint, authorityFile };
}

describe('a service with TLS that asks who calls', needs(need.etcd()), () => {
  it('lets in ours and etcd, with the same flags', { timeout: TEST_MS }, async () => {
    const { flags: found } = await guardedService();
    // etcd gives up if its first connection attempt exceeds the dial timeout, and on a busy machine the default may be
    // too short.
    const flags = [...found, '--discovery-dial-timeout=60s'];
    const [x, y] = [await cluster.prepare(), await cluster.prepare({ program: etcdPath() })];
    await Promise.all([x.start(...flags, '--strict-founding=false'), y.start(...flags)]);
    await x.client.put('k', 'v');
    expect(await y.client.get('k')).toBe('v');
    // The password must not appear in the log.
    expect(JSON.stringify(x.process.lines)).not.toContain('secret');
  });

  it(
    'ends a member that it does not let in, and one whose settings are no use',
    { timeout: TEST_MS },
    async () => {
      const { flags, endpoint, authorityFile } = await guardedService();
      const refused = async (...more: readonly string[]) => {
        const member = await cluster.prepare();
        const process = member.launch(...flags, ...more);
        expect((await process.exit).code).toBe(1);
        return process.line('discovery failed');
      };
      const wrong = await refused('--discovery-password=wrong');
      expect(wrong['error']).toContain('authentication failed, invalid user ID or password');
      expect(wrong['hint']).toContain('--discovery-user');
      const missing = await refused(`--discovery-cacert=${authorityFile}.not`);
      expect(missing['error']).toBe(
        `failed to join discovery cluster (open ${authorityFile}.not: no such file or directory)`,
      );
      // An unknown CA is not fatal, because the operator may still add it to the system's trust store. The member keeps
      // retrying.
      const doubting = await cluster.prepare();
      const words = flags.filter((flag) => !flag.startsWith('--discovery-cacert'));
      const process = doubting.launch(...words, `--discovery-endpoints=${endpoint}`);
      const line = await process.line('retry connecting to discovery service');
      expect(line['error']).toContain('unable to verify the first certificate');
    },
  );
});
