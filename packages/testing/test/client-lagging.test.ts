/**
 * Promise: live
 *
 * Goal: the client leaves a member that lags, and only such a member, at a small cost, and tells whether it is current. Method: examples on a test
 * cluster. `models/stalls` searches the combinations.
 */
import { Client, prefix, type ClientOptions, type Freshness } from '@kv/client';
import { StatusError, type Channel } from '@kv/client/transport';
import { PROBE_KEY, PROBE_REQUEST } from '@kv/proto/probe';
import { RangeRequest } from '@kv/proto/kv';
import { assert, describe, expect, onTestFinished, test } from 'vitest';
import { clusterParts } from '../dist/cluster-parts.js';
import { createTestCluster, type TestCluster } from '../dist/index.js';
import { Links, Totals, Usage } from './models/stalls/links.js';

/** A client whose requests are counted. Each endpoint's unary responses take `delayOf` milliseconds. */
async function observedClient(
  cluster: TestCluster,
  delayOf: (channel: Channel) => number = () => 0,
  options: Partial<ClientOptions> = {},
) {
  const connection = cluster.connection();
  const seen = { probes: 0, others: 0, streams: [] as string[], channels: [] as Channel[] };
  const client = await Client.open({
    ...connection,
    ...options,
    transport: {
      channel: (endpoint, settings) => {
        const channel = connection.transport.channel(endpoint, settings);
        const [unary, stream] = [channel.unary.bind(channel), channel.stream.bind(channel)];
        channel.unary = async (method, request, call) => {
          seen[request === PROBE_REQUEST ? 'probes' : 'others'] += 1;
          const delayMs = request === PROBE_REQUEST ? delayOf(channel) : 0;
          if (delayMs > 0) await new Promise<void>((end) => connection.clock.after(delayMs, end));
          return unary(method, request, call);
        };
        channel.stream = (method, call) => {
          seen.streams.push(endpoint.text);
          return stream(method, call);
        };
        seen.channels.push(channel);
        return channel;
      },
    },
  });
  onTestFinished(() => client.close());
  return { client, seen };
}

async function watchMany(client: Client, count: number): Promise<void> {
  for (let n = 0; n < count; n++) await client.watch(`key-${n}`).created();
}

test('the probe is a linearizable read of an empty interval', () => {
  const key = new TextEncoder().encode(PROBE_KEY);
  const request = RangeRequest.encode(RangeRequest.create({ key, rangeEnd: key })).finish();
  expect([...PROBE_REQUEST]).toEqual([...request]);
});

test('an idle client with 100 watches sends fewer probes than health checks', async () => {
  await using cluster = await createTestCluster({ members: 3 });
  const { client, seen } = await observedClient(cluster);
  await watchMany(client, 100);
  Object.assign(seen, { probes: 0, others: 0 });
  await cluster.advance('60s');
  expect(seen.probes).toBe(36);
  expect(seen.others).toBeGreaterThanOrEqual(seen.probes);
  expect(seen.streams).toHaveLength(3);
});

test.each([
  [800, 0],
  [1_500, 0],
  [3_000, 1],
  [20_000, 1],
])('a member whose reads take %d ms makes watches move %d times', async (delayMs, moves) => {
  await using cluster = await createTestCluster({ members: 3 });
  const { client, seen } = await observedClient(cluster, ({ endpoint }) =>
    endpoint.text === 'm1:2379' ? delayMs : 0,
  );
  const changes: Freshness[] = [];
  await watchMany(client, 100);
  client.onFreshness((freshness) => changes.push(freshness));
  await cluster.advance('10s');
  const { revision } = await client.kv.put('key-0', '');
  await cluster.advance('2m');
  expect(revision).toBe(2);
  expect(seen.streams.slice(3)).toHaveLength(moves);
  expect(seen.streams.slice(3)).not.toContain('m1:2379');
  expect(changes.filter(({ isCurrent }) => !isCurrent)).toEqual([]);
});

