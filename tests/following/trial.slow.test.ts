/**
 * Goal: the README's trial (`doctor`, `--follow`, `trial`) works at the addresses that people have, or says at once why not. Method: three
 * members of etcd are reached directly, through HAProxy, and through both gRPC proxies.
 */
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { kvService, maintenanceService, PutRequest } from '@kv/proto';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { Cluster, reference } from '../old/cluster-process.js';
import { DaemonProcess, type DaemonOptions } from '../old/daemon-process.js';
import { refusalOf, Site, type Machine } from '../join/site.js';
import { Connection } from './connection.js';

const HAPROXY = '/usr/sbin/haproxy';
const PROXIES = [
  ["etcd's", reference],
  ['our', undefined],
] as const;
const TEST_MS = 300_000;
const SQLITE = '--storage-engine=sqlite';

const hostOf = ({ clientUrl }: Pick<Machine, 'clientUrl'>): string => new URL(clientUrl).host;

/** Returns the report whatever the exit code, because a busy machine causes warnings of its own. */
const doctor = (site: Site, at: Machine): Promise<string> => site.kvctl(at, 'doctor').catch(String);

async function startProxy(at: Machine, options: DaemonOptions): Promise<void> {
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

async function runTrial(site: Site, source: Machine): Promise<void> {
  const examination = await doctor(site, source);
  expect(examination).toContain('Examined 3 members');
  expect(examination).not.toContain('unreachable');
  const machine = await site.machine('follower');
  site.start(machine, [`--follow=${source.clientUrl}`, SQLITE]);
  using follower = new Connection(machine.clientUrl);
  await follower.statusWhen(({ sourceIsEtcd }) => sourceIsEtcd === true);
  await write(source.clientUrl, 10);
  const report = await site.kvctl(machine, 'trial', '--compare');
  expect(report).toContain('The follower stores the same as its source.');
  expect(report).toContain('3 members');
  expect(report).not.toContain('would lose');
}

describe.skipIf(reference === undefined)('a trial', { timeout: TEST_MS }, () => {
  let cluster: Cluster;
  let clientUrl: string;
  beforeAll(async () => {
    cluster = await Cluster.open([reference, reference, reference]);
    ({ clientUrl } = await cluster.leader());
  }, TEST_MS);
  afterAll(() => cluster.close());

  it('works at a member', async () => {
    await using site = new Site();
    await runTrial(site, { ...(await site.machine('source')), clientUrl });
  });

  it.skipIf(!existsSync(HAPROXY)).each(['tcp', 'http'])(
    'works through HAProxy in %s mode',
    async (mode) => {
      await using site = new Site();
      const balancer = await site.machine('balancer');
      const servers = (more: string): string[] =>
        cluster.members.map((each) => `server ${each.name} ${hostOf(each)} ${more}`);
      const settings = [
        ...[
          'defaults',
          `mode ${mode}`,
          'balance roundrobin',
          'timeout connect 1m',
          'timeout client 1m',
          'timeout server 1m',
        ],
        ...['listen members', `bind ${hostOf(balancer)}`, ...servers('')],
        // Each gRPC request then goes to the next member, even within one connection.
        ...(mode === 'http'
          ? ['use_backend grpc if METH_POST', 'backend grpc', ...servers('proto h2')]
          : []),
      ];
      const file = join(site.path, 'haproxy.cfg');
      writeFileSync(file, `${settings.join('\n')}\n`);
      await startProxy(balancer, { program: HAPROXY, args: ['-db', '-f', file] });
      await runTrial(site, balancer);
    },
  );

  function startGrpcProxy(
    site: Site,
    at: Machine,
    program: string | undefined,
    advertised: string,
  ): Promise<void> {
    const args = [
      'grpc-proxy',
      'start',
      `--endpoints=${cluster.members.map(hostOf).join()}`,
      `--listen-addr=${hostOf(at)}`,
      `--advertise-client-url=${advertised}`,
    ];
    return startProxy(at, { args, cwd: site.path, ...(program !== undefined && { program }) });
  }

  it.each(PROXIES)('is refused through %s gRPC proxy', async (_, program) => {
    await using site = new Site();
    const [proxy, machine] = [await site.machine('proxy'), await site.machine('follower')];
    await startGrpcProxy(site, proxy, program, hostOf(proxy));
    const examination = await doctor(site, proxy);
    expect(examination).toContain(`${proxy.clientUrl} is a gRPC proxy`);
    expect(examination).not.toMatch(/unreachable|single-voter|no-quorum/);
    const refusal = await refusalOf(site.start(machine, [`--follow=${proxy.clientUrl}`, SQLITE]));
    expect(refusal).toMatch(/is a gRPC proxy.*client URLs of the members/);
    expect(existsSync(join(machine.dataDir, 'member'))).toBe(false);
  });

  it.each(PROXIES)(
    'works through %s gRPC proxy if that relays the member list',
    async (_, program) => {
      await using site = new Site();
      const proxy = await site.machine('proxy');
      await startGrpcProxy(site, proxy, program, '');
      await runTrial(site, proxy);
    },
  );

  it('shows a history that the quota has cut short', async () => {
    await using site = new Site();
    const machine = await site.machine('follower');
    const daemon = site.start(machine, [
      `--follow=${clientUrl}`,
      '--quota-backend-bytes=4000000',
      SQLITE,
    ]);
    await daemon.line('following the source');
    await write(clientUrl, 1_000_000);
    const advice = /tart the follower with a larger\s+--quota-backend-bytes/;
    const { hint } = await daemon.line("the follower's history is shorter than --follow-history");
    expect(hint).toMatch(advice);
    const examination = await doctor(site, machine);
    expect(examination).toContain('follower-history-short');
    expect(examination).toMatch(advice);
    await expect(site.kvctl(machine, 'trial')).rejects.toThrow(
      /Warning: the follower keeps \w+ of history instead of 24h/,
    );
    await expect(site.kvctl(machine, 'trial', '--compare')).rejects.toThrow(advice);
  });
});
