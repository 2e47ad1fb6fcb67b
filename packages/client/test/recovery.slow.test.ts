/**
 * Goal: a call that can succeed within its deadline does, and a client that has never connected says so. Method: small servers that come late, go
 * silent or advertise wrong addresses.
 */
import { connect, type Socket } from 'node:net';
import { freePort } from '@kv/harness';
import { clusterService, MemberListResponse } from '@kv/proto/cluster';
import { kvService, RangeResponse } from '@kv/proto/kv';
import { refusingAddresses } from '@kv/rpc/testing';
import { describe, expect, test } from 'vitest';
import { Client, wireTransport, type Transport } from '../src/index.js';
import { grpcJsTransport } from '../src/transport/grpc-js.js';
import { fakeServer, socketServer, type FakeServer } from './fake-server.js';

const [dead = ''] = await refusingAddresses(1);
const range = kvService.range.response.encode(RangeResponse.create({ count: 1n }));
const reads = { [kvService.range.path]: () => range };

/** A proxy that can silently drop its open connections, as a NAT does. */
async function forgetfulProxy(to: string): Promise<FakeServer & { forget(): void }> {
  const upstreams: Socket[] = [];
  const proxy = await socketServer((socket) => {
    const upstream = connect(Number(to.split(':')[1]), '127.0.0.1').on('error', () => undefined);
    upstreams.push(upstream);
    socket.on('close', () => upstream.destroy());
    socket.pipe(upstream).pipe(socket);
  });
  return {
    ...proxy,
    forget: () => {
      for (const upstream of upstreams) upstream.unpipe();
    },
  };
}

describe.each(Object.entries({ wire: wireTransport, 'grpc-js': grpcJsTransport }))(
  'over %s',
  (_name, transport) => {
    test('a read that begins when the store is back does not wait out the backoff', async () => {
      const port = await freePort();
      const endpoint = `127.0.0.1:${port}`;
      // A random number far above 1 stretches every backoff of our transport beyond the call's deadline. Only the transport gets that
      // number, because the client draws the pause before it ends a backoff from its own `random`.
      const stretched: Transport = {
        channel: (to, options) => transport.channel(to, { ...options, random: () => 10_000 }),
      };
      const failures: string[] = [];
      const hooks = { onConnection: ({ state }: { state: string }) => failures.push(state) };
      await using client = await Client.open({
        endpoints: [endpoint],
        transport: stretched,
        hooks,
      });
      await expect(client.kv.count('a', { timeoutMs: 50 })).rejects.toMatchObject({
        outcome: 'definite',
      });
      await expect.poll(() => failures).toContain('failed');
      await using server = await fakeServer(reads, {}, undefined, endpoint);
      expect(await client.kv.count('a', { endpoint: server.endpoint, timeoutMs: 30_000 })).toBe(1);
    });

    test.each([1, 3])(
      'a read is repeated on a new connection when all %d have died silently',
      async (count) => {
        await using server = await fakeServer(reads);
        await using stack = new AsyncDisposableStack();
        const proxies = [];
        for (let at = 0; at < count; at++)
          proxies.push(stack.use(await forgetfulProxy(server.endpoint)));
        await using client = await Client.open({
          endpoints: proxies.map(({ endpoint }) => endpoint),
          transport,
        });
        for (const { endpoint } of proxies)
          await client.kv.count('a', { endpoint, timeoutMs: 60_000 });
        for (const proxy of proxies) proxy.forget();
        expect(await client.kv.count('a', { timeoutMs: 4_000 })).toBe(1);
      },
    );
  },
);

test('a slow read is not given up for its repetition, and a write is never repeated', async () => {
  const requests = { range: 0, put: 0 };
  let answer: (response: Uint8Array) => void = () => undefined;
  const slow = new Promise<Uint8Array>((resolve) => {
    answer = resolve;
  });
  const never = new Promise<Uint8Array>(() => undefined);
  await using server = await fakeServer({
    // The first read is answered only after the second has arrived, and the second never.
    [kvService.range.path]: () => {
      if (++requests.range === 1) return slow;
      answer(range);
      return never;
    },
    [kvService.put.path]: () => {
      requests.put += 1;
      return never;
    },
  });
  await using client = await Client.open({ endpoints: [server.endpoint], timeoutMs: 3_000 });
  const write = expect(client.kv.put('a', '')).rejects.toMatchObject({ outcome: 'unknown' });
  expect(await client.kv.count('a')).toBe(1);
  await write;
  expect(requests).toEqual({ range: 2, put: 1 });
});

