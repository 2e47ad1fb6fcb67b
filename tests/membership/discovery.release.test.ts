/**
 * Members bootstrap a cluster through a discovery token that is stored in another cluster. Goal: our members and etcd's
 * find each other, even if the discovery service requires TLS and authentication, and a rejected member exits with the
 * reason. Method: real daemons. The service with authentication is etcd (in `$REF`).
 */
import { execFile } from 'node:child_process';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { afterEach, describe, expect, it } from 'vitest';
import { freePorts } from '@kv/rpc/testing';
import { writeCertificates } from '../old/certificates.js';
import { ChangingCluster } from '../old/changing-cluster.js';
import { reference } from '../old/cluster-process.js';
import { DaemonProcess, memberArgs } from '../old/daemon-process.js';

const TEST_MS = 300_000;
const execute = promisify(execFile);

let cluster: ChangingCluster;
let service: DaemonProcess | undefined;
afterEach(async () => {
  await cluster.close();
  await service?.end();
  service = undefined;
});

describe('a cluster that finds itself by a token', () => {
  it(
    'of as many members as were asked for; who comes too late is told so',
    { timeout: TEST_MS },
    async () => {
      cluster = await ChangingCluster.open('ours');
      const [knowing] = cluster.members;
      if (knowing === undefined) throw new Error('there is a member');
      await knowing.client.put('/_etcd/registry/t/_config/size', '2');
      const flags = ['--discovery-token=t', `--discovery-endpoints=${knowing.client.address}`];
      const [x, y, late] = [
        await cluster.make('ours'),
        await cluster.make(reference === undefined ? 'ours' : 'etcd'),
        await cluster.make('ours'),
      ];
      await Promise.all([x.discover(...flags), y.discover(...flags)]);
      await x.client.put('k', 'v');
      expect(await y.client.get('k')).toBe('v');
      expect(await x.client.members()).toHaveLength(2);
      const refused = late.beginDiscovering(...flags);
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
async function guardedService(etcd: string): Promise<GuardedService> {
  cluster = await ChangingCluster.open();
  const directory = cluster.path('');
  const { authorityFile, certFile, keyFile } = writeCertificates(directory);
  const [port = 0, peerPort = 0, deadPort = 0] = await freePorts(3);
  const endpoint = `https://127.0.0.1:${port.toString()}`;
  const peerUrl = `http://127.0.0.1:${peerPort.toString()}`;
  service = new DaemonProcess({
    program: etcd,
    args: [
      ...memberArgs(join(directory, 'service'), `--listen-client-urls=${endpoint}`),
      ...[
        `--advertise-client-urls=${endpoint}`,
        `--cert-file=${certFile}`,
        `--key-file=${keyFile}`,
      ],
      ...[`--listen-peer-urls=${peerUrl}`, `--initial-advertise-peer-urls=${peerUrl}`],
      `--initial-cluster=m=${peerUrl}`,
    ],
  });
  await service.line('ready to serve client requests');
  const ctl = async (...words: readonly string[]): Promise<void> => {
    const common = [`--endpoints=${endpoint}`, `--cacert=${authorityFile}`];
    await execute(join(dirname(etcd), 'etcdctl'), [...common, ...words], { env: {} });
  };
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

describe.skipIf(reference === undefined)('a service with TLS that asks who calls', () => {
  it('lets in ours and etcd, with the same flags', { timeout: TEST_MS }, async () => {
    const { flags: found } = await guardedService(reference ?? '');
    // etcd gives up if its first connection attempt exceeds the dial timeout, and on a busy machine the default may be
    // too short.
    const flags = [...found, '--discovery-dial-timeout=60s'];
    const [x, y] = [await cluster.make('ours'), await cluster.make('etcd')];
    await Promise.all([x.discover(...flags), y.discover(...flags)]);
    await x.client.put('k', 'v');
    expect(await y.client.get('k')).toBe('v');
    // The password must not appear in the log.
    expect(JSON.stringify(x.process.lines)).not.toContain('secret');
  });

  it(
    'ends a member that it does not let in, and one whose settings are no use',
    { timeout: TEST_MS },
    async () => {
      const { flags, endpoint, authorityFile } = await guardedService(reference ?? '');
      const refused = async (...more: readonly string[]) => {
        const member = await cluster.make('ours');
        const process = member.beginDiscovering(...flags, ...more);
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
      const doubting = await cluster.make('ours');
      const words = flags.filter((flag) => !flag.startsWith('--discovery-cacert'));
      const process = doubting.beginDiscovering(...words, `--discovery-endpoints=${endpoint}`);
      const line = await process.line('retry connecting to discovery service');
      expect(line['error']).toContain('unable to verify the first certificate');
    },
  );
});
