/** Goal: a command warns of a request that has failed, but not of one that it has aborted itself. Method: a server that never responds. */
import { once } from 'node:events';
import { createServer } from 'node:http2';
import type { AddressInfo } from 'node:net';
import { kvService, RangeRequest } from '@kv/proto';
import { expect, it, onTestFinished } from 'vitest';
import type { Io } from '../io.js';
import type { ClientConfig } from './config.js';
import { Clients } from './connect.js';

const CONFIG = {
  tls: { cacert: '', cert: '', key: '', insecureTransport: true },
  dialTimeoutMs: 60_000,
} as ClientConfig;

it.each([
  [undefined, 0],
  [new Error('context canceled'), 1],
])('after an abort with the reason %s, it prints %i warnings', async (reason, count) => {
  const controller = new AbortController();
  const server = createServer().listen(0, '127.0.0.1');
  server.on('stream', (stream) => {
    stream.on('error', () => undefined);
    controller.abort(reason);
  });
  await once(server, 'listening');
  const warnings: string[] = [];
  const io = { stderr: (text: string) => void warnings.push(text) } as Io;
  const clients = new Clients(CONFIG, io, () => undefined);
  onTestFinished(async () => {
    await clients.close();
    server.close();
  });
  const client = await clients.connect([`127.0.0.1:${(server.address() as AddressInfo).port}`]);
  const read = client.call(kvService.range, RangeRequest.create(), { signal: controller.signal });
  await expect(read).rejects.toThrow();
  expect(warnings).toHaveLength(count);
});
