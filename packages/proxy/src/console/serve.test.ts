/**
 * Goal: only the browser that has used the token reaches the cluster, and with no credentials but kvctl's. Method: the real server on a
 * loopback port, in front of a client that records its calls.
 */
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { request, type IncomingMessage } from 'node:http';
import type { Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import type { CallSettings, RawClient } from '@kv/client/raw';
import type { MethodDescriptor } from '@kv/proto';
import { KeyValue, kvService, RangeResponse } from '@kv/proto/kv';
import { StatusResponse } from '@kv/proto/maintenance';
import { expect, it, onTestFinished } from 'vitest';
import { serveConsole } from './serve.js';

type Headers = Readonly<Record<string, string>>;

const SESSION = '/_kv/console/session';
/** The gateway converts a response of this size in several steps. */
const VALUE = Buffer.alloc(200_000, 'value');
const UPGRADE: Headers = {
  connection: 'upgrade',
  upgrade: 'websocket',
  'sec-websocket-version': '13',
  'sec-websocket-key': 'AAAAAAAAAAAAAAAAAAAAAA==',
};

async function start() {
  const folder = mkdtempSync(join(tmpdir(), 'kv-console-'));
  writeFileSync(join(folder, 'index.html'), '<head></head>');
  const calls: CallSettings[] = [];
  const call = ({ path }: MethodDescriptor, _: unknown, settings: CallSettings) => {
    if (path.endsWith('/Status')) return Promise.resolve(StatusResponse.create({ leader: 1n }));
    calls.push(settings);
    const kvs = [KeyValue.create({ value: VALUE })];
    return Promise.resolve(kvService.range.response.encode(RangeResponse.create({ kvs })));
  };
  const served = await serveConsole({
    client: { endpoints: ['m1:2379', 'm2:2379'], call } as unknown as RawClient,
    connectAlone: () => Promise.reject(new Error('not needed')),
    port: 0,
    user: 'root',
    isTls: true,
    suspectAfterMs: 1000,
    timeoutMs: 1000,
    getPage: (endpoint, path) => Promise.resolve({ status: 200, text: endpoint + path }),
    onOpened: () => undefined,
    warn: () => undefined,
    findFiles: () => folder,
  });
  onTestFinished(async () => {
    await served.close();
    rmSync(folder, { recursive: true });
  });
  const url = new URL(served.address);
  const send = async (method: string, path: string, headers: Headers = {}) => {
    const sent = request(url.origin + path, { method, headers, agent: false });
    sent.on('upgrade', (response: IncomingMessage, socket: Socket) => {
      socket.destroy();
      sent.emit('response', response);
    });
    sent.end(method === 'POST' ? '{}' : '');
    const [response] = (await once(sent, 'response')) as [IncomingMessage];
    const status = response.statusCode;
    return { status, headers: response.headers, body: status === 101 ? '' : await text(response) };
  };
  const token = url.hash.slice('#token='.length);
  const redeem = async (): Promise<string> => {
    const { body } = await send('POST', SESSION, { authorization: token });
    return (JSON.parse(body) as { key: string }).key;
  };
  /** Returns the status of a call, of a member's page, of the session's description, and of a WebSocket. */
  const statuses = async (secret: string, more: Headers = {}) => {
    const headers = { ...(secret !== '' && { authorization: secret }), ...more };
    const protocol = secret === '' ? {} : { 'sec-websocket-protocol': `Bearer, ${secret}` };
    const responses = await Promise.all([
      send('POST', '/v3/kv/range', headers),
      send('GET', '/metrics', headers),
      send('GET', SESSION, headers),
      send('GET', '/v3/watch', { ...UPGRADE, ...protocol, ...more }),
    ]);
    return responses.map(({ status }) => status);
  };
  return { url, token, calls, send, redeem, statuses };
}

const all = (status: number): number[] => [status, status, status, status];

it('exchanges the token once for a key, which alone admits requests', async () => {
  const { url, token, calls, send, redeem, statuses } = await start();
  expect(url.href).toMatch(/^http:\/\/127\.0\.0\.1:\d+\/console\/#token=[\w-]{43}$/);
  expect((await send('POST', SESSION, { authorization: 'wrong' })).status).toBe(401);
  expect(await statuses(token)).toEqual(all(401));
  const key = await redeem();
  for (const secret of [token, key])
    expect((await send('POST', SESSION, { authorization: secret })).status).toBe(401);
  for (const secret of ['', token, key.slice(1)]) expect(await statuses(secret)).toEqual(all(401));
  expect(await statuses('', { cookie: `token=${key}` })).toEqual(all(401));
  expect(calls).toEqual([]);
  expect(await statuses(key, { origin: url.origin, cookie: 'token=x' })).toEqual([
    200, 200, 200, 101,
  ]);
});

it('refuses a foreign host or page, even with the key or the token', async () => {
  const { url, token, calls, send, redeem, statuses } = await start();
  const foreign: readonly (readonly [Headers, number])[] = [
    [{ host: `rebound.example:${url.port}` }, 421],
    [{ host: `localhost:${url.port}` }, 421],
    [{ host: '127.0.0.1:1' }, 421],
    [{ origin: 'https://other.example' }, 403],
    [{ origin: 'http://127.0.0.1:1' }, 403],
    [{ origin: 'null' }, 403],
    [{ 'sec-fetch-site': 'same-site', 'sec-fetch-dest': 'script' }, 403],
    [{ 'sec-fetch-site': 'cross-site', 'sec-fetch-dest': 'iframe' }, 403],
  ];
  for (const [headers, status] of foreign) {
    expect((await send('POST', SESSION, { authorization: token, ...headers })).status).toBe(status);
    expect((await send('GET', '/console/', headers)).status).toBe(status);
  }
  const key = await redeem();
  for (const [headers, status] of foreign)
    expect(await statuses(key, headers)).toEqual(all(status));
  expect(calls).toEqual([]);
});

it('serves its page to a link, isolated from other pages and without a cookie', async () => {
  const { send } = await start();
  const link = { 'sec-fetch-site': 'cross-site', 'sec-fetch-dest': 'document' };
  const { body, headers } = await send('GET', '/console/', link);
  expect(body).toContain('content="kvctl"');
  expect(headers).toMatchObject({
    'cross-origin-opener-policy': 'same-origin',
    'referrer-policy': 'same-origin',
    'content-security-policy': expect.stringContaining("frame-ancestors 'none'") as string,
  });
  expect(Object.keys(headers).filter((name) => /cookie|access-control/.test(name))).toEqual([]);
});

it("passes none of the page's credentials on, and asks only its own endpoints", async () => {
  const { calls, send, redeem } = await start();
  const authorization = await redeem();
  const metadata = { 'grpc-metadata-token': 'other', 'grpc-metadata-hasleader': 'true' };
  const { body } = await send('POST', '/v3/kv/range', { authorization, ...metadata });
  expect(JSON.parse(body)).toEqual({ kvs: [{ value: VALUE.toString('base64') }] });
  expect(calls).toMatchObject([{ endpoint: 'm1:2379', metadata: [['hasleader', 'true']] }]);
  const statusAt = (endpoint: string): Promise<unknown> =>
    send('POST', '/v3/maintenance/status', {
      authorization,
      'grpc-metadata-kvctl-endpoint': endpoint,
    });
  expect(await statusAt('m1:2379')).toMatchObject({ status: 200 });
  expect(await statusAt('elsewhere:2379')).toMatchObject({ status: 400 });
  const elsewhere = { authorization, 'grpc-metadata-kvctl-endpoint': 'elsewhere:2379' };
  expect(await send('POST', '/v3/_kv/top/traffic', elsewhere)).toMatchObject({ status: 400 });
  expect((await send('GET', '/_kv/backup', { authorization })).body).toBe('m1:2379/backup');
  const metricsAt = (endpoint: string): Promise<unknown> =>
    send('GET', `/metrics?endpoint=${encodeURIComponent(endpoint)}`, { authorization });
  expect(await metricsAt('m2:2379')).toMatchObject({ body: 'm2:2379/metrics' });
  expect(await metricsAt('elsewhere:2379')).toMatchObject({ status: 400 });
  expect((await send('GET', '/debug/vars', { authorization })).status).toBe(404);
});
