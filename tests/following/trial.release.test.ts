/**
 * Goal: the README's trial (`doctor`, `--follow`, `trial`) works at the addresses that people have, or says at once why not. Method: three
 * members of etcd are reached directly, through HAProxy, and through both gRPC proxies.
 */
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import {
  Cluster,
  DAEMON,
  DaemonProcess,
  etcdPath,
  Member,
  need,
  needs,
  type DaemonOptions,
} from '@kv/harness';
import { kvService, maintenanceService, PutRequest } from '@kv/proto';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { Connection } from './connection.js';

const HAPROXY = '/usr/sbin/haproxy';
const PROXIES = [
  ["etcd's", etcdPath()],
  ['our', DAEMON],
] as const;
const TEST_MS = 300_000;
const SQLITE = '--storage-engine=sqlite';

/** Returns the report whatever the exit code, because a busy machine causes warnings of its own. */
const doctor = (at: Member): Promise<string> => at.kvctl('doctor').catch(String);

/** `at` is a member that never starts. The proxy listens at its client URL. */
async function startProxy(at: Member, options: DaemonOptions): Promise<void> {
  const proxy = new DaemonProcess(options);
  onTestFinished(() => proxy.end());
  using connection = new Connection(at.clientUrl);
  await connection.eventually(maintenanceService.status, {});
}

async function write(url: string, bytes: number): Promise<void> {
  using source = new Connection(url);
  const request = PutRequest.create({ key: Buffer.from('key'), value: Buffer.alloc(bytes) });
  for (let n = 0; n < 3; n++) await source.eventually(kvService.put, request);
}

async function runTrial(source: Member): Promise<void> {
  const examination = await doctor(source);
  expect(examination).toContain('Examined 3 members');
  expect(examination).not.toContain('unreachable');
  await using machine = await Member.create({ name: 'follower', clusterArgs: [] });
  machine.launch(`--follow=${source.clientUrl}`, SQLITE);
  using follower = new Connection(machine.clientUrl);
  await follower.statusWhen(({ sourceIsEtcd }) => sourceIsEtcd === true);
  await write(source.clientUrl, 10);
  const report = await machine.kvctl('trial', '--compare');
  expect(report).toContain('The follower stores the same as its source.');
  expect(report).toContain('3 members');
  expect(report).not.toContain('would lose');
}

describe('a trial', { ...needs(need.etcd()), timeout: TEST_MS }, () => {
  let cluster: Cluster;
  let leader: Member;
  beforeAll(async () => {
    cluster = await Cluster.start({ program: etcdPath() });
    leader = await cluster.leader();
  }, TEST_MS);
  afterAll(() => cluster.close());

  it('works at a member', async () => {
    await runTrial(leader);
  });

  it.each(['tcp', 'http'])(
    'works through HAProxy in %s mode',
    needs(need.programs(HAPROXY)),
    async (mode) => {
      await using balancer = await Member.create();
      const servers = (more: string): string[] =>
        cluster.members.map((each) => `server ${each.name} ${each.endpoint} ${more}`);
      const settings = [
        ...[
          'defaults',
          `mode ${mode}`,
          'balance roundrobin',
          'timeout connect 1m',
          'timeout client 1m',
          'timeout server 1m',
        ],
        ...['listen members', `bind ${balancer.endpoint}`, ...servers('')],
        // Each gRPC request then goes to the next member, even within one connection.
        ...(mode === 'http'
          ? ['use_backend grpc if METH_POST', 'backend grpc', ...servers('proto h2')]
          : []),
      ];
      const file = balancer.path('haproxy.cfg');
      writeFileSync(file, `${settings.join('\n')}\n`);
      await startProxy(balancer, { program: HAPROXY, args: ['-db', '-f', file] });
      await runTrial(balancer);
    },
  );

  function startGrpcProxy(at: Member, program: string, advertised: string): Promise<void> {
    const args = [
      'grpc-proxy',
      'start',
      `--endpoints=${cluster.members.map(({ endpoint }) => endpoint).join()}`,
      `--listen-addr=${at.endpoint}`,
      `--advertise-client-url=${advertised}`,
    ];
    return startProxy(at, { program, args, cwd: at.path('') });
  }

  it.each(PROXIES)('is refused through %s gRPC proxy', async (_, program) => {
    await using proxy = await Member.create();
    await using machine = await Member.create({ name: 'follower', clusterArgs: [] });
    await startGrpcProxy(proxy, program, proxy.endpoint);
    const examination = await doctor(proxy);
    expect(examination).toContain(`${proxy.clientUrl} is a gRPC proxy`);
    expect(examination).not.toMatch(/unreachable|single-voter|no-quorum/);
    const refusal = await machine.launch(`--follow=${proxy.clientUrl}`, SQLITE).refusal();
    expect(refusal).toMatch(/is a gRPC proxy.*client URLs of the members/);
    expect(existsSync(join(machine.dataDir, 'member'))).toBe(false);
  });

  it.each(PROXIES)(
    'works through %s gRPC proxy if that relays the member list',
    async (_, program) => {
      await using proxy = await Member.create();
      await startGrpcProxy(proxy, program, '');
      await runTrial(proxy);
    },
  );

  it('shows a history that the quota has cut short', async () => {
    await using machine = await Member.create({ name: 'follower', clusterArgs: [] });
    const daemon = machine.launch(
      `--follow=${leader.clientUrl}`,
      '--quota-backend-bytes=4000000',
      SQLITE,
    );
    await daemon.line('following the source');
    await write(leader.clientUrl, 1_000_000);
    const advice = /tart the follower with a larger\s+--quota-backend-bytes/;
    const { hint } = await daemon.line("the follower's history is shorter than --follow-history");
    expect(hint).toMatch(advice);
    const examination = await doctor(machine);
    expect(examination).toContain('follower-history-short');
    expect(examination).toMatch(advice);
    await expect(machine.kvctl('trial')).rejects.toThrow(
      /Warning: the follower keeps \w+ of history instead of 24h/,
    );
    await expect(machine.kvctl('trial', '--compare')).rejects.toThrow(advice);
  });
});
