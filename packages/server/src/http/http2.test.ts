/**
 * Tests the guarantees that a handler gets over HTTP/2, with Node's client and small handlers behind our gRPC
 * transport.
 */
import { once } from 'node:events';
import { connect, constants } from 'node:http2';
import type { ClientHttp2Session, OutgoingHttpHeaders } from 'node:http2';
import { createServer } from 'node:net';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { afterEach, expect, it, vi } from 'vitest';
import { silentLogger } from '@kv/base';
import { clientTransport } from '../transport/client-transport.js';
import type { HttpHandler } from './exchange.js';
import { grpcMetrics } from './grpc-metrics.js';
import { PrometheusMetrics } from './prometheus.js';

const stops: (() => Promise<void> | void)[] = [];
afterEach(async () => {
  for (const stop of stops.splice(0).reverse()) await stop();
});

async function open(handler: HttpHandler): Promise<ClientHttp2Session> {
  const transport = clientTransport({
    kind: 'http2',
    services: [],
    maxRequestBytes: 1000,
    daemon: {
      maxConcurrentStreams: 100,
      grpcKeepaliveIntervalMs: 0,
      grpcKeepaliveTimeoutMs: 0,
      grpcKeepaliveMinTimeMs: 0,
    },
    observe: grpcMetrics(new PrometheusMetrics()),
    logger: silentLogger,
    handler,
  });
  const server = createServer((socket) => {
    transport.accept(socket);
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const { port } = server.address() as AddressInfo;
  const session = connect(`http://127.0.0.1:${String(port)}`);
  stops.push(
    () => void server.close(),
    () => transport.stop(0),
    () => {
      session.destroy();
    },
  );
  return session;
}

async function ask(
  session: ClientHttp2Session,
  fields: OutgoingHttpHeaders,
  body = '',
): Promise<{ readonly fields: Record<string, unknown>; readonly body: string }> {
  const stream = session.request(fields, { endStream: body === '' });
  const answered = new Promise<Record<string, unknown>>((resolve) => {
    stream.once('response', (got) => {
      resolve({ ...got });
    });
  });
  if (body !== '') stream.end(body);
  return { fields: await answered, body: await text(stream) };
}

it('requests and replies are the same as over HTTP/1.1', async () => {
  const session = await open(async ({ method, path, query, headers, body, secure }, reply) => {
    let bytes = 0;
    for await (const piece of body) bytes += piece.length;
    const seen = [method, path, query, headers['host'], headers['cookie'], secure, bytes];
    reply.start(path === '/none' ? 204 : 201, { ETag: '"7"' });
    reply.end(path === '/none' ? '' : JSON.stringify(seen));
  });
  const fields = { ':path': '/kv//a%2F?b=1', ':authority': 'me', cookie: 'a=1' };
  const put = await ask(session, { ...fields, ':method': 'PUT' }, 'x'.repeat(300_000));
  expect(JSON.parse(put.body)).toEqual(['PUT', '/kv//a%2F', 'b=1', 'me', 'a=1', false, 300_000]);
  expect(put.fields).toMatchObject({ ':status': 201, etag: '"7"' });
  expect(put.fields['content-length']).toBe(String(put.body.length));
  const head = await ask(session, { ...fields, ':method': 'HEAD' });
  expect([head.body, Number(head.fields['content-length'])]).toEqual(['', expect.any(Number)]);
  const none = await ask(session, { ':path': '/none' });
  expect([none.fields[':status'], none.fields['content-length']]).toEqual([204, undefined]);
});

it('a handler that writes after its client has left does not wait for a drain', async () => {
  const finished = vi.fn();
  const session = await open(async ({ signal }, reply) => {
    reply.start(200, {});
    reply.write('first');
    await once(signal, 'abort');
    const hasRoom = reply.write('second');
    await reply.drained();
    finished(hasRoom);
  });
  const stream = session.request({ ':path': '/' });
  await once(stream, 'response');
  stream.close(constants.NGHTTP2_CANCEL);
  await expect.poll(() => finished.mock.calls, { timeout: 10_000 }).toEqual([[false]]);
});

it('a client that does not read holds its handler up, and aborts it by leaving', async () => {
  let written = 0;
  const left = vi.fn();
  const session = await open(async ({ signal }, reply) => {
    signal.addEventListener('abort', left);
    reply.start(200, {});
    while (!signal.aborted) {
      written += 1;
      if (!reply.write(Buffer.alloc(50_000))) await reply.drained();
    }
  });
  const stream = session.request({ ':path': '/' });
  stream.on('error', () => undefined);
  await new Promise((resolve) => stream.once('response', resolve));
  stream.pause();
  // The handler can write only a few pieces: the client's flow-control window plus 64 KiB.
  const other = await open((_, reply) => {
    reply.end('meanwhile');
  });
  await ask(other, { ':path': '/' });
  expect(written).toBeLessThan(10);
  stream.close(constants.NGHTTP2_CANCEL);
  await vi.waitFor(() => {
    expect(left).toHaveBeenCalledOnce();
  });
});

it('a handler that fails answers 500, or resets what it had begun', async () => {
  const session = await open(({ path }, reply) => {
    if (path === '/late') {
      reply.start(200, {});
      reply.write('half');
    }
    throw new Error('no');
  });
  expect((await ask(session, { ':path': '/' })).fields[':status']).toBe(500);
  await expect(ask(session, { ':path': '/late' })).rejects.toThrow('INTERNAL_ERROR');
});