test('reads that get no response share one new connection', async () => {
  await using server = await fakeServer({
    [kvService.range.path]: () => new Promise(() => undefined),
  });
  let channelCount = 0;
  const transport: Transport = {
    channel: (endpoint, options) => {
      channelCount += 1;
      return wireTransport.channel(endpoint, options);
    },
  };
  await using client = await Client.open({
    endpoints: [server.endpoint],
    transport,
    timeoutMs: 1_500,
  });
  await Promise.allSettled(Array.from({ length: 50 }, () => client.kv.count('a')));
  expect(channelCount).toBeLessThanOrEqual(2);
});

describe('sync', () => {
  function member(
    clusterId: bigint,
    memberId: bigint,
    advertised: readonly string[],
  ): Promise<FakeServer> {
    const { path, response } = clusterService.memberList;
    const header = { clusterId, memberId, revision: 1n, raftTerm: 1n };
    const list = (): Uint8Array => {
      const members = advertised.map((url, at) => ({
        ID: BigInt(at + 1),
        name: '',
        peerURLs: [],
        clientURLs: [url],
        isLearner: false,
      }));
      return response.encode(MemberListResponse.create({ header, members }));
    };
    return fakeServer({ ...reads, [path]: list });
  }

  test('keeps an endpoint whose member advertises an unreachable address, or that of another cluster', async () => {
    await using stranger = await member(8n, 1n, []);
    await using server = await member(7n, 1n, [`http://${dead}`, `http://${stranger.endpoint}`]);
    await using client = await Client.open({ endpoints: [server.endpoint] });
    expect(await client.sync()).toEqual([server.endpoint]);
    expect(await client.kv.count('a')).toBe(1);
  });

  test('adds the members that can be reached', async () => {
    await using second = await member(7n, 2n, []);
    await using first = await member(7n, 1n, [`http://${dead}`, `http://${second.endpoint}`]);
    await using client = await Client.open({ endpoints: [first.endpoint] });
    expect(await client.sync()).toEqual([
      `http://${dead}`,
      `http://${second.endpoint}`,
      first.endpoint,
    ]);
  });
});

test.each(['refuses', 'is silent'])(
  'a cache and a watch warn after the time limit of a call when the port %s',
  async (kind) => {
    await using silent = await socketServer(() => undefined);
    const endpoint = kind === 'refuses' ? dead : silent.endpoint;
    // A clock that stands still: the warning must not depend on further attempts to connect.
    const clock = { monotonicMs: () => 0, after: () => ({ cancel: () => undefined }) };
    for (const wait of [
      (client: Client) => client.cache('a'),
      (client: Client) => client.watch('a'),
    ]) {
      await using client = await Client.open({ endpoints: [endpoint], timeoutMs: 100, clock });
      const warnings: string[] = [];
      client.raw.firstContact.onMissing = (text) => warnings.push(text);
      await using _waiting = wait(client);
      await expect
        .poll(() => warnings)
        .toEqual([expect.stringContaining(`first connection to the store: ${endpoint}`)]);
    }
  },
);

describe('without a first connection', () => {
  test.each([
    ['refuses', { code: 'connectionRefused' }],
    ['is silent', { code: 'deadline', reason: 'noConnection' }],
  ])('cache.ready and watch.created reject when the port %s', async (kind, error) => {
    await using silent = await socketServer(() => undefined);
    const endpoint = kind === 'refuses' ? dead : silent.endpoint;
    await using client = await Client.open({ endpoints: [endpoint], firstConnectionTimeoutMs: 50 });
    client.raw.firstContact.onMissing = () => undefined;
    await using cache = client.cache('a');
    await using watch = client.watch('a');
    if (kind === 'refuses') await expect.poll(() => client.raw.problem.cause).toBeDefined();
    const expected = { ...error, message: expect.stringContaining(endpoint) as string };
    await expect(cache.ready).rejects.toMatchObject(expected);
    await expect(watch.created()).rejects.toMatchObject(expected);
    // A limit of the caller's own replaces the client's.
    await expect(watch.created({ timeoutMs: 100 })).rejects.toThrow('within 100 ms');
  });

  test('a cache keeps trying, and is ready once the store has started', async () => {
    const port = await freePort();
    const endpoints = [`127.0.0.1:${port}`];
    await using client = await Client.open({ endpoints, firstConnectionTimeoutMs: 50 });
    client.raw.firstContact.onMissing = () => undefined;
    await using cache = client.cache('a');
    await expect(cache.ready).rejects.toThrow(endpoints[0]);
    expect(cache.state).toBe('listing');
    await using _server = await fakeServer(reads, {}, undefined, endpoints[0]);
    await expect.poll(() => cache.ready.then(() => true), { timeout: 30_000 }).toBe(true);
  });
});
