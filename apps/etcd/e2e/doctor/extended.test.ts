/** Goal: the cases of `doctor` that need many processes for one finding each. They belong to the release tier. */
import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { freePorts } from '@kv/rpc/testing';
import { describe, expect, it } from 'vitest';
import { writeCertificates } from '../certificates.js';
import { reference } from '../cluster-process.js';
import {
  eventually,
  expectCured,
  expectFound,
  expectHealthy,
  folder,
  kvctlFor,
  lead,
  startCluster,
  WITH_FAULTS,
  type Patient,
} from './patient.js';

async function raise({ url }: Patient, alarm: string, memberID: bigint): Promise<void> {
  const body = JSON.stringify({ action: 'ACTIVATE', alarm, memberID: String(memberID) });
  expect((await fetch(`${url}/v3/maintenance/alarm`, { method: 'POST', body })).status).toBe(200);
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

it('finds a heap that is nearly full, and plaintext that is offered to the network', async () => {
  const env = {
    NODE_OPTIONS: `${WITH_FAULTS} --expose-gc --max-old-space-size=256`,
    BALLAST_MIB: '170',
  };
  const [member] = await startCluster([
    { env, args: ['--advertise-client-urls=http://0.0.0.0:21451'] },
  ]);
  expect((await expectFound(kvctlFor(member), 'plaintext')).ids).not.toContain(
    'memory-nearly-full',
  );
  member.process.kill('SIGUSR2');
  await expectFound(kvctlFor(member), 'memory-nearly-full');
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
        expect(incomplete.map(({ name }) => name)).toEqual(['integrity', 'memory', 'backup']);
      }),
    );
  });

  it('finds a migration that was not finished', async () => {
    const [member] = await startCluster([{}, { program: reference }]);
    await expectFound(kvctlFor(member), 'mixed-versions', 'no-fault-tolerance');
  });
});
