/** Goal: a new revocation list ends every kind of open connection of a real process, although no handshake makes it look at the file. */
import { once } from 'node:events';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { connect } from 'node:tls';
import {
  Authority,
  Cluster,
  DaemonProcess,
  eventually,
  freePort,
  Member,
  need,
  needs,
  succeed,
  TestClient,
  type TlsFiles,
} from '@kv/harness';
import { expect, it, onTestFinished } from 'vitest';

const WATCH = '{"create_request":{"key":"aw=="}}';
const HTTP_WATCH = `POST /v3/watch HTTP/1.1\r\nHost: localhost\r\nContent-Length: ${WATCH.length}\r\n\r\n${WATCH}`;
const WEB_SOCKET =
  'GET /v3/watch HTTP/1.1\r\nHost: localhost\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n' +
  'Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n\r\n';

function writeList(authority: Authority, ...revoked: readonly TlsFiles[]): string {
  const file = `${authority.file}.crl`;
  writeFileSync(file, authority.revocationList(...revoked));
  return file;
}

function clientOf(endpoint: string, user: TlsFiles): TestClient {
  const client = new TestClient(endpoint, user);
  onTestFinished(() => {
    client.close();
  });
  return client;
}

/** Revokes one of two users while both watch over gRPC, and the first also has these HTTP requests open. */
async function expectEnded(
  endpoint: string,
  authority: Authority,
  requests: readonly string[],
): Promise<void> {
  const user = authority.issue('revoked', { serial: Uint8Array.of(0x85), hasCommonName: false });
  const [revoked, other] = [clientOf(endpoint, user), clientOf(endpoint, authority.issue('other'))];
  const otherWatch = await other.watch('k');
  const ends: Promise<unknown>[] = [once(await revoked.watch('k'), 'error')];
  for (const request of requests) {
    const [ca, cert, key] = [authority.file, user.certFile, user.keyFile].map((file) =>
      readFileSync(file),
    );
    const socket = connect(Number(endpoint.split(':')[1]), '127.0.0.1', { ca, cert, key });
    socket.on('error', () => undefined).write(request);
    expect(String(await once(socket, 'data'))).toMatch(/^HTTP\/1.1 (200|101)/);
    ends.push(new Promise((resolve) => socket.once('close', resolve)));
  }
  writeList(authority, user);
  await Promise.all(ends);
  await expect(revoked.put('k', 'v', 500)).rejects.toThrow();
  await Promise.all([once(otherWatch, 'data'), other.put('k', 'v')]);
}

it.each([
  ['the default transport', {}],
  ['I/O threads', { args: ['--io-threads=2'] }],
  ['grpc-js', { env: { KV_TRANSPORT: 'grpc-js' } }],
])('a member with %s ends them, and reports a list that is unusable', async (_, options) => {
  await using cluster = await Cluster.create({ members: [options], tls: 'mutual' });
  const member = cluster.member(0);
  const file = writeList(cluster.authority);
  const metricsUrl = `http://127.0.0.1:${await freePort()}`;
  await member.start(`--client-crl-file=${file}`, `--listen-metrics-urls=${metricsUrl}`);
  await expectEnded(member.endpoint, cluster.authority, [HTTP_WATCH, WEB_SOCKET]);

  const overdue = async (): Promise<string | undefined> => {
    const metrics = await (await fetch(`${metricsUrl}/metrics`)).text();
    return /^kv_task_overdue\{.*"tls-reload".* (\d)$/m.exec(metrics)?.[1];
  };
  writeFileSync(file, 'garbage');
  expect(await overdue()).toBe('1');
  await member.process.find('the file', (line) => line['crl-file'] === file);
  writeList(cluster.authority);
  expect(await overdue()).toBe('0');
});

it(
  'a member does not wait for a list that has become a pipe',
  needs(need.programs('mkfifo')),
  async () => {
    await using cluster = await Cluster.create({ members: 1, tls: 'mutual' });
    const member = cluster.member(0);
    const file = writeList(cluster.authority);
    await member.start(`--client-crl-file=${file}`);
    rmSync(file);
    await succeed('mkfifo', [file]);
    await member.process.find('the pipe', (line) => String(line['error']).includes('a pipe'));
    expect(await member.client.get('k')).toBeUndefined();
  },
);

it('the gRPC proxy ends them', async () => {
  await using member = await Member.start();
  const authority = new Authority(member.path('tls'));
  const own = authority.issue('proxy');
  const endpoint = `127.0.0.1:${await freePort()}`;
  await using _proxy = new DaemonProcess({
    args: [
      ...['grpc-proxy', 'start', `--endpoints=${member.endpoint}`, `--listen-addr=${endpoint}`],
      ...[`--cert-file=${own.certFile}`, `--key-file=${own.keyFile}`],
      ...[`--trusted-ca-file=${authority.file}`, `--client-crl-file=${writeList(authority)}`],
    ],
  });
  await eventually(() => clientOf(endpoint, own).get('k'));
  await expectEnded(endpoint, authority, []);
});

it('a revoked leader that has no list itself neither reads nor writes', async () => {
  await using cluster = await Cluster.create({ tls: 'mutual' });
  const [a, b, revoked] = cluster.three;
  const own = cluster.authority.issue('stolen');
  const file = writeList(cluster.authority);
  for (const member of [a, b]) member.launch(`--peer-crl-file=${file}`);
  revoked.launch(`--peer-cert-file=${own.certFile}`, `--peer-key-file=${own.keyFile}`);
  await cluster.start();
  await cluster.lead(revoked);
  writeList(cluster.authority, own);
  // The listener and the dialling side each notice the list by a timer of their own, and Raft needs only one of their connections.
  await eventually(() => {
    for (const { process } of [a, b]) {
      const closings = process.stderr.match(/closed the connections of a revoked certificate/g);
      expect(closings?.length).toBeGreaterThanOrEqual(2);
    }
  });
  await eventually(() => a.client.put('secret', 'v', 1000));
  await expect(revoked.client.put('stolen', 'v', 1000)).rejects.toThrow();
  expect(await a.client.get('stolen')).toBeUndefined();
  expect(await revoked.kvctl('get', 'secret', '--consistency=s')).toBe('');
});
