/** Goal: the cases of `doctor` that need many processes for one finding each. They belong to the release tier. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import {
  Authority,
  Cluster,
  etcdPath,
  eventually,
  initialClusterArgs,
  Member,
  need,
  needs,
  REFERENCE_VERSION,
  temporaryDirectory,
} from '@kv/harness';
import { describe, expect, it } from 'vitest';
import { HEARTBEAT, withFaults, write } from './conditions.js';
import {
  examine,
  expectCured,
  expectFound,
  expectHealthy,
  kvctlFor,
  restartAsPrinted,
} from './report.js';

async function raise({ clientUrl }: Member, alarm: string, memberID: bigint): Promise<void> {
  const body = JSON.stringify({ action: 'ACTIVATE', alarm, memberID: String(memberID) });
  expect((await fetch(`${clientUrl}/v3/maintenance/alarm`, { method: 'POST', body })).status).toBe(
    200,
  );
}

/** A check passes only if it has no warning and could look at every member. */
async function expectPassed(kvctl: string, check: string, flags = ''): Promise<void> {
  await eventually(async () => {
    const { checks, findings } = await examine(kvctl, flags);
    expect(checks.find(({ name }) => name === check)?.status, JSON.stringify(findings)).toBe(
      'passed',
    );
  });
}

it('cures a CORRUPT alarm by removing the member, and promotes a learner', async () => {
  // Without the strict check, the cluster need not have been connected for five seconds before each change.
  await using cluster = await Cluster.start({ args: [HEARTBEAT, '--strict-reconfig-check=false'] });
  const [first, , last] = cluster.three;
  const kvctl = kvctlFor(first);
  await cluster.lead(last);
  await raise(first, 'CORRUPT', await last.client.memberId());
  expect((await expectCured(kvctl, 'alarm-corrupt')).examined).toHaveLength(2);
  await last.kill();

  await eventually(() => first.client.addMember(last.peerUrl, true));
  last.deleteData();
  last.clusterArgs = initialClusterArgs(cluster.members, 'existing');
  last.launch();
  await expectCured(kvctl, 'learner-not-promoted');
  await expectHealthy(kvctl);
});

it('cures a heap that is nearly full, and finds plaintext that is offered to the network', async () => {
  await using member = await Member.start({
    ...withFaults({ NODE_OPTIONS: '--max-old-space-size=256', BALLAST_MIB: '170' }),
    args: [HEARTBEAT, '--advertise-client-urls=http://0.0.0.0:21451'],
  });
  const kvctl = kvctlFor(member);
  expect((await expectFound(kvctl, 'plaintext')).ids).not.toContain('memory-nearly-full');
  member.process.kill('SIGUSR2');
  expect(await restartAsPrinted(kvctl, 'memory-nearly-full', [member])).toEqual([
    'm: NODE_OPTIONS=--max-old-space-size=512',
  ]);

  member.process.kill('SIGUSR2');
  await eventually(async () => {
    const metrics = await (await fetch(`${member.clientUrl}/metrics`)).text();
    const usedBytes = Number(/^kv_server_memory_used_bytes (\S+)/m.exec(metrics)?.[1]);
    expect(usedBytes).toBeGreaterThan(170 * 2 ** 20);
  });
  await expectPassed(kvctl, 'memory');
});

it('cures unequal quotas, and a backup and autopilot that only one member has', async () => {
  using directory = temporaryDirectory();
  const target = join(directory.path, "the cluster's backup");
  const small = '--quota-backend-bytes=8000000';
  await using cluster = await Cluster.start({
    args: [HEARTBEAT],
    members: [
      { args: ['--autopilot', '--quota-backend-bytes=16000000'] },
      { args: [`--backup-dir=${target}`, small] },
      { args: [small] },
    ],
  });
  const kvctl = kvctlFor(cluster.member(0));
  for (const id of ['quota-differs', 'backup-partial', 'autopilot-partial']) {
    expect(await restartAsPrinted(kvctl, id, cluster.members)).toHaveLength(2);
    await eventually(async () => {
      const { ids, examined } = await examine(kvctl);
      expect(examined).toHaveLength(3);
      expect(ids).not.toContain(id);
    });
  }
  for (const check of ['quota', 'backup', 'autopilot']) await expectPassed(kvctl, check);
});

