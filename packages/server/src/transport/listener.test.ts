/**
 * Tests the listener with a fake transport that only records its input. The daemon's own suite tests gRPC and HTTP
 * together.
 */
import { spawnSync } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { Agent, request } from 'node:http';
import type { IncomingMessage, RequestListener } from 'node:http';
import { connect, createServer } from 'node:net';
import type { Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Duplex } from 'node:stream';
import { need, needs } from '@kv/harness';
import { afterEach, describe, expect, it } from 'vitest';
import { silentLogger } from '@kv/base';
import type { Transport } from '@kv/rpc';
import { hasKeepAlive } from '@kv/rpc/testing';
import { Listener } from './listener.js';
import type { ListenerOptions } from './listener.js';

const preface = 'PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n';
const local = {
  address: { host: '127.0.0.1', port: 0 },
  logger: silentLogger,
  connectionsMax: 100,
};

const opened: { close(): Promise<void> | void }[] = [];

afterEach(async () => {
  for (const thing of opened.splice(0).reverse()) await thing.close();
});

async function open(options: Partial<ListenerOptions> = {}): Promise<Listener> {
  const listener = await Listener.open({ ...local, ...options });
  opened.push(listener);
  return listener;
}

/** Creates a fake transport that records the sockets it is given and the bytes that arrive on them. */
function recordingTransport(): Transport & { readonly heard: Promise<string> } {
  let tell: (text: string) => void = () => undefined;
  const heard = new Promise<string>((resolve) => {
    tell = resolve;
  });
  return {
    heard,
    accept(socket: Duplex) {
      socket.once('data', (chunk: Buffer) => {
        tell(chunk.toString('latin1'));
      });
    },
    stop: () => Promise.resolve(),
  };
}

function dial(listener: Listener): Socket {
  const socket = connect(listener.port, '127.0.0.1');
  socket.on('error', () => undefined);
  opened.push({ close: () => void socket.destroy() });
  return socket;
}

const closed = (socket: Socket): Promise<void> =>
  new Promise((resolve) => {
    socket.resume();
    socket.once('close', () => {
      resolve();
    });
  });

function get(listener: Listener): Promise<string> {
  return new Promise((resolve, reject) => {
    request({ port: listener.port, host: '127.0.0.1', path: '/x' }, (response) => {
      let body = '';
      response.on('data', (chunk: Buffer) => {
        body += chunk.toString();
      });
      response.on('end', () => {
        resolve(body);
      });
    })
      .on('error', reject)
      .end();
  });
}

const hello: RequestListener = (_request, response) => {
  response.end('hello');
};

