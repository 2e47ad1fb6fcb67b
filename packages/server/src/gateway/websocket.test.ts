/**
 * Goal: a WebSocket passes the same access checks as other requests, and ends when its client leaves. Method: a
 * listener on a real socket and Node's WebSocket client. The messages are compared with etcd's in
 * `tests/conformance/gateway.release.test.ts`.
 */
import { once } from 'node:events';
import { request } from 'node:http';
import type { IncomingMessage } from 'node:http';
import { text } from 'node:stream/consumers';
import { afterEach, expect, it } from 'vitest';
import { silentLogger } from '@kv/base';
import { replyText } from '../http/answers.js';
import type { HttpHandler, HttpRequest } from '../http/exchange.js';
import { Listener } from '../transport/listener.js';
import { BIDI_PATHS } from './routes.js';
import { webSocketListener } from './websocket.js';

const stops: (() => Promise<void>)[] = [];
afterEach(async () => {
  for (const stop of stops.splice(0)) await stop();
});

/** Serves the handler over both HTTP and WebSockets, but only to requests whose host is `good`. */
async function serve(gateway: HttpHandler): Promise<number> {
  const guard =
    (next: HttpHandler): HttpHandler =>
    (asked, reply) => {
      if (asked.headers['host']?.startsWith('bad') !== true) return next(asked, reply);
      replyText(reply, 421, 'not here\n');
    };
  const listener = await Listener.open({
    address: { host: '127.0.0.1', port: 0 },
    logger: silentLogger,
    connectionsMax: 10,
  });
  stops.push(() => listener.close());
  listener.serve({
    handler: guard(gateway),
    upgrade: webSocketListener({
      gateway,
      guard,
      messageBytesMax: 1000,
      bidiPaths: BIDI_PATHS,
      logger: silentLogger,
    }),
  });
  return listener.port;
}

async function offer(port: number, headers: Readonly<Record<string, string>>, body = '') {
  const sent = request({ port, host: '127.0.0.1', method: 'POST', path: '/v3/watch', headers });
  sent.end(body);
  const [response] = (await once(sent, 'response')) as [IncomingMessage];
  return [response.statusCode, await text(response)];
}

const echo: HttpHandler = async ({ body }, reply) => {
  let all = '';
  for await (const piece of body) all += Buffer.from(piece).toString();
  reply.start(200, {});
  reply.end(all);
};

it('is refused with an ordinary answer where other requests are', async () => {
  const upgrade = { connection: 'Upgrade', upgrade: 'websocket', 'sec-websocket-version': '13' };
  const key = { 'sec-websocket-key': 'dGhlIHNhbXBsZSBub25jZQ==' };
  const port = await serve(echo);
  expect(await offer(port, { ...upgrade, ...key, host: 'bad' })).toEqual([421, 'not here\n']);
});

it('is no reason to refuse clients that offer another protocol', async () => {
  const headers = { connection: 'Upgrade, HTTP2-Settings', upgrade: 'h2c', 'http2-settings': '' };
  expect(await offer(await serve(echo), headers, '{"key":"YQ=="}')).toEqual([
    200,
    '{"key":"YQ=="}',
  ]);
});

it('takes token, metadata and messages of its client, and ends with it', async () => {
  const seen: HttpRequest[] = [];
  const gone = { abort: (): void => undefined };
  const aborted = new Promise<void>((resolve) => {
    gone.abort = resolve;
  });
  const port = await serve(async (asked, reply) => {
    seen.push(asked);
    asked.signal.addEventListener('abort', gone.abort);
    reply.start(200, {});
    for await (const piece of asked.body) reply.write(piece);
  });
  const query = 'grpc-metadata-hasleader=true&x-forwarded-for=other&authorization=other';
  const socket = new WebSocket(`ws://127.0.0.1:${String(port)}/v3beta/watch?${query}`, [
    'Bearer',
    'T.1',
  ]);
  await once(socket, 'open');
  socket.send('a');
  const [event] = (await once(socket, 'message')) as [MessageEvent];
  expect(event.data).toBe('a');
  expect(seen[0]).toMatchObject({ method: 'POST', path: '/v3/watch' });
  expect(seen[0]?.headers).toEqual({
    authorization: 'Bearer T.1',
    'grpc-metadata-hasleader': 'true',
  });
  socket.close();
  await aborted;
});

it('serves calls in turn, each with its own metadata, if it is opened for reuse', async () => {
  const port = await serve((asked, reply) => {
    reply.write(`${asked.headers['grpc-metadata-note'] ?? 'none'} `);
    return echo(asked, reply);
  });
  const socket = new WebSocket(`ws://127.0.0.1:${String(port)}/v3/kv/put?reuse`);
  const responses: unknown[] = [];
  socket.onmessage = ({ data }) => responses.push(data);
  await once(socket, 'open');
  for (const message of ['grpc-metadata-note=a+b', 'one', '', 'two']) socket.send(message);
  await expect.poll(() => responses).toEqual(['a b one', 'none two']);
  socket.close();
});

it('ends when its answer does, or when a message is too long', async () => {
  const port = await serve(echo);
  const url = `ws://127.0.0.1:${String(port)}/v3/kv/range`;
  const short = new WebSocket(url);
  await once(short, 'open');
  short.send('one');
  const [event] = (await once(short, 'message')) as [MessageEvent];
  expect(event.data).toBe('one');
  await once(short, 'close');
  const long = new WebSocket(url);
  await once(long, 'open');
  long.send('x'.repeat(1001));
  const [end] = (await once(long, 'close')) as [CloseEvent];
  expect(end.code).toBe(1009);
});