test('a watch stays on a slow link while a large message arrives', async () => {
  await using cluster = await createTestCluster({ members: 3 });
  const { client, seen } = await observedClient(cluster);
  await watchMany(client, 3);
  const slow = seen.channels[0] as Channel & { heardCount?: number };
  // Every response waits behind the message.
  slow.unary = () => new Promise(() => undefined);
  for (let step = 0; step < 200; step++) {
    slow.heardCount = step;
    await cluster.advance(100);
  }
  expect(seen.streams).toHaveLength(3);
  await cluster.advance('10s');
  expect(seen.streams).toHaveLength(4);
});

test('a watch leaves a member that keeps sending, if a later request overtakes the probe', async () => {
  await using cluster = await createTestCluster({ members: 3 });
  const { client, seen } = await observedClient(cluster, ({ endpoint }) =>
    endpoint.text === 'm1:2379' ? 60_000 : 0,
  );
  await watchMany(client, 3);
  for (let step = 0; step < 50; step++) {
    (seen.channels[0] as { heardCount?: number }).heardCount = step;
    await cluster.advance(100);
  }
  expect(seen.streams).toHaveLength(4);
});

test('watches that take seconds to pass a slow link are requested once, and a call gets in between', async () => {
  await using cluster = await createTestCluster({ members: 1 });
  const parts = clusterParts.get(cluster);
  assert(parts !== undefined);
  const totals = new Totals();
  const link = { members: cluster.members, hasOneName: true, latencyMs: 1, bytesPerSecond: 5_000 };
  await using client = await Client.open(
    new Links(cluster, parts).connect(link, new Usage(), totals),
  );
  const watches = Array.from({ length: 800 }, (_, n) =>
    client.watch(`key-${n}`, { startRevision: 1 }),
  );
  await cluster.advance('1s');
  await cluster.waitFor(client.kv.get('key'), '2s');
  await cluster.waitFor(Promise.all(watches.map((watch) => watch.created())), '15s');
  expect(totals.connections).toBe(1);
  expect(totals.requests).toBeLessThan(820);
});

test('without a quorum, or without another endpoint, a watch stays and goes on afterwards', async () => {
  await using cluster = await createTestCluster({ members: 3 });
  const all = await observedClient(cluster);
  const one = await observedClient(cluster, undefined, { endpoints: ['m1:2379'] });
  const watches = [all, one].map(({ client }) => client.watch('key'));
  await Promise.all(watches.map((watch) => watch.created()));
  cluster.partition(['m1'], ['m2'], ['m3']);
  await cluster.advance('1m');
  expect([all.seen.streams.length, one.seen.streams.length]).toEqual([1, 1]);
  cluster.heal();
  await cluster.leader();
  await (await cluster.client()).kv.put('key', '');
  for (const watch of watches) expect((await watch.next()).value?.events).toHaveLength(1);
});

test.each([0, 1_000, 2_000, 3_000, 4_000, 4_900])(
  'a watch that requires a leader fails when its member is cut off %d ms after a probe',
  async (afterMs) => {
    await using cluster = await createTestCluster({ members: 3 });
    const watch = (await cluster.client()).watch('key', { requireLeader: true });
    const next = watch.next().catch((error: unknown) => error);
    await cluster.advance(1_000 + afterMs);
    cluster.partition(['m1']);
    expect(await cluster.waitFor(next, '10s')).toMatchObject({ code: 'noLeader' });
  },
);

test('a member that leaves the only watch unanswered gets no writes afterwards', async () => {
  await using cluster = await createTestCluster({ members: 3 });
  const { client, seen } = await observedClient(cluster, ({ endpoint }) =>
    endpoint.text === 'm1:2379' ? 60_000 : 0,
  );
  const [broken] = seen.channels as [Channel];
  const stream = broken.stream.bind(broken);
  broken.stream = (method, call) => Object.assign(stream(method, call), { send: () => undefined });
  const watch = client.watch('key');
  await cluster.waitFor(watch.created(), '5s');
  await watch.return();
  expect(seen.streams).toEqual(['m1:2379', 'm2:2379']);
  await cluster.advance('3s');
  const methods: string[] = [];
  const unary = broken.unary.bind(broken);
  broken.unary = (method, ...rest) => {
    methods.push(method);
    return unary(method, ...rest);
  };
  for (let n = 0; n < 6; n++) await client.kv.put('key', '');
  expect(methods).not.toContain('/etcdserverpb.KV/Put');
});

