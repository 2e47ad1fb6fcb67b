/**
 * Goal: a listener with I/O threads responds to every kind of request as one without them does. Method: real worker
 * threads, which run the compiled code, and a client for each protocol. The handlers run in the test's thread.
 */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { request as plainRequest } from 'node:http';
import { request } from 'node:https';
import { connect } from 'node:http2';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { Client, credentials } from '@grpc/grpc-js';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { silentLogger, type Logger } from '@kv/base';
import type { Service, StreamCall } from '@kv/rpc';
import { selfSigned } from '@kv/rpc/testing';
import { replyText } from '../http/answers.js';
import type { HttpHandler } from '../http/exchange.js';
import type { TlsSettings } from '../tls/tls-settings.js';
import { ThreadedListener } from './threaded-listener.js';

const server = selfSigned('localhost');
const alice = selfSigned('alice');
const same = (bytes: Buffer): Buffer => bytes;
const nothing = (): void => undefined;

let directory = '';
let lines: string[] = [];
const opened: (() => Promise<void> | void)[] = [];
const logger: Logger = { enabled: () => true, log: (_, message) => void lines.push(message) };

beforeEach(() => {
  lines = [];
  directory = mkdtempSync(join(tmpdir(), 'kv-threads-'));
});

afterEach(async () => {
  for (const close of opened.splice(0).reverse()) await close();
  rmSync(directory, { recursive: true });
});

function write(name: string, content: string): string {
  const path = join(directory, name);
  writeFileSync(path, content);
  return path;
}

const tls = (): TlsSettings => ({
  certFile: write('cert.pem', server.cert),
  keyFile: write('key.pem', server.key),
  trustedCaFile: write('ca.pem', alice.cert),
  clientCertAuth: true,
  crlFile: '',
  allowedCommonNames: [],
  allowedHostnames: [],
  cipherSuites: [],
  minVersion: 'TLSv1.2',
  maxVersion: 'TLSv1.3',
});

async function open(
  options: Partial<Parameters<typeof ThreadedListener.open>[0]> = {},
  threads = 2,
): Promise<ThreadedListener> {
  const address = { host: '127.0.0.1', port: 0 };
  const listener = await ThreadedListener.open(
    { address, logger, connectionsMax: 100, ...options },
    threads,
  );
  opened.push(() => listener.close());
  return listener;
}

function serve(
  listener: ThreadedListener,
  methods: Service['methods'],
  client?: HttpHandler,
  handled: (code: number) => void = nothing,
): void {
  const guard =
    (next: HttpHandler): HttpHandler =>
    (asked, reply) => {
      if (asked.headers['x-bad'] === undefined) return next(asked, reply);
      replyText(reply, 421, 'not here\n');
    };
  listener.serve({
    services: [{ name: 'test.Test', methods }],
    maxRequestBytes: 1024,
    logger,
    daemon: {
      maxConcurrentStreams: 10,
      grpcKeepaliveIntervalMs: 0,
      grpcKeepaliveTimeoutMs: 0,
      grpcKeepaliveMinTimeMs: 0,
    },
    observe: () => ({ started: nothing, received: nothing, sent: nothing, handled }),
    isTimed: false,
    ...(client && { client, webSocket: { gateway: client, guard, messageBytesMax: 1000 } }),
  });
}

function grpcClient(listener: ThreadedListener): Client {
  const pem = (content: string): Buffer => Buffer.from(content);
  const secure = credentials.createSsl(pem(server.cert), pem(alice.key), pem(alice.cert));
  const client = new Client(
    listener.address,
    listener.secure ? secure : credentials.createInsecure(),
    {
      'grpc.use_local_subchannel_pool': 1,
      'grpc.ssl_target_name_override': 'localhost',
    },
  );
  opened.push(() => {
    client.close();
  });
  return client;
}

const call = (client: Client, message: string): Promise<string> =>
  new Promise((resolve, reject) => {
    client.makeUnaryRequest(
      '/test.Test/Echo',
      ...([same, same, Buffer.from(message)] as const),
      (error, answer) => {
        if (error === null && answer !== undefined) resolve(answer.toString());
        else reject(error ?? new Error('no answer'));
      },
    );
  });

/** A handler that reports the details of the request and its client, and echoes the body. */
const echo: HttpHandler = async ({ method, path, query, secure, commonName, body }, reply) => {
  let all = '';
  for await (const piece of body) all += Buffer.from(piece).toString();
  reply.start(200, { 'X-Who': commonName ?? 'nobody' });
  reply.end(`${method} ${path} ${query} ${String(secure)} ${all}`);
};

