/**
 * Goal: a daemon with `--step-aside` sends its clients away and takes them back, while probes and an operator still reach it. Method: three
 * daemons with TLS and users, one of them with I/O threads.
 */
import { once } from 'node:events';
import { readFileSync, statSync } from 'node:fs';
import { connect as connectHttp2 } from 'node:http2';
import { Agent, request } from 'node:https';
import { connect } from 'node:tls';
import { Cluster, eventually, need, needs, type Member } from '@kv/harness';
import { expect, test } from 'vitest';

/** Offers both versions of HTTP, as the kubelet and Prometheus do. */
async function probe({ clientUrl, tls }: Member, path: string): Promise<string> {
  const { hostname: host, port } = new URL(clientUrl);
  const ca = readFileSync(tls.client?.authorityFile ?? '');
  const socket = connect({ host, port: Number(port), ca, ALPNProtocols: ['h2', 'http/1.1'] });
  await once(socket, 'secureConnect');
  const { alpnProtocol } = socket;
  socket.write(`GET ${path} HTTP/1.1\r\nHost: ${host}\r\nConnection: close\r\n\r\n`);
  const response = (await socket.toArray()).join('');
  expect(alpnProtocol).toBe('http/1.1');
  return response;
}

/** Resolves with the status of a request to the JSON gateway, or with the code of the connection's error. */
function post({ clientUrl }: Member, agent: Agent, path: string, headers = {}): Promise<unknown> {
  return new Promise((resolve) => {
    request(`${clientUrl}/v3/${path}`, { method: 'POST', agent, headers }, (response) => {
      response.resume().on('end', () => {
        resolve(response.statusCode);
      });
    })
      .on('error', ({ code }: NodeJS.ErrnoException) => {
        resolve(code);
      })
      .end('{"name":"root","password":"wrong"}');
  });
}

/** Resolves with whether the server has completed the handshake of HTTP/2, and has then sent GOAWAY. */
function getsGoaway({ clientUrl }: Member, ca: Buffer): Promise<boolean> {
  return new Promise((resolve) => {
    let hasGoaway = false;
    connectHttp2(clientUrl, { ca })
      .on('goaway', () => (hasGoaway = true))
      .on('error', () => undefined)
      .on('close', () => {
        resolve(hasGoaway);
      });
  });
}

async function expectAside(member: Member, cause: string, fault: () => unknown): Promise<void> {
  const ended = once(await member.client.watch('key'), 'error');
  const ca = readFileSync(member.tls.client?.authorityFile ?? '');
  const agent = new Agent({ ca, keepAlive: true });
  const keptConnections = (): number => Object.values(agent.freeSockets).flat().length;
  expect(await post(member, agent, 'auth/authenticate')).toBe(400);
  await expect.poll(keptConnections).toBe(1);
  await fault();
  expect(String(await ended)).toContain('UNAVAILABLE: etcdserver: this member has stepped aside');
  await eventually(async () => {
    expect(await probe(member, '/readyz')).toContain(`[-]progress failed: ${cause}: `);
  });
  expect(await probe(member, '/livez')).toContain('200 OK');
  expect(await probe(member, '/metrics')).toContain('kv_server_stepped_aside 1');
  // A balancer can move a client only if its connection ends, and Patroni moves only after a failed connection.
  await expect.poll(keptConnections).toBe(0);
  expect(await post(member, agent, 'auth/authenticate')).toBe('ECONNRESET');
  for (const headers of [{ 'user-agent': 'curl/8.5.0' }, { 'sec-fetch-mode': 'cors' }])
    expect(await post(member, agent, 'auth/authenticate', headers)).toBe(503);
  await expect.poll(keptConnections).toBe(0);
  await expect.poll(() => getsGoaway(member, ca)).toBe(true);
  // The member would serve this request, so the client has lost its connection and gets no other.
  await expect(
    member.client.call('KV/Range', { key: Buffer.from('key'), serializable: true }),
  ).rejects.toThrow('UNAVAILABLE');
  expect(await member.kvctl('endpoint', 'status')).toContain(member.id.toString(16));
}

test(
  'a stalled leader and a cut-off member step aside, and return',
  needs(need.diskFaults()),
  async () => {
    await using cluster = await Cluster.start({
      members: [{}, { args: ['--io-threads=1'] }, {}],
      env: { ETCD_STEP_ASIDE: 'true' },
      tls: 'server',
      users: [{ name: 'root', password: 'r' }],
      hasNetworkFaults: true,
      hasDiskFaults: true,
    });
    const [first, threaded, third] = cluster.three;
    await cluster.lead(first);

    await expectAside(first, 'disk-stalled', async () => {
      first.disk.stall();
      await eventually(() => third.client.put('key', 'value'));
    });
    await eventually(async () => {
      expect([threaded.id, third.id]).toContain((await third.client.status()).leader);
    });
    first.disk.heal();
    expect(await eventually(() => first.client.get('key'))).toBe('value');

    await expectAside(threaded, 'isolated', () => {
      cluster.network.isolate(threaded);
    });
    await expect(threaded.kvctl('member', 'list', '--command-timeout=2s')).rejects.toThrow(
      'Hint: This member has stepped aside',
    );
    await threaded.kvctl('snapshot', 'save', '--consistency=s', threaded.path('saved'));
    expect(statSync(threaded.path('saved')).size).toBeGreaterThan(0);
    cluster.network.heal();
    await eventually(() => threaded.client.put('key', 'again'));
    await cluster.expectAgreement();
  },
);