test('a member that leaves a read unanswered gets no writes afterwards', async () => {
  await using cluster = await createTestCluster({ members: 3 });
  const { client } = await observedClient(cluster);
  cluster.partition(['m1']);
  await cluster.advance('5s');
  for (let n = 0; n < 3; n++) await cluster.waitFor(client.kv.get('key'), '5s');
  await cluster.advance('3s');
  for (let n = 0; n < 6; n++) await cluster.waitFor(client.kv.put('key', ''), '500ms');
});

describe('one name that leads to a learner', () => {
  const FAILED_PRECONDITION = 9;

  /** While `name.isLearner` is true, every unary call is refused as a learner refuses it. */
  async function clientOfOneName(cluster: TestCluster) {
    const { client, seen } = await observedClient(cluster);
    const name = { isLearner: false, refusals: 0 };
    for (const channel of seen.channels) {
      const unary = channel.unary.bind(channel);
      channel.unary = (...call) => {
        if (!name.isLearner) return unary(...call);
        name.refusals += 1;
        const message = 'etcdserver: rpc not supported for learner';
        return Promise.reject(new StatusError(FAILED_PRECONDITION, message));
      };
    }
    return { client, name };
  }

  test('a call fails at once if the name has never led to a voter', async () => {
    await using cluster = await createTestCluster({ members: 1 });
    const { client, name } = await clientOfOneName(cluster);
    await client.kv.get('key', { serializable: true });
    name.isLearner = true;
    await expect(client.kv.get('key')).rejects.toMatchObject({ code: 'notSupportedForLearner' });
    expect(name.refusals).toBe(1);
  });

  test('a call is repeated if a write has succeeded before, even without a probe', async () => {
    await using cluster = await createTestCluster({ members: 1 });
    const { client, name } = await clientOfOneName(cluster);
    await client.kv.put('key', '');
    name.isLearner = true;
    const count = client.kv.count('key').catch((error: unknown) => error);
    await cluster.advance(500);
    name.isLearner = false;
    expect(await cluster.waitFor(count, '1s')).toBe(1);
  });

  test('a registration outlasts a learner that refuses all attempts of a call', async () => {
    await using cluster = await createTestCluster({ members: 1 });
    const { client, name } = await clientOfOneName(cluster);
    const admin = await cluster.client();
    const { key } = await client.service('api').register({ address: 'a:1' });
    name.isLearner = true;
    await admin.kv.delete(key);
    await cluster.advance('4s');
    name.isLearner = false;
    await cluster.advance('5s');
    expect(await admin.kv.count(key)).toBe(1);
  });
});

test.each([0, 1_000, 2_000, 3_000, 4_000])(
  'a lease that is kept alive behind one name moves on when its member freezes after %d ms',
  async (afterMs) => {
    await using cluster = await createTestCluster({ members: 3 });
    const leader = await cluster.leader();
    const members = [...cluster.members.filter((member) => member !== leader), leader];
    const parts = clusterParts.get(cluster);
    assert(parts !== undefined);
    const links = new Links(cluster, parts);
    await using client = await Client.open(
      links.connect({ members, hasOneName: true, latencyMs: 1 }, new Usage()),
    );
    const { id } = await cluster.waitFor(client.lease.grant(6));
    const renewals = client.lease.keepAlive(id);
    await cluster.waitFor(renewals.next());
    let isOver = false;
    const renewing = (async () => {
      for await (const { ttlSeconds } of renewals) expect(ttlSeconds).toBe(6);
      isOver = true;
    })();
    await cluster.advance(1_100 + afterMs);
    cluster.pause(members[0] ?? leader);
    await cluster.advance('30s');
    expect(isOver).toBe(false);
    await client.close();
    await renewing;
  },
);

