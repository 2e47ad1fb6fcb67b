/** Tests with real IPv4 and IPv6 sockets that a listener is reachable at every address that Go would bind. */
import { once } from 'node:events';
import { connect } from 'node:net';
import { networkInterfaces } from 'node:os';
import { need, needs } from '@kv/harness';
import { afterEach, expect, it, vi } from 'vitest';
import { silentLogger } from '@kv/base';
import { bindingsOf, listenOn } from './bindings.js';
import type { Binding } from './bindings.js';
import { Listener } from './listener.js';

const hasIpv6 = Object.values(networkInterfaces()).some((all) =>
  all?.some(({ address }) => address === '::1'),
);
const needsIpv6 = needs(need.that(hasIpv6, 'the machine has no IPv6 loopback address'));
const opened: Listener[] = [];

afterEach(async () => {
  for (const listener of opened.splice(0)) await listener.close();
});

async function open(host: string, port = 0, ownFamilyOnly = false): Promise<Listener> {
  const common = { logger: silentLogger, connectionsMax: 9, ownFamilyOnly };
  const listener = await Listener.open({ address: { host, port }, ...common });
  opened.push(listener);
  return listener;
}

async function reaches(host: string, { port }: Listener): Promise<boolean> {
  const socket = connect(port, host);
  try {
    await once(socket, 'connect');
    return true;
  } catch {
    return false;
  } finally {
    socket.destroy();
  }
}

it('localhost is 127.0.0.1, whichever comes first in the hosts file', async () => {
  const listener = await open('localhost');
  expect(listener.address).toMatch(/^127\.0\.0\.1:/);
  expect(await reaches('127.0.0.1', listener)).toBe(true);
});

it('every address means both families', needsIpv6, async () => {
  for (const host of ['0.0.0.0', '::']) {
    const listener = await open(host);
    expect(await reaches('127.0.0.1', listener), host).toBe(true);
    expect(await reaches('::1', listener), host).toBe(true);
  }
});

it('every address of one family leaves the other to a listener of its own', needsIpv6, async () => {
  const all = await open('0.0.0.0', 0, true);
  expect(await reaches('::1', all)).toBe(false);
  const other = await open('::', all.port, true);
  expect(await reaches('::1', other)).toBe(true);
});

it('without IPv6 the addresses of IPv4 are taken', async () => {
  const listen = vi.fn(({ host }: Binding) =>
    host === '::'
      ? Promise.reject(Object.assign(new Error('no'), { code: 'EAFNOSUPPORT' }))
      : Promise.resolve(),
  );
  await listenOn(await bindingsOf('0.0.0.0'), listen);
  expect(listen).toHaveBeenLastCalledWith({ host: '0.0.0.0', ipv6Only: false });
  const busy = Object.assign(new Error('busy'), { code: 'EADDRINUSE' });
  await expect(listenOn(await bindingsOf('::'), () => Promise.reject(busy))).rejects.toBe(busy);
});
