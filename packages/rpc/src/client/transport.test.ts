/** Goal: a channel gets along with what other servers announce and refuse. Method: Node's own HTTP/2 server, which ends a connection that breaks its settings. */
import { constants, createServer } from 'node:http2';
import type { ServerHttp2Session, ServerHttp2Stream, Settings } from 'node:http2';
import { createServer as createSocketServer, type AddressInfo, type Socket } from 'node:net';
import { need, needs } from '@kv/harness';
import { afterEach, expect, test, vi } from 'vitest';
import { realTime } from '../clock.js';
import { RpcCode } from '../errors.js';
import { FrameType } from '../http2/frame.js';
import { frame } from '../testing/frame-socket.js';
import { hasKeepAlive } from '../testing/keep-alive-probes.js';
import type { CallOptions, Channel } from './port.js';
import { wireTransport } from './transport.js';

const closers: (() => void)[] = [];
afterEach(() => {
  for (const close of closers.splice(0)) close();
});

const { signal } = new AbortController();
const call = (channel: Channel): Promise<Uint8Array> =>
  channel.unary('/a/b', Uint8Array.of(1, 2, 3), { signal, metadata: [['token', 'x']] });

interface ServerOptions {
  readonly settings?: Settings;
  readonly keepAliveMs?: number;
  onSession?(session: ServerHttp2Session): void;
  /** True: the server does not look at this connection; the test does. */
  onSocket?(socket: Socket): boolean;
}