describe('freshness', () => {
  test.each([
    [
      'has no quorum',
      (cluster: TestCluster) => {
        cluster.partition(['m1'], ['m2'], ['m3']);
      },
    ],
    [
      'is frozen',
      (cluster: TestCluster) => {
        for (const member of cluster.members) cluster.pause(member);
      },
    ],
    [
      'is down',
      (cluster: TestCluster) => {
        for (const member of cluster.members) cluster.crash(member);
      },
    ],
  ])('a client and a cache report a store that %s, and its return', async (fault, strike) => {
    await using cluster = await createTestCluster({ members: 3 });
    const [idle, client] = [await cluster.client(), await cluster.client()];
    const cache = client.cache(prefix('flags/'));
    expect([idle.freshness.isCurrent, cache.freshness.isCurrent]).toEqual([false, false]);
    await cache.ready;
    await cluster.advance('7s');
    const changes = [idle, client, cache].map((each) => {
      const own: boolean[] = [];
      expect(each.freshness).toEqual({ isCurrent: true, staleSince: undefined });
      each.onFreshness(({ isCurrent }) => own.push(isCurrent));
      return own;
    });
    const struckMs = client.raw.clock.wallMs();
    strike(cluster);
    await cluster.advance('10s');
    expect(changes).toEqual([[false], [false], [false]]);
    await cluster.advance('10m');
    for (const { freshness } of [idle, client, cache]) {
      expect(Number(freshness.staleSince) - struckMs).toBeGreaterThanOrEqual(0);
      expect(Number(freshness.staleSince) - struckMs).toBeLessThanOrEqual(5_000);
    }
    expect([cache.state, cache.size]).toEqual(['ready', 0]);
    cluster.heal();
    for (const member of cluster.members) {
      if (fault === 'is frozen') cluster.resume(member);
      if (fault === 'is down') await cluster.restart(member);
    }
    await cluster.advance('10s');
    expect(changes).toEqual([
      [false, true],
      [false, true],
      [false, true],
    ]);
  });

  test.each([0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11])(
    'a quorum that is lost %d s after one member was cut off is reported within 9 s',
    async (seconds) => {
      await using cluster = await createTestCluster({ members: 3 });
      const client = await cluster.client();
      await watchMany(client, 3);
      await cluster.advance('2s');
      expect(client.freshness.isCurrent).toBe(true);
      cluster.partition(['m1']);
      await cluster.advance(seconds * 1_000 + 500);
      cluster.partition(['m1'], ['m2'], ['m3']);
      await cluster.advance('9s');
      expect(client.freshness.isCurrent).toBe(false);
    },
  );

  test('a cache is current again only when it has what it has missed', async () => {
    await using cluster = await createTestCluster({ members: 3 });
    const cache = (await cluster.client({ members: ['m1'] })).cache(prefix('flags/'));
    await cache.ready;
    const sizes: number[] = [];
    cache.onFreshness(({ isCurrent }) => isCurrent && sizes.push(cache.size));
    cluster.crash('m1');
    await cluster.advance('20s');
    await (await cluster.client()).kv.put('flags/a', 'on');
    await cluster.restart('m1');
    await cluster.advance('10s');
    expect(sizes).toEqual([1]);
  });

  test('the loss of one member changes nothing, and closing does', async () => {
    await using cluster = await createTestCluster({ members: 3 });
    const changes: boolean[] = [];
    const client = await cluster.client();
    const cache = client.cache(prefix('flags/'));
    await cache.ready;
    for (const each of [client, cache])
      each.onFreshness(({ isCurrent }) => changes.push(isCurrent));
    for (const member of cluster.members) {
      cluster.partition([member]);
      await cluster.advance('20s');
      cluster.heal();
      await cluster.advance('10s');
    }
    expect(changes).toEqual([]);
    await client.close();
    expect(changes).toEqual([false, false]);
  });
});

describe.each([
  ['consume', (client: Client) => client.queue('name').consume()],
  ['terms', (client: Client) => client.election('taken').terms('me')],
  ['subscribe', (client: Client) => client.topic('name').subscribe()],
])('a waiting loop of %s', (_name, open) => {
  test.each(['return', 'throw'] as const)('ends at %s, and leaves no lease', async (way) => {
    await using cluster = await createTestCluster();
    const client = await cluster.client();
    await client.election('taken').campaign('other');
    const loop = open(client);
    const waiting = loop.next();
    await cluster.advance('1s');
    const error = new Error('the reader has failed');
    if (way === 'return') await loop.return();
    else await expect(loop.throw(error)).rejects.toBe(error);
    expect(await waiting).toEqual({ done: true, value: undefined });
    expect(await client.lease.list()).toHaveLength(1);
  });
});
