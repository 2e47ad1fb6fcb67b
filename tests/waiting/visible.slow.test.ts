/**
 * Goal: a member that cannot serve yet is alive, is not ready, and says what it waits for, while its gRPC clients wait as before.
 * Method: real daemons whose peers are missing, examined with probes and with `kvctl doctor`.
 * Promise: visible
 */
import { readFileSync } from 'node:fs';
import { connect } from 'node:tls';
import { Cluster, eventually, freePort, freePorts, Member } from '@kv/harness';
import { expect, it, onTestFinished } from 'vitest';
import { examine } from '../doctor/report.js';
import { openRepairing } from '../repair/loaded-cluster.js';
import { expectWaiting, probe } from './probes.js';

const SLOW = { timeout: 200_000 };

it.each([0, 2])(
  'a founder shows itself through TLS, with %i I/O threads',
  SLOW,
  async (threads) => {
    const cluster = await Cluster.create();
    onTestFinished(() => cluster.close());
    const [first, second, third] = cluster.three;
    const server = cluster.authority.issue('localhost', { usage: 'server' });
    const { certFile, keyFile } = cluster.authority.issue('probe', { usage: 'client' });
    const ca = readFileSync(server.authorityFile);
    const tls = { ca, cert: readFileSync(certFile), key: readFileSync(keyFile) };
    const [port = 0, metricsPort = 0] = await freePorts(2);
    const [secureUrl, metricsUrl] = [
      `https://127.0.0.1:${port}`,
      `http://127.0.0.1:${metricsPort}`,
    ];
    first.listenClientUrl = `${first.clientUrl},${secureUrl}`;
    first.tls = { client: server, isMutual: true };
    first.launch(`--listen-metrics-urls=${metricsUrl}`, `--io-threads=${threads}`);
    const missing = /waits until these members respond that they are empty: http:.*, http:/;
    await expectWaiting(metricsUrl, 'founding', missing);

    // These clients are not probes, so they get nothing until the member serves: not even a TLS handshake.
    const served: string[] = [];
    const grpc = connect({ ...tls, host: '127.0.0.1', port, ALPNProtocols: ['h2'] }, () =>
      served.push(`handshake for ${String(grpc.alpnProtocol)}`),
    );
    onTestFinished(() => void grpc.destroy());
    const put = first.client.put('k', 'v', 150_000).then(() => served.push('put'));
    const version = probe(`${secureUrl}/version`, tls).then(
      ({ status }) => served.push(`version ${String(status)}`),
      String,
    );
    await expectWaiting(first.clientUrl, 'founding', missing);
    await expectWaiting(secureUrl, 'founding', missing, tls);
    await expect(probe(`${secureUrl}/livez`, { ca })).rejects.toThrow();
    expect((await probe(`${metricsUrl}/health?serializable=true`)).status).toBe(200);
    expect((await probe(`${first.clientUrl}/health?serializable=true`)).status).toBe(503);
    const flags = `--cacert=${server.authorityFile} --cert=${certFile} --key=${keyFile}`;
    const report = await examine(`kvctl --endpoints=${secureUrl} ${flags}`);
    expect(report.findings).toMatchObject([
      { id: 'member-waiting', evidence: [expect.stringMatching(missing)], command: null },
    ]);
    expect(served).toEqual([]);

    second.launch();
    third.launch();
    await Promise.all([put, version]);
    await expect.poll(() => served.toSorted()).toEqual(['handshake for h2', 'put', 'version 200']);
    expect((await probe(`${secureUrl}/readyz`, tls)).status).toBe(200);
    expect((await probe(`${metricsUrl}/metrics`)).body).not.toMatch(/^kv_server_waiting\S* 1/m);
  },
);

it('a member with --join says which address does not respond', SLOW, async () => {
  const nobody = `http://127.0.0.1:${await freePort()}`;
  await using member = await Member.create({ clusterArgs: [`--join=${nobody}`] });
  member.launch();
  await expectWaiting(member.clientUrl, 'joining', new RegExp(nobody));
});

it('doctor neither starts nor removes a member that waits for its repair', SLOW, async () => {
  const cluster = await openRepairing();
  const [first, second, third] = cluster.three;
  await Promise.all([second.kill(), third.kill()]);
  third.deleteData();
  third.launch();
  await expectWaiting(third.clientUrl, 'repairing', /leader/);

  const { findings } = await examine(`kvctl --endpoints=${first.clientUrl}`);
  const aboutThird = findings.filter(({ summary }) => summary.startsWith('Member c '));
  expect(aboutThird).toMatchObject([{ id: 'member-waiting', command: null }]);
  expect(findings.find(({ id }) => id === 'no-quorum')).toMatchObject({
    advice: expect.stringMatching(/^Start member b \(\w+\) on /) as string,
  });

  second.launch();
  await eventually(async () => {
    expect((await probe(`${third.clientUrl}/readyz`)).status).toBe(200);
  });
});