it('serves gRPC, knows who calls, and counts the calls', async () => {
  const listener = await open({ tls: tls() });
  const codes: number[] = [];
  serve(
    listener,
    {
      Echo: {
        type: 'unary',
        handler: (received) => {
          const { address, commonName = 'nobody' } = received.peer;
          const host = address.replace(/:\d+$/, '');
          received.reply(
            Buffer.from(`${commonName} at ${host}: ${Buffer.from(received.request).toString()}`),
          );
        },
      },
    },
    undefined,
    (code) => codes.push(code),
  );
  // Each request uses its own connection, so the kernel may assign it to either I/O thread.
  const answers = await Promise.all(
    Array.from({ length: 8 }, () => call(grpcClient(listener), 'hello')),
  );
  const { length } = answers.filter((answer) => answer === 'alice at 127.0.0.1: hello');
  expect(length).toBe(8);
  await expect.poll(() => codes).toEqual(Array.from({ length: 8 }, () => 0));
});

it('serves HTTP/1.1 and HTTP/2, with bodies of any length both ways', async () => {
  const listener = await open({ tls: tls() });
  serve(listener, {}, echo);
  const identity = { ca: server.cert, cert: alice.cert, key: alice.key, servername: 'localhost' };
  const body = 'x'.repeat(300_000);
  const first = await new Promise<[string | string[] | undefined, string]>((resolve, reject) => {
    const options = { ...identity, port: listener.port, host: '127.0.0.1', method: 'POST' };
    request({ ...options, path: '/a?b' }, (response) => {
      text(response).then((all) => {
        resolve([response.headers['x-who'], all]);
      }, reject);
    })
      .on('error', reject)
      .end(body);
  });
  expect(first).toEqual(['alice', `POST /a b true ${body}`]);

  const session = connect(`https://127.0.0.1:${String(listener.port)}`, identity);
  session.on('error', nothing);
  opened.push(() => {
    session.destroy();
  });
  const stream = session.request({ ':method': 'POST', ':path': '/c' });
  stream.end(body);
  expect(await text(stream)).toBe(`POST /c  true ${body}`);
});

it('answers with 500 when a handler fails, and says why in the log', async () => {
  const listener = await open();
  serve(listener, {}, () => {
    throw new Error('no luck');
  });
  const response = await fetch(`http://${listener.address}/`);
  expect([response.status, await response.text()]).toEqual([500, 'Internal Server Error\n']);
  await expect.poll(() => lines).toContain('an HTTP handler failed');
});

it('opens a WebSocket for those whom the guard lets in', async () => {
  const listener = await open();
  serve(listener, {}, echo);
  const socket = new WebSocket(`ws://${listener.address}/v3/kv/range`);
  const answer = new Promise((resolve, reject) => {
    socket.addEventListener('message', ({ data }) => {
      resolve(data);
    });
    socket.addEventListener('error', () => {
      reject(new Error('no WebSocket'));
    });
  });
  socket.addEventListener('open', () => {
    socket.send('hello');
  });
  expect(await answer).toBe('POST /v3/kv/range  false hello');
  const key = 'dGhlIHNhbXBsZSBub25jZQ==';
  const headers = { connection: 'Upgrade', upgrade: 'websocket', 'sec-websocket-version': '13' };
  const refused = await new Promise<number | undefined>((resolve, reject) => {
    plainRequest(`http://${listener.address}/v3/watch`, {
      headers: { ...headers, 'sec-websocket-key': key, 'x-bad': '1' },
    })
      .on('response', ({ statusCode }) => {
        resolve(statusCode);
      })
      .on('error', reject)
      .end();
  });
  expect(refused).toBe(421);
});

it('cancels calls that are left when the grace is over', async () => {
  const listener = await open();
  const cancelled = new Promise<StreamCall>((resolve) => {
    serve(listener, {
      Watch: {
        type: 'stream',
        requestStream: true,
        handler: (started) => {
          started.onCancel(() => {
            resolve(started);
          });
          started.write(Buffer.from('begun'));
        },
      },
    });
  });
  const watch = grpcClient(listener).makeBidiStreamRequest('/test.Test/Watch', same, same);
  watch.on('error', nothing);
  await new Promise((resolve) => watch.once('data', resolve));
  await listener.close(10);
  expect((await cancelled).cancelled).toBe(true);
});

it.each([1, 2])('says why %i threads cannot have an address', async (threads) => {
  const other = createServer();
  await new Promise<void>((resolve) => other.listen(0, '127.0.0.1', resolve));
  opened.push(() => void other.close());
  const { port } = other.address() as { port: number };
  const taken = open({ address: { host: '127.0.0.1', port }, logger: silentLogger }, threads);
  await expect(taken).rejects.toMatchObject({ code: 'EADDRINUSE' });
});

it('does not share its address with another listener that has threads', async () => {
  const { port } = await open();
  const second = open({ address: { host: '127.0.0.1', port } });
  await expect(second).rejects.toMatchObject({ code: 'EADDRINUSE' });
});

it('says which file of TLS is not good', async () => {
  const settings = { ...tls(), keyFile: join(directory, 'missing.pem') };
  const failure = { name: 'TlsError', code: 'unreadable' };
  await expect(open({ tls: settings })).rejects.toMatchObject(failure);
});
