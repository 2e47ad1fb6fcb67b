/** Goal: `reconnect` takes grpc-js through all addresses of a name. Method: a fake lookup, and a server on each address. */
import { promises as dns } from 'node:dns';
import { once } from 'node:events';
import { createServer } from 'node:http2';
import type { AddressInfo } from 'node:net';
import { need, needs } from '@kv/harness';
import { expect, onTestFinished, test, vi } from 'vitest';
import { parseEndpoint } from '../calls/endpoint.js';
import { grpcJsTransport } from './grpc-js.js';

test(
  'each new connection goes to the next address',
  needs(await need.address('127.0.0.2')),
  async () => {
    for (const name of ['grpc_proxy', 'https_proxy', 'http_proxy']) vi.stubEnv(name, '');
    const addresses = ['127.0.0.1', '127.0.0.2'].map((address) => ({ address, family: 4 }));
    vi.spyOn(dns, 'lookup').mockResolvedValue(addresses as never);
    const visits: string[] = [];
    let port = 0;
    for (const { address } of addresses) {
      const server = createServer().on('session', () => visits.push(address));
      await once(server.listen(port, address), 'listening');
      ({ port } = server.address() as AddressInfo);
      onTestFinished(() => void server.close());
    }
    let connectedCount = 0;
    const channel = grpcJsTransport.channel(parseEndpoint(`localhost:${port}`, false), {
      tls: {},
      keepAliveMs: 60_000,
      keepAliveTimeoutMs: 60_000,
      receiveBytesMax: 1 << 20,
      onState: () => (connectedCount += 1),
    });
    onTestFinished(() => {
      channel.close();
    });
    await channel.whenReady(new AbortController().signal);
    expect(visits[0]).toBe('127.0.0.1');
    channel.reconnect?.();
    await expect.poll(() => connectedCount).toBe(2);
    expect(visits).toContain('127.0.0.2');
  },
);
