/** Tests the guarantees that a handler gets over HTTP/1.1, with real requests from Node's client to small handlers. */
import { createServer, request as connect } from 'node:http';
import type { ClientRequest, IncomingMessage } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { afterEach, expect, it, vi } from 'vitest';
import { silentLogger } from '@kv/base';
import type { HttpHandler } from './exchange.js';
import { requestListener } from './http1.js';

const stops: (() => void)[] = [];
afterEach(() => {
  for (const stop of stops.splice(0)) stop();
});

async function open(
  handler: HttpHandler,
  options: { readonly method?: string; readonly path?: string } = {},
): Promise<{ readonly request: ClientRequest; readonly response: Promise<IncomingMessage> }> {
  const server = createServer(requestListener(handler, silentLogger));
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  stops.push(() => {
    server.closeAllConnections();
    server.close();
  });
  const { port } = server.address() as AddressInfo;
  const request = connect({ port, host: '127.0.0.1', ...options });
  request.on('error', () => undefined);
  const response = new Promise<IncomingMessage>((resolve, reject) => {
    request.once('response', resolve);
    request.once('error', reject);
  });
  response.catch(() => undefined);
  return { request, response };
}

it('path and query come as the client wrote them, and a short reply says how long it is', async () => {
  const { request, response } = await open(
    ({ method, path, query, remoteAddress, secure }, reply) => {
      reply.start(200, {});
      reply.end(JSON.stringify([method, path, query, remoteAddress.slice(0, 10), secure]));
    },
    { path: '/kv//a/../%2F?x=1?2' },
  );
  request.end();
  const { headers, statusCode } = await response;
  const body = await text(await response);
  expect([statusCode, headers['content-length']]).toEqual([200, String(body.length)]);
  expect(JSON.parse(body)).toEqual(['GET', '/kv//a/../%2F', 'x=1?2', '127.0.0.1:', false]);
});

it('a response can start while the request is still being sent, and both keep flowing', async () => {
  const { request, response } = await open(
    async ({ body }, reply) => {
      reply.start(200, {});
      for await (const piece of body) reply.write(`got ${Buffer.from(piece).toString()}`);
      reply.end(' and the end');
    },
    { method: 'POST' },
  );
  request.write('one');
  const incoming = await response;
  const pieces = incoming[Symbol.asyncIterator]() as AsyncIterator<Buffer>;
  expect(String((await pieces.next()).value)).toBe('got one');
  request.write('two');
  expect(String((await pieces.next()).value)).toBe('got two');
  request.end();
  expect(String((await pieces.next()).value)).toBe(' and the end');
});

it('a client that does not read is not written to, and one that leaves aborts the request', async () => {
  let written = 0;
  const left = vi.fn();
  const { request, response } = await open(async ({ signal }, reply) => {
    signal.addEventListener('abort', left);
    reply.start(200, {});
    while (!signal.aborted) {
      written += 1;
      if (!reply.write(Buffer.alloc(1 << 20))) await reply.drained();
    }
  });
  request.end();
  (await response).pause();
  let before = -1;
  await vi.waitFor(
    () => {
      const now = written;
      const stands = now === before;
      before = now;
      expect(stands).toBe(true);
    },
    { interval: 200, timeout: 20_000 },
  );
  expect(left).not.toHaveBeenCalled();
  request.destroy();
  await vi.waitFor(() => {
    expect(left).toHaveBeenCalledOnce();
  });
});

it('a handler that fails answers 500, or cuts what it had begun', async () => {
  const early = await open(() => Promise.reject(new Error('no')));
  early.request.end();
  expect((await early.response).statusCode).toBe(500);
  const late = await open((_, reply) => {
    reply.start(200, {});
    reply.write('half');
    throw new Error('no');
  });
  late.request.end();
  await expect(text(await late.response)).rejects.toThrow('aborted');
});

it('what a handler does not read of a request is no obstacle to its reply', async () => {
  const { request, response } = await open(
    async ({ body }, reply) => {
      for await (const piece of body) if (piece.length > 0) break;
      reply.start(413, {});
      reply.end('too much');
    },
    { method: 'PUT' },
  );
  request.end(Buffer.alloc(100_000));
  expect(await text(await response)).toBe('too much');
});

it('each write is a chunk of its own, also within one tick', async () => {
  const { request, response } = await open((_, reply) => {
    reply.start(200, {});
    for (const line of ['a\n', 'b\n']) reply.write(line);
    reply.end();
  });
  const received: Buffer[] = [];
  request.once('socket', (socket) =>
    socket.prependListener('data', (bytes: Buffer) => received.push(bytes)),
  );
  request.end();
  await text(await response);
  expect(Buffer.concat(received).toString()).toContain('2\r\na\n\r\n2\r\nb\n\r\n');
});
