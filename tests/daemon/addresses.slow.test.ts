/**
 * Goal: the less common forms of etcd's listen and peer URLs work, and a cluster logs the lines that parsers of etcd's log match. Method: real
 * processes on Unix sockets and on a port that serves clients with and without TLS.
 */
import { once } from 'node:events';
import { get } from 'node:https';
import { createServer } from 'node:net';
import type { AddressInfo } from 'node:net';
import type { IncomingMessage } from 'node:http';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { expect, it, onTestFinished } from 'vitest';
import { DaemonProcess, memberArgs, temporaryDirectory } from '../old/daemon-process.js';

function folder(): string {
  const directory = temporaryDirectory();
  onTestFinished(() => {
    directory.remove();
  });
  return directory.path;
}

function start(cwd: string, args: readonly string[]): DaemonProcess {
  const daemon = new DaemonProcess({ args, cwd });
  onTestFinished(() => daemon.end());
  return daemon;
}

it.each(['unix', 'unixs'])(
  "members on %s:// form a cluster, and log elections and lost streams in etcd's words",
  async (scheme) => {
    const cwd = folder();
    const urls = { a: `${scheme}://localhost:1`, b: `${scheme}://localhost:2/ignored` };
    const member = (name: keyof typeof urls): DaemonProcess =>
      start(cwd, [
        ...memberArgs(name),
        `--name=${name}`,
        `--listen-peer-urls=${urls[name]}`,
        `--initial-advertise-peer-urls=${urls[name]}`,
        `--initial-cluster=a=${urls.a},b=${urls.b}`,
        '--peer-auto-tls',
      ]);
    const [a, b] = [member('a'), member('b')];
    // A member is ready once the cluster has committed its client URLs.
    await Promise.all([a.ready(), b.ready(), a.listenedToBy(1), b.listenedToBy(1)]);
    const messages = [...a.lines, ...b.lines].map(({ msg }) => msg).join('\n');
    expect(messages).toMatch(/^[\da-f]+ became leader at term \d+$/m);
    expect(messages).toMatch(/^raft\.node: [\da-f]+ elected leader [\da-f]+ at term \d+$/m);

    await b.end();
    const lost = await a.line('lost TCP streaming connection with remote peer');
    expect(lost['stream-reader-type'] ?? lost['stream-writer-type']).toMatch(/^stream M/);
    expect(lost['local-member-id']).toMatch(/^[\da-f]+$/);
  },
  120_000,
);

async function freePort(): Promise<number> {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  await once(server.close(), 'close');
  return port;
}

it.each([0, 1])(
  'one port serves clients with and without TLS (--io-threads=%i)',
  async (threads) => {
    const cwd = folder();
    // No other test uses this loopback address, so the port stays free until the daemon takes it.
    const host = process.platform === 'linux' ? '127.0.0.77' : '127.0.0.1';
    const address = `${host}:${await freePort()}`;
    const daemon = start(cwd, [
      ...memberArgs(join(cwd, 'data'), '--auto-tls', `--io-threads=${threads}`),
      `--listen-client-urls=http://${address},https://${address}`,
    ]);
    await daemon.ready();
    expect((await fetch(`http://${address}/kv/k`, { method: 'PUT', body: 'v' })).ok).toBe(true);
    const request = get(`https://${address}/kv/k`, { rejectUnauthorized: false, agent: false });
    const [response] = (await once(request, 'response')) as [IncomingMessage];
    expect(await text(response)).toBe('v');
  },
  120_000,
);
