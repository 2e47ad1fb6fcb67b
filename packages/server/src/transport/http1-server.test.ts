/**
 * Tests that no HTTP/1.1 or WebSocket client can make the member exceed its memory budget, and that small requests
 * still work meanwhile. Raw sockets connect to a listener with a small budget, whose gateway calls test services.
 */
import { MemoryBudget } from '@kv/load';
import { afterEach, describe, expect, it } from 'vitest';
import { silentLogger } from '@kv/base';
import { InProcessCalls } from '@kv/rpc';
import { gatewayHandler } from '../gateway/gateway.js';
import { BIDI_PATHS } from '../gateway/routes.js';
import { webSocketListener } from '../gateway/websocket.js';
import type { HttpHandler } from '../http/exchange.js';
import { RawClient, upgradeRequest } from '../http/testing/raw-client.js';
import { Listener } from './listener.js';

const MIB = 1024 * 1024;
const stops: (() => unknown)[] = [];
afterEach(async () => {
  for (const stop of stops.splice(0).reverse()) await stop();
});

const get = (path: string): string => `GET ${path} HTTP/1.1\r\nHost: x\r\n\r\n`;
const post = (path: string, length: number): string =>
  `POST ${path} HTTP/1.1\r\nHost: x\r\nContent-Length: ${String(length)}\r\n\r\n`;

/**
 * Starts a listener. `/bytes/N` responds with N bytes, `/hang` never responds, and any other path outside the gateway
 * responds with the path.
 */
async function serve(limitBytes: number) {
  const shed: string[] = [];
  const started: string[] = [];
  const budget = new MemoryBudget({ limitBytes, onShed: ({ what }) => shed.push(what) });
  const calls = new InProcessCalls({
    services: [
      {
        name: 'etcdserverpb.KV',
        methods: {
          Put: {
            type: 'unary',
            handler: (call) => {
              call.reply(new Uint8Array());
            },
          },
        },
      },
      {
        name: 'etcdserverpb.Watch',
        methods: {
          Watch: {
            type: 'stream',
            requestStream: true,
            handler: (call) => call.write(new Uint8Array()),
          },
        },
      },
    ],
    limits: { receiveMessageBytesMax: 2 * MIB, bufferedBytesPerCallMax: 1000 },
    onHandlerError: () => undefined,
  });
  const gateway = gatewayHandler({ calls, budget });
  const handler: HttpHandler = (request, reply) => {
    const { path } = request;
    started.push(path);
    if (path.startsWith('/v3/')) return gateway(request, reply);
    if (path === '/hang') return;
    reply.start(200, {});
    reply.end(path.startsWith('/bytes/') ? Buffer.alloc(Number(path.slice(7))) : `<${path}>`);
  };
  const logger = silentLogger;
  const address = { host: '127.0.0.1', port: 0 };
  const listener = await Listener.open({ address, logger, connectionsMax: 1000, budget });
  stops.push(() => listener.close());
  const guard = (next: HttpHandler): HttpHandler => next;
  const upgrade = webSocketListener({
    gateway,
    guard,
    messageBytesMax: 4 * MIB,
    bidiPaths: BIDI_PATHS,
    logger,
    budget,
  });
  listener.serve({ handler, upgrade });
  const dial = (bytes: string | Uint8Array): RawClient => {
    const client = new RawClient(listener.port, bytes);
    stops.push(() => client.socket.destroy());
    return client;
  };
  const put = async (value = ''): Promise<number> => {
    const body = JSON.stringify({ key: 'YQ==', value });
    const response = await fetch(`http://${listener.address}/v3/kv/put`, { method: 'POST', body });
    await response.text();
    return response.status;
  };
  return { budget, shed, started, dial, put, close: () => listener.close() };
}

describe('pipelined requests', () => {
  it('are answered in order, whatever their bodies', async () => {
    const { dial } = await serve(64 * MIB);
    const paths = Array.from({ length: 300 }, (_, n) => `/${String(n)}`);
    const chunked = (path: string): string =>
      `POST ${path} HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n1\r\na\r\n0\r\n\r\n`;
    const requests = paths.map((path, n) =>
      n % 50 === 7
        ? post(path, 40_000) + 'x'.repeat(40_000)
        : n % 9 === 0
          ? chunked(path)
          : get(path),
    );
    const client = dial(requests.join('')).read();
    await expect.poll(() => client.text).toContain('</299>');
    expect(client.text.match(/<[^>]*>/g)).toEqual(paths.map((path) => `<${path}>`));
  });

  it('wait while an earlier response is unread, and are not read ahead', async () => {
    const { budget, started, dial, put } = await serve(256 * MIB);
    // The response must be larger than the kernel's socket buffers.
    const large = `/bytes/${String(48 * MIB)}`;
    dial(get(large) + get('/next').repeat(20_000));
    await expect.poll(() => budget.usedBytes).toBeGreaterThan(48 * MIB);
    for (let n = 0; n < 5; n += 1) expect(await put()).toBe(200);
    expect(started.filter((path) => path !== '/v3/kv/put')).toEqual([large]);
    expect(budget.usedBytes).toBeLessThan(49 * MIB);
  });

  it('do not start a WebSocket in the middle of a response', async () => {
    const { dial } = await serve(64 * MIB);
    const client = dial(get('/a') + upgradeRequest('/v3/watch')).read();
    await expect.poll(() => client.text).toMatch(/<\/a>HTTP\/1.1 501/);
  });
});