it('misses only the rest of the recipe on three members with autopilot and a backup', async () => {
  using directory = temporaryDirectory();
  const args = [
    '--autopilot',
    `--backup-dir=${join(directory.path, 'backup')}`,
    '--backup-interval=1s',
  ];
  await using cluster = await Cluster.start({ args: [HEARTBEAT, ...args] });
  const member = cluster.member(0);
  await eventually(async () => {
    const { code, ids, checks } = await examine(kvctlFor(member));
    expect([code, ids]).toEqual([0, ['recipe']]);
    expect(checks.filter(({ status }) => status !== 'passed')).toEqual([]);
  });
});

it('cures a disk that is too slow for the heartbeat interval', async () => {
  await using member = await Member.start({
    args: [HEARTBEAT, '--heartbeat-interval=30'],
    ...withFaults({ SYNC_DELAY_MS: '50' }),
  });
  await write(member, 15, 'v');
  await restartAsPrinted(kvctlFor(member), 'slow-disk', [member]);
  await write(member, 15, 'v');
  await expectPassed(kvctlFor(member), 'disk');
});

it('cures a backup that is never verified', async () => {
  using directory = temporaryDirectory();
  await using member = await Member.start({
    args: [
      HEARTBEAT,
      `--backup-dir=${join(directory.path, 'backup')}`,
      '--backup-interval=1s',
      '--backup-verify-interval=0',
    ],
  });
  const limit = '--max-verification-age=4s';
  expect(await restartAsPrinted(kvctlFor(member), 'backup-unverified', [member], limit)).toEqual([
    'm: --backup-verify-interval=2s',
  ]);
  await expectPassed(kvctlFor(member), 'backup', limit);
});

it('offers a retention for a history that is never compacted', async () => {
  await using member = await Member.start({ args: [HEARTBEAT] });
  await write(member, 10_000, 'v', 500);
  expect(await restartAsPrinted(kvctlFor(member), 'compaction-missing', [member])).toEqual([
    'm: --auto-compaction-mode=periodic --auto-compaction-retention=1h',
  ]);
});

it("finds that this machine's clock differs from that of all members", async () => {
  await using member = await Member.start({
    args: [HEARTBEAT],
    ...withFaults({ CLOCK_SHIFT_MS: '-3600000' }),
  });
  const { ids, findings } = await expectFound(kvctlFor(member), 'local-clock-drift');
  expect(ids).not.toContain('clock-drift');
  expect(findings.find(({ id }) => id === 'local-clock-drift')?.evidence).toEqual([
    expect.stringContaining('at least 60 minutes behind this machine'),
  ]);
});

it('finds a member without TLS among others, and does not send it the password', async () => {
  using directory = temporaryDirectory();
  const files = new Authority(directory.path).issue('localhost', { usage: 'server' });
  await using cluster = await Cluster.start({
    args: [HEARTBEAT],
    members: [{ tls: { client: files } }, {}],
  });
  const [secure, plain] = [cluster.member(0), cluster.member(1)];
  await expectFound(
    `${kvctlFor(secure)} --cacert=${files.authorityFile} --user=root:secret`,
    'mixed-tls',
  );
  const metrics = await (await fetch(`${plain.clientUrl}/metrics`)).text();
  expect(metrics).not.toMatch(/^grpc_server_started_total\{.*"Authenticate".* [1-9]/m);
});

it('finds endpoints of different clusters', async () => {
  await using one = await Member.start({ args: [HEARTBEAT] });
  await using other = await Member.start({ args: [HEARTBEAT] });
  expect((await expectFound(kvctlFor(one, other), 'different-clusters')).code).toBe(7);
});

describe('with etcd', needs(need.etcd()), () => {
  it('has no warning for one member of each release that is installed', async () => {
    const programs = [REFERENCE_VERSION, '3.5.17', '3.5.37', '3.6.18']
      .map((version) => etcdPath('etcd', version))
      .filter(existsSync);
    await Promise.all(
      programs.map(async (program) => {
        await using member = await Member.start({ args: [HEARTBEAT], program });
        const { checks } = await expectHealthy(kvctlFor(member));
        const incomplete = checks.filter(({ status }) => status !== 'passed');
        expect(incomplete.map(({ name }) => name)).toEqual([
          'free-space',
          'integrity',
          'memory',
          'backup',
          'takeover',
        ]);
      }),
    );
  });

  it('finds a migration that was not finished', async () => {
    await using cluster = await Cluster.start({
      args: [HEARTBEAT],
      members: [{}, { program: etcdPath() }],
    });
    await expectFound(kvctlFor(cluster.member(0)), 'mixed-versions', 'no-fault-tolerance');
  });
});