/** A channel to a server with these settings. */
async function connected(
  { settings = {}, keepAliveMs = 60_000, ...on }: ServerOptions,
  onStream: (stream: ServerHttp2Stream) => void,
): Promise<Channel> {
  const http2 = createServer({ settings });
  const sockets = new Set<Socket>();
  const server = createSocketServer((socket) => {
    sockets.add(socket);
    socket.on('error', () => undefined);
    if (on.onSocket?.(socket) !== true) http2.emit('connection', socket);
  });
  http2.on('session', (session: ServerHttp2Session) => on.onSession?.(session));
  http2.on('stream', (stream: ServerHttp2Stream) => {
    stream.on('error', () => undefined);
    onStream(stream);
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const { port } = server.address() as AddressInfo;
  const text = `127.0.0.1:${port}`;
  const channel = wireTransport.channel(
    { text, secure: false, address: { kind: 'tcp', host: '127.0.0.1', port }, authority: text },
    { tls: {}, keepAliveMs, keepAliveTimeoutMs: 60_000, receiveBytesMax: 1 << 20 },
  );
  closers.push(() => {
    channel.close();
    for (const socket of sockets) socket.destroy();
    server.close();
  });
  await channel.whenReady(AbortSignal.timeout(20_000));
  return channel;
}

/** An empty message and status 0. */
function answer(stream: ServerHttp2Stream): void {
  stream.respond({ ':status': 200, 'content-type': 'application/grpc' }, { waitForTrailers: true });
  stream.on('wantTrailers', () => {
    stream.sendTrailers({ 'grpc-status': '0' });
  });
  stream.end(Buffer.alloc(5));
}

test.each([0, 1024, 2048, 65_536])(
  'a server may have a table for headers of %i bytes, and change it',
  async (headerTableSize) => {
    const channel = await connected({ settings: { headerTableSize } }, answer);
    for (let n = 0; n < 3; n += 1) expect(await call(channel)).toHaveLength(0);
    const smaller = await connected({}, (stream) => {
      stream.session?.settings({ headerTableSize }, () => {
        answer(stream);
      });
    });
    for (let n = 0; n < 3; n += 1) expect(await call(smaller)).toHaveLength(0);
  },
);

test('a call whose stream the server refused was never looked at, and the next one is served', async () => {
  let count = 0;
  const channel = await connected({}, (stream) => {
    count += 1;
    if (count === 1) stream.close(constants.NGHTTP2_REFUSED_STREAM);
    else answer(stream);
  });
  await expect(call(channel)).rejects.toMatchObject({
    grpcCode: RpcCode.unavailable,
    unprocessed: true,
  });
  expect(await call(channel)).toHaveLength(0);
});

test.each([
  [200, RpcCode.unknown, 'transport: received unexpected content-type "text/html"'],
  [404, RpcCode.unimplemented, 'unexpected HTTP status code received from server: 404'],
])(
  'a page with status %i is the word of a proxy, not of the server',
  async (status, code, text) => {
    const channel = await connected({}, (stream) => {
      stream.respond({ ':status': status, 'content-type': 'text/html' });
      stream.end('<html>Please log in</html>');
    });
    const error = { grpcCode: code, message: text, isLocal: true };
    await expect(call(channel)).rejects.toMatchObject(error);
  },
);

test('the system probes a connection that is idle', needs(need.linux()), async () => {
  let ports: readonly [number, number] | undefined;
  const onSocket = ({ remotePort = 0, localPort = 0 }: Socket): boolean => {
    ports = [remotePort, localPort];
    return false;
  };
  await connected({ onSocket }, answer);
  await expect.poll(() => ports !== undefined && hasKeepAlive(...ports)).toBe(true);
});

test('streams beyond what a server takes at a time go by further connections, and calls wait behind none of them', async () => {
  const sessions = new Set<ServerHttp2Session>();
  const streams = new Set<ServerHttp2Stream>();
  const onSession = (session: ServerHttp2Session): unknown => sessions.add(session);
  const settings = { maxConcurrentStreams: 2 };
  const channel = await connected({ settings, onSession }, (stream) => {
    if (streams.size < 7) streams.add(stream);
    else answer(stream);
  });
  const watches = Array.from({ length: 7 }, () => channel.stream('/a/w', { signal, metadata: [] }));
  await expect.poll(() => streams.size).toBe(7);
  expect(await call(channel)).toHaveLength(0);
  expect(sessions.size).toBe(4);
  // Those that are no longer needed go.
  for (const watch of watches) watch.cancel();
  await expect.poll(() => [...sessions].filter((session) => !session.destroyed).length).toBe(1);
  expect(await call(channel)).toHaveLength(0);
});

test('what waited for room until its limit never left', async () => {
  let isFull = false;
  const onSocket = (socket: Socket): boolean => {
    if (isFull) socket.destroy();
    return isFull;
  };
  const channel = await connected({ settings: { maxConcurrentStreams: 1 }, onSocket }, () => {
    isFull = true;
  });
  channel.stream('/a/w', { signal, metadata: [] });
  await expect.poll(() => isFull).toBe(true);
  const options: CallOptions = { signal: AbortSignal.timeout(50), metadata: [] };
  await expect(channel.unary('/a/b', new Uint8Array(0), options)).rejects.toThrow('timeout');
  expect(options.neverSent).toBe(true);
});

test('after a call in vain on a connection that is silent, the next goes by another', async () => {
  let count = 0;
  const onSocket = (socket: Socket): boolean => {
    count += 1;
    // The first one says hello, and is never heard of again.
    if (count === 1) socket.resume().write(frame(FrameType.settings, 0, 0, Buffer.alloc(0)));
    return count === 1;
  };
  const channel = await connected({ onSocket }, answer);
  const limited = { signal: AbortSignal.timeout(50), metadata: [] };
  await expect(channel.unary('/a/b', new Uint8Array(0), limited)).rejects.toThrow('timeout');
  await channel.whenReady(signal);
  expect(await call(channel)).toHaveLength(0);
  expect(count).toBe(2);
});

test('a server that was pinged too often is left in peace for twice as long', async () => {
  using timers = vi.spyOn(realTime, 'setTimeout');
  const open: ServerHttp2Stream[] = [];
  const onSession = (session: ServerHttp2Session): void => {
    session.once('ping', () => {
      const { NGHTTP2_ENHANCE_YOUR_CALM: code } = constants;
      session.goaway(code, 0, Buffer.from('too_many_pings'));
      open.at(-1)?.close(constants.NGHTTP2_REFUSED_STREAM);
    });
  };
  const channel = await connected({ keepAliveMs: 100, onSession }, (stream) => {
    open.push(stream);
  });
  for (let round = 0; round < 3; round += 1) {
    await channel.whenReady(signal);
    await expect(call(channel)).rejects.toMatchObject({ grpcCode: RpcCode.unavailable });
  }
  const delaysMs = timers.mock.calls.map(([, ms]) => ms);
  expect(delaysMs).toEqual(expect.arrayContaining([100, 200, 400]));
});

test('a reason that was found stands through later attempts, until it no longer holds', async () => {
  let speaksPlainly = true;
  const server = createSocketServer((socket) => {
    socket.on('error', () => undefined);
    socket.once('data', (bytes) => {
      if (speaksPlainly && bytes.toString('latin1').startsWith('PRI ')) {
        socket.end(Buffer.from([0, 0, 0, FrameType.settings, 0, 0, 0, 0, 0]));
      } else socket.destroy();
    });
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const { port } = server.address() as AddressInfo;
  const text = `127.0.0.1:${port}`;
  const codes: unknown[] = [];
  const found = (): number => codes.filter((code) => code === 'tlsNotSupported').length;
  await new Promise<void>((resolve) => {
    const channel = wireTransport.channel(
      { text, secure: true, address: { kind: 'tcp', host: '127.0.0.1', port }, authority: text },
      {
        keepAliveMs: 60_000,
        keepAliveTimeoutMs: 60_000,
        receiveBytesMax: 1 << 20,
        tls: { insecureSkipVerify: true },
        onState: (state) => {
          const { code } = (state.kind === 'failed' ? state.error : {}) as { code?: string };
          codes.push(code);
          if (found() === 4) speaksPlainly = false;
          if (found() > 0 && code === undefined) resolve();
        },
      },
    );
    closers.push(() => {
      channel.close();
      server.close();
    });
    channel.whenReady(signal).catch(() => undefined);
  });
  expect(found()).toBeGreaterThanOrEqual(4);
});
