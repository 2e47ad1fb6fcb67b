/**
 * Goal: a TCP proxy loses nothing between two sockets, and finds the live endpoints. Method: servers and clients on
 * free ports, where each server responds with its name.
 */
import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import type { AddressInfo, Server, Socket } from 'node:net';
import { text } from 'node:stream/consumers';
import { systemRandom } from '@kv/base';
import { freePort } from '@kv/harness';
import { refusingAddresses } from '@kv/rpc/testing';
import { afterEach, describe, expect, it } from 'vitest';
import type { SrvRecord } from '../discovery.js';
import { Remotes } from './remotes.js';
import { TcpProxy } from './tcp-proxy.js';

const host = '127.0.0.1';
const closers: (() => Promise<unknown>)[] = [];
afterEach(async () => {
  for (const close of closers.splice(0).reverse()) await close();
});

async function serve(port: number, onSocket: (socket: Socket) => void): Promise<number> {
  const server: Server = createServer({ allowHalfOpen: true }, (socket) => {
    socket.on('error', () => undefined);
    onSocket(socket);
  });
  await once(server.listen(port, host), 'listening');
  closers.push(() => new Promise((resolve) => server.close(resolve)));
  return (server.address() as AddressInfo).port;
}

const named = (name: string) => (socket: Socket) => {
  socket.resume().end(name);
};

const record = (port: number, more: Partial<SrvRecord> = {}): SrvRecord => ({
  name: host,
  port,
  priority: 0,
  weight: 0,
  ...more,
});

async function open(ports: readonly number[], retryMs = 60_000): Promise<number> {
  const port = await freePort();
  const proxy = await TcpProxy.open({
    listen: `${host}:${port.toString()}`,
    endpoints: ports.map((each) => record(each)),
    logger: { enabled: () => false, log: () => undefined },
    random: systemRandom,
    retryMs,
  });
  closers.push(() => proxy.close());
  return port;
}

const ask = async (port: number): Promise<string> => {
  const socket = connect({ port, host });
  socket.on('error', () => undefined).end();
  return text(socket).catch(() => '');
};

describe('a TCP proxy', () => {
  it('serves connections by endpoints in turn, leaves out one that refuses, and takes it again when it is back', async () => {
    const a = await serve(0, named('a'));
    const b = await serve(0, named('b'));
    const down = await freePort();
    const port = await open([a, down, b], 50);
    const answers: string[] = [];
    for (let i = 0; i < 6; i++) answers.push(await ask(port));
    expect(answers.filter((answer) => answer === 'a')).toHaveLength(3);
    expect(answers.filter((answer) => answer === 'b')).toHaveLength(3);
    await serve(down, named('back'));
    await expect.poll(() => ask(port)).toBe('back');
  });

  it('closes the connection when no endpoint takes it', async () => {
    const [refusing = ''] = await refusingAddresses(1);
    expect(await ask(await open([Number(refusing.split(':')[1])]))).toBe('');
  });

  it('hands on the end of one direction while the other goes on', async () => {
    const port = await open([
      await serve(0, (socket) => {
        const heard: Buffer[] = [];
        socket.on('data', (part: Buffer) => heard.push(part));
        socket.on('end', () => socket.end(`heard ${Buffer.concat(heard).toString()}`));
      }),
    ]);
    const socket = connect({ port, host, allowHalfOpen: true });
    socket.end('question');
    expect(await text(socket)).toBe('heard question');
  });

  it('reads no faster than the other side takes, and loses nothing', async () => {
    const sizeMax = 64 * 1024 * 1024;
    const chunk = Buffer.alloc(64 * 1024, 'x');
    let sent = 0;
    let isFull = false;
    const port = await open([
      await serve(0, (socket) => {
        const send = (): void => {
          isFull = false;
          while (sent < sizeMax && !isFull) {
            sent += chunk.length;
            isFull = !socket.write(chunk);
          }
          if (sent >= sizeMax) socket.end();
          else socket.once('drain', send);
        };
        send();
      }),
    ]);
    const socket = connect({ port, host });
    await once(socket, 'readable');
    // The sender stalls long before everything is sent, because only the operating system buffers data.
    let before = -1;
    await expect.poll(() => [sent === before, (before = sent)][0], { interval: 200 }).toBe(true);
    expect(sent).toBeLessThan(sizeMax);
    let received = 0;
    for await (const part of socket) received += (part as Buffer).length;
    expect(received).toBe(sizeMax);
  });
});

describe('endpoints of SRV records', () => {
  const pickMany = (records: readonly SrvRecord[]): readonly (number | undefined)[] => {
    let next = 0;
    const remotes = new Remotes(records, (bound) => next++ % bound);
    return Array.from({ length: 400 }, () => remotes.pick()?.record.port);
  };

  it('are chosen by priority first, then by weight', () => {
    const picked = pickMany([
      record(1, { priority: 2, weight: 9 }),
      record(2, { priority: 1, weight: 3 }),
      record(3, { priority: 1, weight: 1 }),
    ]);
    expect(picked.filter((port) => port === 2)).toHaveLength(300);
    expect(picked.filter((port) => port === 3)).toHaveLength(100);
  });

  it('without a weight are hardly chosen where others have one', () => {
    const picked = pickMany([record(1), record(2, { weight: 1 })]);
    const count = picked.filter((port) => port === 1).length;
    expect(count).toBeGreaterThan(0);
    expect(count).toBeLessThan(20);
  });
});