it.each([
  ['no Host', 'GET /a HTTP/1.1\r\n\r\n', /^HTTP\/1.1 400/],
  ['an unknown expectation', 'GET /a HTTP/1.1\r\nHost: x\r\nExpect: x\r\n\r\n', /^HTTP\/1.1 417/],
  [
    '100-continue',
    'GET /a HTTP/1.1\r\nHost: x\r\nExpect: 100-continue\r\n\r\n',
    /^HTTP\/1.1 100.*<\/a>/s,
  ],
  [
    'a head of a megabyte',
    `GET /a HTTP/1.1\r\nHost: x\r\nX: ${'x'.repeat(1_000_000)}\r\n\r\n`,
    /<\/a>/,
  ],
  ['a longer head', `GET /a HTTP/1.1\r\nX: ${'x'.repeat(MIB)}`, /^HTTP\/1.1 431/],
])('a request with %s is answered as HTTP demands', async (_, request, expected) => {
  const client = (await serve(64 * MIB)).dial(request).read();
  await expect.poll(() => client.text).toMatch(expected);
});

/** The header of a masked WebSocket text frame of 3 MiB. */
const FRAME_HEAD = '\x81\xff\x00\x00\x00\x00\x00\x30\x00\x00\x00\x00\x00\x00';

it.each([
  ['partial heads', `GET /a HTTP/1.1\r\nX: ${'x'.repeat(900_000)}`],
  [
    'large heads of requests that wait',
    `GET /hang HTTP/1.1\r\nHost: x\r\nX: ${'x'.repeat(900_000)}\r\n\r\n`,
  ],
  [
    'large heads of earlier requests',
    `GET /a HTTP/1.1\r\nHost: x\r\nX: ${'x'.repeat(900_000)}\r\n\r\n`,
  ],
  ['partial bodies', post('/v3/kv/put', 2 * MIB) + ' '.repeat(900_000)],
  ['partial values of a stream', `${post('/v3/watch', 2 * MIB)}{"x":"${'x'.repeat(900_000)}`],
  [
    'partial trailers',
    `POST /v3/kv/put HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n0\r\nX: ${'x'.repeat(900_000)}`,
  ],
  ['unread responses', get(`/bytes/${String(16 * MIB)}`)],
  ['partial WebSocket messages', upgradeRequest('/v3/watch') + FRAME_HEAD + 'x'.repeat(900_000)],
])('clients with %s are shed, and others are served', async (_, bytes) => {
  const { budget, shed, dial, put, close } = await serve(4 * MIB);
  const watcher = dial(`${post('/v3/watch', 2)}{}`).read();
  await expect.poll(() => watcher.text).toContain('{"result":{}}');
  for (let n = 0; n < 8; n += 1) dial(Buffer.from(bytes, 'latin1'));
  await expect.poll(async () => [await put(), shed.length >= 3]).toEqual([200, true]);
  expect(budget.usedBytes).toBeLessThanOrEqual(budget.limitBytes);
  // The idle stream stays open, because disconnecting it would free no memory.
  expect(watcher.socket.destroyed).toBe(false);
  await close();
  await expect.poll(() => budget.usedBytes).toBe(0);
});

it('while the budget is tight, a small request is served and a large one is not starved', async () => {
  const { budget, put } = await serve(8 * MIB);
  let isShed = false;
  budget.open({ client: 'other:1', what: 'something', shed: () => (isShed = true) }).hold(7 * MIB);
  expect([await put(), isShed]).toEqual([200, false]);
  expect([await put('A'.repeat(MIB)), isShed]).toEqual([200, true]);
});

it('a burst of pings on a WebSocket does not pile up pongs, and its last one is answered', async () => {
  const { dial } = await serve(4 * MIB);
  const ping = (data: string): string => `\x89\x84\x00\x00\x00\x00${data}`;
  const bytes = upgradeRequest('/v3/watch') + ping('ping').repeat(5000) + ping('last');
  const client = dial(Buffer.from(bytes, 'latin1')).read();
  await expect.poll(() => client.text).toContain('\x8a\x04last');
  expect(client.text.split('ping').length).toBeLessThan(2500);
});

it('a WebSocket message in too many fragments ends the connection', async () => {
  const { dial } = await serve(4 * MIB);
  const fragment = (opcode: string): string => `${opcode}\x81\x00\x00\x00\x00 `;
  const bytes = upgradeRequest('/v3/watch') + fragment('\x01') + fragment('\x00').repeat(5000);
  const client = dial(Buffer.from(bytes, 'latin1')).read();
  // These bytes are a WebSocket close frame with the code 1008.
  await expect.poll(() => client.text).toContain('\x88\x02\x03\xf0');
});
