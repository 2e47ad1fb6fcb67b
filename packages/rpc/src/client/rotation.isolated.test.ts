/** Goal: a channel leaves a member that fails for another address of the same name. Method: a fake resolver, and a server on each address. */
import { once } from 'node:events';
import { createServer, type ServerHttp2Session, type ServerHttp2Stream } from 'node:http2';
import { createServer as createSocketServer, type AddressInfo, type Socket } from 'node:net';
import { need, needs } from '@kv/harness';
import { expect, onTestFinished, test, vi } from 'vitest';
import { realTime } from '../clock.js';
import { FrameType } from '../http2/frame.js';
import { resolveName } from '../network/name-resolver.js';
import { frame } from '../testing/frame-socket.js';
import type { Channel, ChannelState } from './port.js';
import { wireTransport } from './transport.js';

vi.mock('../network/name-resolver.js');

const needsAddresses = needs(
  need.that(process.platform === 'linux', 'names are looked up by the C library on this system'),
  await need.address('127.0.0.3'),
);
const { signal } = new AbortController();

type Mode = 'serving' | 'aside' | 'frozen' | 'goaway';

interface Cluster {
  readonly modes: Mode[];
  /** The index of the member that each connection has reached. */
  readonly visits: number[];
  readonly sessions: ServerHttp2Session[];
  readonly states: ChannelState['kind'][];
  open(): Channel;
}

async function cluster(...modes: Mode[]): Promise<Cluster> {
  const found: Omit<Cluster, 'open'> = { modes, visits: [], sessions: [], states: [] };
  const addresses = modes.map((_, at) => ({ address: `127.0.0.${at + 1}`, family: 4 }));
  vi.mocked(resolveName).mockResolvedValue({ addresses });
  let port = 0;
  for (const [at, { address }] of addresses.entries()) {
    const http2 = createServer();
    http2.on('session', (session) => found.sessions.push(session));
    http2.on('stream', (stream: ServerHttp2Stream) => {
      stream.on('error', () => undefined);
      stream.respond({ ':status': 200, 'content-type': 'application/grpc' }, WITH_TRAILERS);
      stream.on('wantTrailers', () => {
        stream.sendTrailers({ 'grpc-status': '0' });
      });
      stream.end(Buffer.from([0, 0, 0, 0, 1, at]));
    });
    const sockets: Socket[] = [];
    const server = createSocketServer((socket) => {
      sockets.push(socket.on('error', () => undefined));
      found.visits.push(at);
      if (modes[at] === 'serving') http2.emit('connection', socket);
      else if (modes[at] === 'aside') socket.destroy();
      else if (modes[at] === 'goaway') socket.resume().write(SETTINGS_AND_GOAWAY);
    });
    await once(server.listen(port, address), 'listening');
    ({ port } = server.address() as AddressInfo);
    onTestFinished(() => {
      for (const socket of sockets) socket.destroy();
      server.close();
    });
  }
  const text = `members.test:${port}`;
  const address = { kind: 'tcp', host: 'members.test', port } as const;
  const open = (): Channel => {
    const channel = wireTransport.channel(
      { text, secure: false, address, authority: text },
      {
        tls: {},
        keepAliveMs: 60_000,
        keepAliveTimeoutMs: 60_000,
        receiveBytesMax: 1 << 20,
        random: () => 0.5,
        onState: ({ kind }) => found.states.push(kind),
      },
    );
    onTestFinished(() => {
      channel.close();
    });
    return channel;
  };
  return { ...found, open };
}

const WITH_TRAILERS = { waitForTrailers: true };
const SETTINGS_AND_GOAWAY = Buffer.concat([
  frame(FrameType.settings, 0, 0, Buffer.alloc(0)),
  frame(FrameType.goaway, 0, 0, Buffer.alloc(8)),
]);

/** Resolves with the index of the member that serves a call. */
async function served(channel: Channel): Promise<number | undefined> {
  await channel.whenReady(signal);
  return (await channel.unary('/a/b', new Uint8Array(0), { signal, metadata: [] }))[0];
}

test('passes members that have stepped aside, and reports no failure', needsAddresses, async () => {
  const members = await cluster('aside', 'aside', 'serving');
  expect(await served(members.open())).toBe(2);
  expect(members).toMatchObject({ visits: [0, 1, 2], states: ['connected'] });
  // A follower creates a channel for each attempt.
  expect(await served(members.open())).toBe(2);
  expect(members.visits).toEqual([0, 1, 2, 2]);
});

test('passes a frozen member', needsAddresses, async () => {
  using limits = vi.spyOn((await import('node:net')).Socket.prototype, 'setTimeout');
  const members = await cluster('frozen', 'serving');
  expect(await served(members.open())).toBe(1);
  expect(limits).toHaveBeenCalledWith(1_000, expect.anything());
});

test('goes to the next address after GOAWAY', needsAddresses, async () => {
  const members = await cluster('serving', 'serving');
  const channel = members.open();
  expect(await served(channel)).toBe(0);
  members.sessions[0]?.goaway();
  await expect.poll(() => channel.isReady).toBe(false);
  expect(await served(channel)).toBe(1);
});

test('`reconnect` moves on while the channel stays ready', needsAddresses, async () => {
  const members = await cluster('serving', 'aside', 'serving');
  const channel = members.open();
  expect(await served(channel)).toBe(0);
  channel.reconnect?.();
  expect(channel.isReady).toBe(true);
  await expect.poll(() => members.states).toEqual(['connected', 'connected']);
  expect(await served(channel)).toBe(2);
  await expect.poll(() => members.sessions[0]?.destroyed).toBe(true);
});

test('a channel that is closed after `reconnect` moves the next one', needsAddresses, async () => {
  const members = await cluster('serving', 'serving');
  const first = members.open();
  expect(await served(first)).toBe(0);
  first.reconnect?.();
  first.close();
  expect(await served(members.open())).toBe(1);
  expect(members.visits).toEqual([0, 1]);
});

test('backs off from a server that sends GOAWAY with its SETTINGS', needsAddresses, async () => {
  using timers = vi.spyOn(realTime, 'setTimeout');
  const members = await cluster('goaway');
  const channel = members.open();
  while (members.visits.length < 4) await channel.whenReady(signal);
  // The third pause is 400 ms, less what has passed of it. No other timer has a fraction.
  const delaysMs = timers.mock.calls.map(([, delayMs]) => delayMs);
  expect(delaysMs.some((ms) => ms <= 400 && !Number.isInteger(ms))).toBe(true);
});
