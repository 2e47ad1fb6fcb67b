/** Goal: a connection waits for late IPv6 addresses only if it needs them. Method: real sockets, and a resolver whose quick result is partial. */
import { once } from 'node:events';
import { connect, createServer, type AddressInfo } from 'node:net';
import { need, needs } from '@kv/harness';
import { expect, it, onTestFinished, vi } from 'vitest';
import { withLookup } from './lookup.js';
import { resolveName } from './name-resolver.js';

vi.mock('./name-resolver.js');

const needsOwnResolver = needs(
  need.that(process.platform === 'linux', 'names are looked up by the C library on this system'),
  await need.address('127.0.0.2'),
);

it.each([
  { listensOn: '127.0.0.1', lookups: 1 },
  { listensOn: '127.0.0.2', lookups: 2 },
])('reaches $listensOn with $lookups lookups', needsOwnResolver, async ({ listensOn, lookups }) => {
  // The second address stands for the IPv6 one, which not every machine has.
  const addresses = ['127.0.0.1', '127.0.0.2'].map((address) => ({ address, family: 4 }));
  vi.mocked(resolveName)
    .mockReset()
    .mockImplementation((_host, _sources, _signal, ipv6WaitMs) =>
      Promise.resolve(
        ipv6WaitMs === undefined
          ? { addresses }
          : { addresses: addresses.slice(0, 1), isPartial: true },
      ),
    );
  const server = createServer().listen(0, listensOn);
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  const socket = withLookup((lookup) => connect({ host: 'a.test', port, ...lookup }), port);
  onTestFinished(() => {
    socket.destroy();
    server.close();
  });
  await once(socket, 'connect');
  expect(socket.remoteAddress).toBe(listensOn);
  expect(resolveName).toHaveBeenCalledTimes(lookups);
});
