/** Goal: a probe tells a member that refuses our certificate from one that is still starting. Method: TLS servers that act like each. */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import type { AddressInfo } from 'node:net';
import { createServer, type TLSSocket } from 'node:tls';
import { Authority, temporaryDirectory } from '@kv/harness';
import { expect, it } from 'vitest';
import { runningCluster } from './running-cluster.js';

it.concurrent.each([
  ['closes the connection', 'refused', (socket: TLSSocket) => socket.end()],
  ['stays silent', 'waits', () => undefined],
])('a member that %s after the handshake has the outcome %s', async (_, outcome, act) => {
  using folder = temporaryDirectory();
  const files = new Authority(folder.path).issue('member');
  const read = (path: string): string => readFileSync(path, 'utf8');
  const tls = {
    ca: read(files.authorityFile),
    cert: read(files.certFile),
    key: read(files.keyFile),
  };
  const server = createServer({ ...tls, ALPNProtocols: ['h2'] }, (socket) => {
    act(socket.on('error', () => undefined).resume());
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  try {
    const endpoints = [`https://127.0.0.1:${(server.address() as AddressInfo).port}`];
    expect(await runningCluster.probe({ endpoints, tls })).toMatchObject({ outcome });
  } finally {
    server.close();
  }
});
