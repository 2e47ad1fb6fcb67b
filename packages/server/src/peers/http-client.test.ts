/** Tests that a slow peer, or a stall of this member, causes no extra work. The sockets are real, and the test controls the clock. */
import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { createServer as createTcpServer, type AddressInfo, type Socket } from 'node:net';
import { afterEach, beforeEach, expect, it, onTestFinished, vi } from 'vitest';
import { PROBES_MAX } from '@kv/member';
import { FakeClock } from '@kv/member/testing';
import type { Pool } from './connection-pools.js';
import { HttpClient } from './http-client.js';
import { FIRST_RESPONSE_MS_MAX, LATE_RESPONSE_MS_MAX, STREAM_IDLE_MS_MAX } from './limits.js';

const server = createServer();
let clock: FakeClock;
let client: HttpClient;
/** The requests that have arrived, by their path. The peer responds only when the test tells it to. */
const arrived = new Map<string | undefined, ServerResponse>();
server.on('request', ({ url }: IncomingMessage, response: ServerResponse) => {
  arrived.set(url, response);
});

beforeEach(async () => {
  arrived.clear();
  clock = new FakeClock();
  client = new HttpClient(undefined, clock);
  await once(server.listen(0, '127.0.0.1'), 'listening');
});

afterEach(async () => {
  client.close();
  server.closeAllConnections();
  await once(server.close(), 'close');
});

const urlOf = (path: string): string =>
  `http://127.0.0.1:${(server.address() as AddressInfo).port}${path}`;

/** Resolves with the body of the response, or with the message of the error. */
function ask(path: string, pool: Pool, timeoutMs = 1000): Promise<string> {
  const body = new Uint8Array();
  return client.send({ method: 'GET', url: urlOf(path), headers: {}, body, timeoutMs, pool }).then(
    (response) => response.body.toString(),
    (error: unknown) => String(error),
  );
}

function arrival(path: string): Promise<ServerResponse> {
  const find = (): ServerResponse => arrived.get(path) ?? expect.fail(`${path} has not arrived`);
  return vi.waitFor(find, { timeout: 60_000, interval: 5 });
}

it('keeps the connection of a request that has timed out, and sends no check that was due meanwhile', async () => {
  const first = ask('/first', 'background');
  const late = await arrival('/first');
  const { socket } = late;
  const second = ask('/second', 'background');
  await clock.advance(1000);
  expect(await first).toContain('no response within 1000 ms');
  expect(await second).toContain('no response within 1000 ms');

  const third = ask('/third', 'background');
  late.end('late');
  const response = await arrival('/third');
  expect(response.socket).toBe(socket);
  response.end('third');
  expect(await third).toBe('third');
  expect([...arrived.keys()]).toEqual(['/first', '/third']);
});

it('closes the connection of a request that is taken back, even after its timeout', async () => {
  const attempt = new AbortController();
  const request = {
    method: 'POST',
    url: urlOf('/promote'),
    headers: {},
    body: new Uint8Array(),
    timeoutMs: 1000,
  } as const;
  const failure = client.send({ ...request, signal: attempt.signal }).catch(String);
  const closed = once(await arrival('/promote'), 'close');
  await clock.advance(1000);
  expect(await failure).toContain('no response within 1000 ms');
  attempt.abort();
  await closed;
});

it('replaces a connection on which the response never comes', async () => {
  void ask('/lost', 'background');
  const closed = once(await arrival('/lost'), 'close');
  await clock.advance(LATE_RESPONSE_MS_MAX);
  await closed;
  const next = ask('/next', 'background');
  (await arrival('/next')).end('next');
  expect(await next).toBe('next');
});

it('lets neither a Raft message nor a lease renewal wait behind requests of another kind', async () => {
  for (let n = 0; n < 8; n++) void ask(`/check/${n}`, 'background');
  for (let n = 0; n < 8; n++) void ask(`/leases/${n}`, 'calls');
  await arrival('/leases/0');
  const message = ask('/raft', 'raft');
  (await arrival('/raft')).end('accepted');
  expect(await message).toBe('accepted');
});

it('opens no connection for a waiting request when it is closed', async () => {
  const both = [ask('/sent', 'background'), ask('/waiting', 'background')];
  await arrival('/sent');
  client.close();
  expect(await Promise.all(both)).toEqual([
    expect.stringContaining('socket hang up'),
    expect.stringContaining('the connections to peers were closed'),
  ]);
});

it('closes a stream once it has been silent for the limit', async () => {
  const [chunk, ended] = [vi.fn(), vi.fn()];
  client.open(urlOf('/stream'), {}, { opened: vi.fn(), refused: vi.fn(), chunk, ended });
  const stream = await arrival('/stream');
  await clock.advance(STREAM_IDLE_MS_MAX - 1);
  stream.write('heartbeat');
  await expect.poll(() => chunk, { timeout: 60_000 }).toHaveBeenCalled();
  await clock.advance(STREAM_IDLE_MS_MAX - 1);
  stream.write('heartbeat');
  await expect.poll(() => chunk, { timeout: 60_000 }).toHaveBeenCalledTimes(2);
  await clock.advance(STREAM_IDLE_MS_MAX);
  await expect
    .poll(() => ended, { timeout: 60_000 })
    .toHaveBeenCalledWith(new Error('no data was received for 5000 ms'));
});

it('opens no further TLS connection to a peer that has not got to the waiting ones', async () => {
  const queued: Socket[] = [];
  let hellos = 0;
  const starved = createTcpServer((socket) => {
    queued.push(socket.on('data', () => hellos++).on('error', () => undefined));
  });
  onTestFinished(() => {
    starved.close();
    for (const socket of queued) socket.destroy();
  });
  await once(starved.listen(0, '127.0.0.1'), 'listening');
  const url = `https://127.0.0.1:${(starved.address() as AddressInfo).port}/`;
  const request = { method: 'GET', url, headers: {}, body: new Uint8Array() } as const;
  const probe = () => client.send({ ...request, timeoutMs: 1000, pool: 'probes' }).catch(String);
  const ended = vi.fn();
  client.open(url, {}, { opened: vi.fn(), refused: vi.fn(), chunk: vi.fn(), ended });
  const first = Array.from({ length: PROBES_MAX }, probe);
  await expect.poll(() => hellos, { timeout: 60_000 }).toBe(PROBES_MAX + 1);

  for (let ms = 1000; ms < FIRST_RESPONSE_MS_MAX; ms += 1000) {
    const later = probe();
    await clock.advance(1000);
    for (const result of await Promise.all([...first, later]))
      expect(result).toContain('no response within 1000 ms');
  }
  expect(queued).toHaveLength(PROBES_MAX + 1);
  expect(ended).not.toHaveBeenCalled();

  const waiting = [...queued];
  await clock.advance(1000);
  await expect.poll(() => waiting.every(({ closed }) => closed), { timeout: 60_000 }).toBe(true);
  expect(ended).toHaveBeenCalledWith(new Error('no data was received for 30000 ms'));
});