describe('a listener', () => {
  it('gives HTTP/2 to the transport with every byte, also when the preface comes in pieces', async () => {
    const listener = await open();
    const transport = recordingTransport();
    listener.serve({ transport, http: hello });
    const socket = dial(listener);
    socket.write(preface.slice(0, 5));
    await get(listener);
    socket.write(`${preface.slice(5)}and more`);
    expect(await transport.heard).toBe(`${preface}and more`);
  });

  it('lets clients connect before it serves, and answers them then', async () => {
    const listener = await open();
    const early = get(listener);
    const socket = dial(listener);
    await new Promise((resolve) => socket.once('connect', resolve));
    listener.serve({ http: hello });
    expect(await early).toBe('hello');
  });

  it('keeps a thousand clients that come together waiting, instead of turning them away', async (context) => {
    const setting = '/proc/sys/net/core/somaxconn';
    const most = existsSync(setting) ? Number(readFileSync(setting, 'latin1')) : 0;
    context.skip(most < 1000, 'the listen backlog is limited to fewer than 1,000 connections');
    const { port } = await open();
    // This process accepts no connections while the child runs. A client that does not fit into the accept queue would
    // retry a second later.
    const program = `
      let connected = 0;
      const end = () => { console.log(connected); process.exit(); };
      const { connect } = require('node:net');
      const sockets = Array.from({ length: 1000 }, () =>
        connect(${String(port)}, '127.0.0.1', () => { if (++connected === 1000) end(); }).on('error', end));
      setTimeout(end, 10_000);`;
    const { stdout } = spawnSync(process.execPath, ['-e', program], { encoding: 'latin1' });
    expect(stdout.trim()).toBe('1000');
  });

  it('closes connections of a protocol that it does not serve', async () => {
    const listener = await open();
    listener.serve({ http: hello });
    const socket = dial(listener);
    socket.write(preface);
    await closed(socket);
  });

  it('closes connections above its bound, and serves those below', async () => {
    const listener = await open({ connectionsMax: 1 });
    listener.serve({ http: hello });
    const first = dial(listener);
    await new Promise((resolve) => first.once('connect', resolve));
    await closed(dial(listener));
    first.destroy();
    await closed(first);
    await expect.poll(() => get(listener).catch(() => 'refused')).toBe('hello');
  });

  it('shares a count with other listeners, in which some have more room', async () => {
    const count = new Int32Array(new SharedArrayBuffer(4));
    const openWith = async (max: number) => {
      const listener = await open({ allConnections: { open: count, max } });
      listener.serve({ http: hello });
      return listener;
    };
    const [one, other, forPeers] = [await openWith(1), await openWith(1), await openWith(2)];
    const first = dial(one);
    await expect.poll(() => count[0]).toBe(1);
    await closed(dial(other));
    expect(await get(forPeers)).toBe('hello');
    first.destroy();
    await expect.poll(() => get(other).catch(() => 'refused')).toBe('hello');
  });

  it('ends connections that never send a whole request head, however slowly they go on', async () => {
    const listener = await open({ requestHeadTimeoutMs: 200 });
    listener.serve({ http: hello });
    const silent = dial(listener);
    const slow = dial(listener);
    slow.write('GET / HTTP/1.1\r\nX: ');
    const trickle = setInterval(() => slow.write('x'), 20);
    await Promise.all([closed(silent), closed(slow)]);
    clearInterval(trickle);
  });

  it('keeps a connection for its next request, and says no time after which it would not', async () => {
    const listener = await open({ requestHeadTimeoutMs: 100 });
    listener.serve({ http: hello });
    const agent = new Agent({ keepAlive: true, maxSockets: 1 });
    const ask = (): Promise<IncomingMessage> =>
      new Promise((resolve, reject) => {
        const asked = request({ port: listener.port, host: '127.0.0.1', agent }, (response) => {
          response.resume().once('end', () => {
            resolve(response);
          });
        });
        asked.on('error', reject).end();
      });
    const { headers, socket } = await ask();
    expect(headers['keep-alive']).toBeUndefined();
    // Meanwhile a second connection, which has sent nothing, times out.
    await closed(dial(listener));
    expect((await ask()).socket).toBe(socket);
    agent.destroy();
  });

  it(
    'has the system probe connections, so that balancers do not forget idle ones',
    needs(need.linux()),
    async () => {
      const listener = await open();
      const transport = recordingTransport();
      listener.serve({ transport, http: hello });
      const socket = dial(listener);
      socket.write(preface);
      await transport.heard;
      const isProbed = (): boolean => hasKeepAlive(listener.port, socket.localPort ?? 0);
      await expect.poll(isProbed).toBe(true);
    },
  );

  it('close ends idle connections at once and waits for answers under way', async () => {
    const listener = await open();
    let answer: () => void = () => undefined;
    let asked: () => void = () => undefined;
    const arrived = new Promise<void>((resolve) => {
      asked = resolve;
    });
    listener.serve({
      http: (_request, response) => {
        answer = () => response.end('slow');
        asked();
      },
    });
    const idle = dial(listener);
    const slow = get(listener);
    await arrived;
    const done = listener.close(60_000);
    await closed(idle);
    answer();
    expect(await slow).toBe('slow');
    await done;
    await listener.close();
  });

  it('close cuts what is left when the grace is over', async () => {
    const listener = await open();
    let asked: () => void = () => undefined;
    const arrived = new Promise<void>((resolve) => {
      asked = resolve;
    });
    listener.serve({
      http: () => {
        asked();
      },
    });
    const never = get(listener).catch(() => 'cut');
    await arrived;
    await listener.close(10);
    expect(await never).toBe('cut');
  });

  it('rejects with the error of the system when the address is taken', async () => {
    const first = await open();
    const second = Listener.open({ ...local, address: { host: '127.0.0.1', port: first.port } });
    await expect(second).rejects.toMatchObject({ code: 'EADDRINUSE' });
  });

  it('takes over a socket that a killed process left, removes its own, and touches no other file', async () => {
    const directory = mkdtempSync(join(tmpdir(), 'kv-listener-'));
    const path = join(directory, 's');
    const killed = createServer().listen(join(directory, 'moved'));
    await new Promise((resolve) => killed.once('listening', resolve));
    // Rename the socket file so that closing the server cannot delete it. That leaves a stale file, as kill -9 does.
    renameSync(join(directory, 'moved'), path);
    await new Promise((resolve) => killed.close(resolve));
    expect(existsSync(path)).toBe(true);
    const listener = await open({ address: { path } });
    expect(listener.address).toBe(path);
    await expect(open({ address: { path } })).rejects.toMatchObject({ code: 'EADDRINUSE' });
    expect(existsSync(path)).toBe(true);
    await listener.close();
    expect(existsSync(path)).toBe(false);
    writeFileSync(path, 'precious');
    await expect(open({ address: { path } })).rejects.toMatchObject({ code: 'EADDRINUSE' });
    expect(readFileSync(path, 'utf8')).toBe('precious');
    rmSync(directory, { recursive: true });
  });
});
