/** A server that goes away: calls in progress finish or fail, and nothing of the old connection outlives them. */
import { createServer, type Http2Session, type ServerHttp2Stream } from 'node:http2';
import type { AddressInfo, Socket } from 'node:net';
import { expect, test } from 'vitest';
import { parseEndpoint } from '../src/calls/endpoint.js';
import { type Channel, wireTransport } from '@kv/rpc/client';
import { FaultyProxy } from './faulty-proxy.js';

const options = {
  tls: {},
  keepAliveMs: 10_000,
  keepAliveTimeoutMs: 5_000,
  receiveBytesMax: 1 << 20,
};
const { signal } = new AbortController();
const call = (channel: Channel): Promise<Uint8Array> =>
  channel.unary('/a/b', new Uint8Array(), { signal, metadata: [] });

/** A server that responds when the test tells it to. */
class Departing implements AsyncDisposable {
  readonly sessions: Http2Session[] = [];
  readonly sockets = new Set<Socket>();
  readonly answers: (() => void)[] = [];
  readonly #server = createServer();

  async listen(): Promise<string> {
    this.#server.on('connection', (socket: Socket) => {
      this.sockets.add(socket);
      socket.on('close', () => this.sockets.delete(socket));
    });
    this.#server.on('session', (session) => this.sessions.push(session));
    this.#server.on('stream', (stream: ServerHttp2Stream) => {
      stream.on('error', () => undefined);
      this.answers.push(() => {
        stream.respond(
          { ':status': 200, 'content-type': 'application/grpc' },
          { waitForTrailers: true },
        );
        stream.on('wantTrailers', () => {
          stream.sendTrailers({ 'grpc-status': '0' });
        });
        stream.end(Buffer.alloc(5));
      });
    });
    await new Promise<void>((resolve) => this.#server.listen(0, '127.0.0.1', resolve));
    return `127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
  }

  /** Sends GOAWAY while one call is in progress. */
  async leave(channel: Channel): Promise<void> {
    await expect.poll(() => this.answers.length).toBe(1);
    // The server has accepted streams up to 1, so that call continues, and new calls need another connection.
    this.sessions[0]?.goaway(0, 1);
    await expect.poll(() => channel.isReady).toBe(false);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const socket of this.sockets) socket.destroy();
    await new Promise((resolve) => this.#server.close(resolve));
  }
}

test('after GOAWAY new calls use a new connection, and close ends the old one, too', async () => {
  await using server = new Departing();
  const channel = wireTransport.channel(parseEndpoint(await server.listen(), false), options);
  await channel.whenReady(signal);
  const outcome = expect(call(channel)).rejects.toMatchObject({ grpcCode: 1 });
  await server.leave(channel);
  await channel.whenReady(signal);
  expect(server.sessions).toHaveLength(2);
  expect(server.sockets.size).toBe(2);

  channel.close();
  await outcome;
  await expect.poll(() => server.sockets.size).toBe(0);
});

test('the old connection ends with its last call, although the server leaves it open', async () => {
  await using server = new Departing();
  // Node's server does not report that the client has closed its end, but the proxy sees it.
  await using line = await FaultyProxy.open(await server.listen(), 1);
  const channel = wireTransport.channel(parseEndpoint(line.endpoint, false), options);
  await channel.whenReady(signal);
  const answer = call(channel);
  await server.leave(channel);
  expect(line.socketCount).toBe(2);
  server.answers[0]?.();
  expect(await answer).toHaveLength(0);
  await expect.poll(() => line.socketCount).toBe(0);
  channel.close();
});

test('a call on the old connection ends when the line falls silent', async () => {
  await using server = new Departing();
  await using line = await FaultyProxy.open(await server.listen(), 1);
  const quick = { ...options, keepAliveMs: 100, keepAliveTimeoutMs: 100 };
  const channel = wireTransport.channel(parseEndpoint(line.endpoint, false), quick);
  await channel.whenReady(signal);
  const outcome = expect(call(channel)).rejects.toThrow('no answer to a ping within 100 ms');
  await server.leave(channel);
  // The replacement connection is monitored too, and its pings do not count for the old one.
  await channel.whenReady(signal);
  line.blackHole(true);
  await outcome;
  channel.close();
});
