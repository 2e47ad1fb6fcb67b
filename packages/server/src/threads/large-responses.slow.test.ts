/**
 * Goal: a large response reaches an HTTP client at the client's pace, as the same JSON that a small one has, and one that is abandoned never
 * looks complete. Method: a service that produces its response in parts, behind real listeners with and without I/O threads.
 */
import { once } from 'node:events';
import { request } from 'node:http';
import type { IncomingMessage } from 'node:http';
import { connect } from 'node:http2';
import type { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { MemoryBudget } from '@kv/load';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { WebSocket } from 'ws';
import { silentLogger } from '@kv/base';
import { RangeRequest, RangeResponse, RangeStreamResponse } from '@kv/proto';
import { encodeMessage } from '@kv/proto/codec';
import { RpcCode, RpcError, replyInParts } from '@kv/rpc';
import type { Service, StreamCall, UnaryCall } from '@kv/rpc';
import { gatewayHandler } from '../gateway/gateway.js';
import { messageTable } from '../gateway/json/message-table.js';
import { jsonOfMessage } from '../gateway/json/response.js';
import { BIDI_PATHS } from '../gateway/routes.js';
import { webSocketListener } from '../gateway/websocket.js';
import type { HttpHandler } from '../http/exchange.js';
import { grpcMetrics } from '../http/grpc-metrics.js';
import { PrometheusMetrics } from '../http/prometheus.js';
import { RawClient } from '../http/testing/raw-client.js';
import { keysHandler } from '../keys/handler.js';
import { clientCalls } from '../transport/client-transport.js';
import { http2ClientTransport } from '../transport/http2-client-transport.js';
import { Listener } from '../transport/listener.js';
import { ThreadedListener } from './threaded-listener.js';

const MIB = 1024 * 1024;
const kv = { key: Buffer.from('k'), value: Buffer.alloc(100_001, 'v'), modRevision: 2n };
const onePair = RangeResponse.fromPartial({ kvs: [kv] });
/** Protobuf messages can be concatenated, so a response of any size is built by repeating this part. */
const PART = encodeMessage(RangeResponse, onePair);
const CHUNK = encodeMessage(RangeStreamResponse, { rangeResponse: onePair });
const abandoned = new RpcError(RpcCode.unavailable, 'the response was abandoned');

let producedBytes = 0;
let cancelled = 0;

/**
 * A request for the key `N` returns N key-value pairs. The key `N!` announces one more pair, and the response fails
 * instead of sending it.
 */
function planOf(bytes: Uint8Array): {
  readonly count: number;
  readonly fails: boolean;
  readonly isFirst: boolean;
} {
  const { key, keysOnly } = RangeRequest.decode(bytes.slice());
  const name = Buffer.from(key).toString();
  return { count: Number.parseInt(name), fails: name.endsWith('!'), isFirst: keysOnly };
}

function produce(
  call: UnaryCall | StreamCall,
  out: Pick<StreamCall, 'write' | 'onDrain'>,
  part: Uint8Array,
  count: number,
  end: () => void,
): void {
  let left = count;
  const write = (): void => {
    while (left > 0) {
      left -= 1;
      producedBytes += part.length;
      if (!out.write(part.slice()) && left > 0) return;
    }
    end();
  };
  call.onCancel(() => (cancelled += 1));
  out.onDrain(write);
  write();
}

function range(call: UnaryCall): void {
  const { count, fails, isFirst } = planOf(call.request);
  if (isFirst) {
    call.reply(new Uint8Array());
    return;
  }
  produce(call, replyInParts(call, (count + Number(fails)) * PART.length), PART, count, () => {
    if (fails) call.fail(abandoned);
  });
}

function rangeStream(call: StreamCall): void {
  call.onMessage((message) => {
    const { count, fails } = planOf(message);
    produce(call, call, CHUNK, count, () => {
      if (fails) call.fail(abandoned);
      else call.end();
    });
  });
}

const services: Service[] = [
  {
    name: 'etcdserverpb.KV',
    methods: {
      Range: { type: 'unary', handler: range },
      RangeStream: { type: 'stream', requestStream: false, handler: rangeStream },
    },
  },
];

const bodyOf = (key: string): string =>
  JSON.stringify({ key: Buffer.from(key).toString('base64') });
const expectedJson = (count: number): string =>
  jsonOfMessage(
    messageTable('etcdserverpb.RangeResponse'),
    Buffer.alloc(count * PART.length, PART),
  );
const expectedLines = (count: number): string =>
  `${JSON.stringify({ key: 'k', value: kv.value.toString(), revision: '2' })}\n`.repeat(count);

/** A response that is not read until `finish`, which rejects if it is incomplete. */
interface Download {
  finish(): Promise<string>;
  leave(): void;
}

function downloadOf(response: Readable, leave: () => void): Download {
  response.on('error', () => undefined);
  return { finish: () => text(response), leave };
}

async function overHttp1(port: number, path: string, body?: string): Promise<Download> {
  const method = body === undefined ? 'GET' : 'POST';
  const sent = request({ port, host: '127.0.0.1', path, method, agent: false }).end(body);
  const [response] = (await once(sent, 'response')) as [IncomingMessage];
  sent.on('error', () => undefined);
  return downloadOf(response, () => sent.destroy());
}

async function overHttp2(port: number, path: string, body?: string): Promise<Download> {
  const session = connect(`http://127.0.0.1:${String(port)}`).on('error', () => undefined);
  const stream = session.request({ ':method': body === undefined ? 'GET' : 'POST', ':path': path });
  stream.end(body).once('close', () => {
    session.destroy();
  });
  await once(stream, 'response');
  return downloadOf(stream, () => {
    session.destroy();
  });
}

async function overWebSocket(port: number, path: string, body = ''): Promise<Download> {
  const socket = new WebSocket(`ws://127.0.0.1:${String(port)}${path}`).on(
    'error',
    () => undefined,
  );
  await once(socket, 'open');
  socket.pause();
  socket.send(body);
  const message = new Promise<string>((resolve, reject) => {
    socket.once('message', (bytes: Buffer) => {
      resolve(bytes.toString());
    });
    socket.once('close', () => {
      reject(new Error('closed without a message'));
    });
  });
  message.catch(() => undefined);
  return {
    finish: () => {
      socket.resume();
      return message;
    },
    leave: () => {
      socket.terminate();
    },
  };
}

describe.each([0, 1])('with %d I/O threads', (threads) => {
  const budget = new MemoryBudget({ limitBytes: 32 * MIB });
  let port = 0;
  let close: () => Promise<unknown>;

  beforeAll(async () => {
    const logger = silentLogger;
    const observe = grpcMetrics(new PrometheusMetrics());
    const shared = { services, maxRequestBytes: MIB, observe, logger, budget };
    const calls = clientCalls(shared);
    const gateway = gatewayHandler({ calls, budget });
    const keys = keysHandler({ calls, valueBytesMax: MIB, budget });
    const handler: HttpHandler = (asked, reply) =>
      (asked.path.startsWith('/kv/') ? keys : gateway)(asked, reply);
    const webSocket = { gateway, guard: (next: HttpHandler) => next, messageBytesMax: MIB };
    const daemon = {
      maxConcurrentStreams: 0,
      grpcKeepaliveIntervalMs: 0,
      grpcKeepaliveTimeoutMs: 0,
      grpcKeepaliveMinTimeMs: 0,
    };
    const options = {
      address: { host: '127.0.0.1', port: 0 },
      logger,
      connectionsMax: 100,
      budget,
    };
    if (threads > 0) {
      const listener = await ThreadedListener.open(options, threads);
      listener.serve({ ...shared, daemon, isTimed: false, client: handler, webSocket });
      port = listener.port;
      close = () => listener.close();
      return;
    }
    const listener = await Listener.open(options);
    const transport = http2ClientTransport({ ...shared, daemon, handler });
    listener.serve({
      transport,
      handler,
      upgrade: webSocketListener({ ...webSocket, bidiPaths: BIDI_PATHS, logger, budget }),
    });
    port = listener.port;
    close = () => Promise.all([listener.close(), transport.stop(0)]);
  });
  afterAll(() => close());

  const gatewayOver = (over: typeof overHttp1) => (key: string) =>
    over(port, '/v3/kv/range', bodyOf(key));
  const listOver = (over: typeof overHttp1) => (key: string) => over(port, `/kv/${key}?prefix`);

  describe.each([
    ['the gateway over HTTP/1.1', gatewayOver(overHttp1), expectedJson],
    ['the gateway over HTTP/2', gatewayOver(overHttp2), expectedJson],
    ['the gateway over WebSocket', gatewayOver(overWebSocket), expectedJson],
    ['a list over HTTP/1.1', listOver(overHttp1), expectedLines],
    ['a list over HTTP/2', listOver(overHttp2), expectedLines],
  ])('%s', (_, download, expected) => {
    it('delivers all of a large response', async () => {
      expect((await (await download('12')).finish()) === expected(12)).toBe(true);
    });

    it('produces a response of 2 GB no faster than it is read, and stops when the client leaves', async () => {
      producedBytes = 0;
      cancelled = 0;
      const stalled = await download('20000');
      let before = 0;
      await expect.poll(() => before === (before = producedBytes) && before > 0).toBe(true);
      // The limit is generous because the kernel's socket buffers hold most of the bytes that were produced.
      expect(producedBytes).toBeLessThan(64 * MIB);
      expect(budget.usedBytes).toBeLessThan(4 * MIB);
      stalled.leave();
      await expect.poll(() => cancelled).toBe(1);
    });

    it('never completes a response that was abandoned', async () => {
      await expect(download('12!').then((begun) => begun.finish())).rejects.toThrow();
    });
  });

  it('shows a client of HTTP/1.0, which has no chunks, that a list was abandoned', async () => {
    const client = new RawClient(port, 'GET /kv/3!?prefix HTTP/1.0\r\n\r\n').read();
    const code = await client.closed;
    expect(code === 'ECONNRESET' || client.text.includes('this list is incomplete')).toBe(true);
  });
});
