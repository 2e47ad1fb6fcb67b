/** Goal: the cases of `doctor` that need many processes for one finding each. They belong to the release tier. */
import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { freePorts } from '@kv/rpc/testing';
import { describe, expect, it } from 'vitest';
import { writeCertificates } from '../old/certificates.js';
import { reference } from '../old/cluster-process.js';
import {
  eventually,
  examine,
  expectCured,
  expectFound,
  expectHealthy,
  folder,
  kvctlFor,
  lead,
  restartAsPrinted,
  startCluster,
  write,
  type Patient,
} from './patient.js';

async function raise({ url }: Patient, alarm: string, memberID: bigint): Promise<void> {
  const body = JSON.stringify({ action: 'ACTIVATE', alarm, memberID: String(memberID) });
  expect((await fetch(`${url}/v3/maintenance/alarm`, { method: 'POST', body })).status).toBe(200);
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
  const args = ['--strict-reconfig-check=false'];
  const members = await startCluster([{ args }, { args }, { args }]);
  const [first, , last] = members;
  const kvctl = kvctlFor(first);
  await lead(last, members);
  await raise(first, 'CORRUPT', (await last.client.self()).id);
  expect((await expectCured(kvctl, 'alarm-corrupt')).examined).toHaveLength(2);
  await last.process.end();

  await eventually(() => first.client.addMember(last.peerUrl, true));
  last.restart(`--data-dir=${folder()}`, '--initial-cluster-state=existing');
  await expectCured(kvctl, 'learner-not-promoted');
  await expectHealthy(kvctl);
});

it('cures a heap that is nearly full, and finds plaintext that is offered to the network', async () => {
  const [member] = await startCluster([
    {
      env: { NODE_OPTIONS: '--max-old-space-size=256' },
      faults: { BALLAST_MIB: '170' },
      args: ['--advertise-client-urls=http://0.0.0.0:21451'],
    },
  ]);
  const kvctl = kvctlFor(member);
  expect((await expectFound(kvctl, 'plaintext')).ids).not.toContain('memory-nearly-full');
  member.process.kill('SIGUSR2');
  expect(await restartAsPrinted(kvctl, 'memory-nearly-full', [member])).toEqual([
    'm0: NODE_OPTIONS=--max-old-space-size=512',
  ]);

  member.process.kill('SIGUSR2');
  await eventually(async () => {
    const metrics = await (await fetch(`${member.url}/metrics`)).text();
    const usedBytes = Number(/^kv_server_memory_used_bytes (\S+)/m.exec(metrics)?.[1]);
    expect(usedBytes).toBeGreaterThan(170 * 2 ** 20);
  });
  await expectPassed(kvctl, 'memory');
});

it('cures unequal quotas, and a backup and autopilot that only one member has', async () => {
  const target = join(folder(), "the cluster's backup");
  const small = '--quota-backend-bytes=8000000';
  const members = await startCluster([
    { args: ['--autopilot', '--quota-backend-bytes=16000000'] },
    { args: [`--backup-dir=${target}`, small] },
    { args: [small] },
  ]);
  const kvctl = kvctlFor(members[0]);
  for (const id of ['quota-differs', 'backup-partial', 'autopilot-partial']) {
    expect(await restartAsPrinted(kvctl, id, members)).toHaveLength(2);
    await eventually(async () => {
      const { ids, examined } = await examine(kvctl);
      expect(examined).toHaveLength(3);
      expect(ids).not.toContain(id);
    });
  }
  for (const check of ['quota', 'backup', 'autopilot']) await expectPassed(kvctl, check);
});

it('has no finding for three members with autopilot and a backup', async () => {
  const args = ['--autopilot', `--backup-dir=${join(folder(), 'backup')}`, '--backup-interval=1s'];
  const [member] = await startCluster([{ args }, { args }, { args }]);
  await eventually(async () => {
    const { code, findings, checks } = await examine(kvctlFor(member));
    expect([code, findings]).toEqual([0, []]);
    expect(checks.filter(({ status }) => status !== 'passed')).toEqual([]);
  });
});

it('cures a disk that is too slow for the heartbeat interval', async () => {
  const [member] = await startCluster([
    { args: ['--heartbeat-interval=30'], faults: { SYNC_DELAY_MS: '50' } },
  ]);
  await write(member, 15, 'v');
  await restartAsPrinted(kvctlFor(member), 'slow-disk', [member]);
  await write(member, 15, 'v');
  await expectPassed(kvctlFor(member), 'disk');
});

it('cures a backup that is never verified', async () => {
  const [member] = await startCluster([
    {
      args: [
        `--backup-dir=${join(folder(), 'backup')}`,
        '--backup-interval=1s',
        '--backup-verify-interval=0',
      ],
    },
  ]);
  const limit = '--max-verification-age=4s';
  expect(await restartAsPrinted(kvctlFor(member), 'backup-unverified', [member], limit)).toEqual([
    'm0: --backup-verify-interval=2s',
  ]);
  await expectPassed(kvctlFor(member), 'backup', limit);
});

it('offers autopilot for a history that is never compacted, and then leaves the history to it', async () => {
  const [member] = await startCluster([{}]);
  await write(member, 10_000, 'v', 500);
  expect(await restartAsPrinted(kvctlFor(member), 'compaction-missing', [member])).toEqual([
    'm0: --autopilot',
  ]);
  await expectPassed(kvctlFor(member), 'compaction');
});

it("finds that this machine's clock differs from that of all members", async () => {
  const [member] = await startCluster([{ faults: { CLOCK_SHIFT_MS: '-3600000' } }]);
  const { ids, findings } = await expectFound(kvctlFor(member), 'local-clock-drift');
  expect(ids).not.toContain('clock-drift');
  expect(findings.find(({ id }) => id === 'local-clock-drift')?.evidence).toEqual([
    expect.stringContaining('at least 60 minutes behind this machine'),
  ]);
});

it('finds a member without TLS among others, and does not send it the password', async () => {
  const { certFile, keyFile, authorityFile } = writeCertificates(folder());
  const [port = 0] = await freePorts(1);
  const url = `https://127.0.0.1:${port}`;
  const args = [
    `--cert-file=${certFile}`,
    `--key-file=${keyFile}`,
    `--listen-client-urls=${url}`,
    `--advertise-client-urls=${url}`,
  ];
  const [, plain] = await startCluster([{ args }, {}]);
  await expectFound(
    `kvctl --endpoints=${url} --cacert=${authorityFile} --user=root:secret`,
    'mixed-tls',
  );
  const metrics = await (await fetch(`${plain.url}/metrics`)).text();
  expect(metrics).not.toMatch(/^grpc_server_started_total\{.*"Authenticate".* [1-9]/m);
});

it('finds endpoints of different clusters', async () => {
  const [[one], [other]] = await Promise.all([startCluster([{}]), startCluster([{}])]);
  expect((await expectFound(kvctlFor(one, other), 'different-clusters')).code).toBe(7);
});

describe.skipIf(reference === undefined)('with etcd', () => {
  it('has no warning for one member of each release that is installed', async () => {
    const programs = ['.', 'v3.5.17', 'v3.5.37', 'v3.6.18']
      .map((release) => join(dirname(reference ?? ''), release, 'etcd'))
      .filter(existsSync);
    await Promise.all(
      programs.map(async (program) => {
        const [member] = await startCluster([{ program }]);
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
    const [member] = await startCluster([{}, { program: reference }]);
    await expectFound(kvctlFor(member), 'mixed-versions', 'no-fault-tolerance');
  });
});
