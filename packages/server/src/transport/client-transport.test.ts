/**
 * Tests that `--max-concurrent-streams` works as in etcd, over both transports. The client reads the HTTP/2 settings
 * and makes concurrent calls.
 */
import { connect, createServer } from 'node:net';
import type { AddressInfo } from 'node:net';
import { afterEach, expect, it } from 'vitest';
import { wireTransport } from '@kv/rpc/client';
import { echoTransport } from '../../test/echo-transport.js';

/** The identifier of SETTINGS_MAX_CONCURRENT_STREAMS (RFC 9113 §6.5.2). */
const concurrentStreamsSetting = 3;

const opened: (() => Promise<void> | void)[] = [];
afterEach(async () => {
  for (const close of opened.splice(0).reverse()) await close();
});

async function serve(kind: 'http2' | 'grpc-js', maxConcurrentStreams: number): Promise<number> {
  const transport = echoTransport(kind, maxConcurrentStreams);
  const server = createServer((socket) => {
    transport.accept(socket);
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  opened.push(async () => {
    await transport.stop(0);
    await new Promise((resolve) => server.close(resolve));
  });
  return (server.address() as AddressInfo).port;
}

/** Returns the stream limit in the server's first SETTINGS frame, or undefined if the server announces none. */
async function announcedStreams(port: number): Promise<number | undefined> {
  const socket = connect(port, '127.0.0.1');
  opened.push(() => {
    socket.destroy();
  });
  // Some servers send nothing until they have received the client's own SETTINGS frame.
  socket.write('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n');
  socket.write(Uint8Array.of(0, 0, 0, 4, 0, 0, 0, 0, 0));
  let bytes = Buffer.alloc(0);
  for await (const piece of socket as AsyncIterable<Buffer>) {
    bytes = Buffer.concat([bytes, piece]);
    if (bytes.length >= 9 && bytes.length >= 9 + bytes.readUIntBE(0, 3)) break;
  }
  for (let at = 9; at < 9 + bytes.readUIntBE(0, 3); at += 6)
    if (bytes.readUInt16BE(at) === concurrentStreamsSetting) return bytes.readUInt32BE(at + 2);
  return undefined;
}

async function callMany(port: number): Promise<number> {
  const text = `127.0.0.1:${port}`;
  const address = { kind: 'tcp', host: '127.0.0.1', port } as const;
  const channel = wireTransport.channel(
    { text, secure: false, address, authority: text },
    { tls: {}, keepAliveMs: 60_000, keepAliveTimeoutMs: 60_000, receiveBytesMax: 1024 },
  );
  opened.push(() => {
    channel.close();
  });
  await channel.whenReady(AbortSignal.timeout(20_000));
  const { signal } = new AbortController();
  const answers = Array.from({ length: 5 }, () =>
    channel.unary('/test.Test/Echo', Uint8Array.of(1), { metadata: [], signal }),
  );
  return (await Promise.all(answers)).length;
}

it.each([
  ['http2', 7, 7],
  ['http2', 0, undefined],
  ['grpc-js', 7, 7],
  ['grpc-js', 0, undefined],
] as const)('over %s a limit of %i is announced as %s', async (kind, limit, streams) => {
  const port = await serve(kind, limit);
  expect(await announcedStreams(port)).toBe(streams);
  expect(await callMany(port)).toBe(5);
});
