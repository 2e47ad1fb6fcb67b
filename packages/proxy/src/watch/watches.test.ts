/**
 * Goal: watches that share one at the member lose no event, repeat none, and end as they would without a proxy. Method:
 * clients of a proxy in front of a test cluster, all in this process. The members report how many watches they have.
 */
import { Client, prefix, type WatchBatch } from '@kv/client';
import { freePort } from '@kv/harness';
import { WatchCreateRequest, watchService, type WatchResponse } from '@kv/proto';
import { createTestCluster, type TestCluster } from '@kv/testing';
import { afterEach, expect, it, vi } from 'vitest';
import { runProxy, type RunningProxy } from '../index.js';
import { Source } from './source.js';

const closers: (() => Promise<unknown>)[] = [];
afterEach(async () => {
  for (const close of closers.splice(0).reverse()) await close();
});

interface Bench {
  readonly cluster: TestCluster;
  /** Calls the members. */
  readonly direct: Client;
  readonly address: string;
  readonly open: () => Promise<Client>;
}

/** `reached` is the number of members that the proxy can reach. */
async function bench(
  flags: readonly string[] = [],
  members: 1 | 3 = 1,
  reached: number = members,
): Promise<Bench> {
  const cluster = await createTestCluster({ members });
  closers.push(() => cluster.close());
  const port = await freePort();
  const address = `127.0.0.1:${port.toString()}`;
  const endpoints = (await cluster.listen()).slice(0, reached).join();
  const words = ['grpc-proxy', 'start', `--listen-addr=${address}`, `--endpoints=${endpoints}`];
  const problems: string[] = [];
  const proxy: RunningProxy | number = await runProxy(
    [...words, '--advertise-client-url=', ...flags],
    {
      stdout: (text) => problems.push(text),
      stderr: (text) => problems.push(text),
      logger: () => ({ enabled: () => false, log: () => undefined }),
      args: [],
    },
  );
  if (typeof proxy === 'number') throw new Error(problems.join(''));
  closers.push(() => proxy.close());
  const open = async (): Promise<Client> => {
    const client = await Client.open({ endpoints: [address], timeoutMs: 60_000 });
    closers.push(() => client.close());
    return client;
  };
  return { cluster, direct: await cluster.client(), address, open };
}

/** Collects every event of a watch as `key=value@revision`. */
function collect(watch: AsyncIterable<WatchBatch>): string[] {
  const seen: string[] = [];
  void (async () => {
    for await (const { events } of watch) {
      for (const { kv } of events) {
        seen.push(`${kv.keyText()}=${kv.text()}@${kv.modRevision.toString()}`);
      }
    }
  })().catch((error: unknown) => seen.push(String(error)));
  return seen;
}

async function metric(address: string, name: string): Promise<number> {
  const page = await (await fetch(`http://${address}/proxy/metrics`)).text();
  return Number(new RegExp(`^${name} (.*)$`, 'm').exec(page)?.[1]);
}

it('many watchers of one range share one watch; who joins late gets what it asked for', async () => {
  const { direct, address, open } = await bench();
  const revisions: number[] = [];
  const put = async (value: number): Promise<void> => {
    revisions.push((await direct.kv.put('k/1', value.toString())).revision);
  };
  for (const value of [0, 1, 2]) await put(value);
  const all = (from: number): string[] =>
    revisions
      .slice(from)
      .map((revision, n) => `k/1=${(from + n).toString()}@${revision.toString()}`);
  const clients = await Promise.all(Array.from({ length: 5 }, open));
  const seen = clients.map((client, n) =>
    collect(client.watch(prefix('k/'), { startRevision: revisions[n % 3] ?? 0 })),
  );
  await expect.poll(() => seen.every((events, n) => events.length === 3 - (n % 3))).toBe(true);
  for (const value of [3, 4]) await put(value);
  await expect.poll(() => seen).toEqual(clients.map((_, n) => all(n % 3)));
  expect(await metric(address, 'etcd_grpc_proxy_watchers_coalescing_total')).toBe(4);
  await put(5);
  await expect.poll(() => seen).toEqual(clients.map((_, n) => all(n % 3)));
});

it('the work of sharing grows with the number of watchers, and not with its square', async () => {
  const WATCHERS = 100;
  const { direct, address, open } = await bench();
  const { revision: startRevision } = await direct.kv.put('k', 'v');
  const comparisons = vi.spyOn(Source.prototype, 'canAbsorb');
  const client = await open();
  const seen = Array.from({ length: WATCHERS }, () =>
    collect(client.watch('k', { startRevision })),
  );
  await expect.poll(() => seen.flat()).toHaveLength(WATCHERS);
  expect(await metric(address, 'etcd_grpc_proxy_watchers_coalescing_total')).toBe(WATCHERS - 1);
  expect(comparisons.mock.calls.length).toBeLessThan(4 * WATCHERS);
  comparisons.mockRestore();
});

it('a watch goes on at another member when its own is lost', async () => {
  const { cluster, direct, open } = await bench([], 3);
  const client = await open();
  const seen = [collect(client.watch('a')), collect(client.watch('a'))];
  await expect
    .poll(async () => {
      await direct.kv.put('a', 'ready');
      return seen.every((events) => events.length > 0);
    })
    .toBe(true);
  const expected: string[] = [];
  for (const name of cluster.members) {
    cluster.crash(name, 'kept');
    const { revision } = await cluster.waitFor(direct.kv.put('a', name));
    expected.push(`a=${name}@${revision.toString()}`);
    await expect.poll(() => seen.every((events) => events.at(-1) === expected.at(-1))).toBe(true);
    await cluster.restart(name);
    await cluster.leader();
  }
  const tail = seen.map((events) => events.filter((event) => !event.startsWith('a=ready')));
  expect(tail).toEqual([expected, expected]);
});

it('a watch whose member was away during a compaction gets every change, or the reason why not', async () => {
  const { cluster, direct, open } = await bench([], 3, 1);
  const client = await open();
  const seen = collect(client.watch('a'));
  await expect
    .poll(async () => {
      await direct.kv.put('a', 'ready');
      return seen.length;
    })
    .toBeGreaterThan(0);
  const [reached = 'm1'] = cluster.members;
  cluster.crash(reached, 'kept');
  const { revision: before } = await cluster.waitFor(direct.kv.put('a', '1'));
  const { revision } = await cluster.waitFor(direct.kv.put('a', '2'));
  await cluster.waitFor(direct.kv.compact(revision));
  await cluster.restart(reached);
  await cluster.leader();
  // The member may serve the watch before it has applied the compaction.
  const whole = `a=1@${before.toString()} a=2@${revision.toString()}`;
  const told = new RegExp(`${whole}$|history begins at ${revision.toString()}`);
  await expect.poll(() => seen.slice(-2).join(' ')).toMatch(told);
});

it('a client that does not read holds nobody up, and then gets every change once', async () => {
  const { direct, open } = await bench();
  const [slow, quick] = [await open(), await open()];
  const stream = await slow.raw.stream(watchService.watch);
  const value = WatchCreateRequest.create({ key: new TextEncoder().encode('a') });
  stream.send({ requestUnion: { $case: 'createRequest', value } });
  const answers = stream[Symbol.asyncIterator]();
  const next = async (): Promise<WatchResponse | undefined> => {
    const read = await answers.next();
    return read.done === true ? undefined : read.value;
  };
  expect((await next())?.created).toBe(true);
  const others = collect(quick.watch('a', { startRevision: 1 }));
  const revisions: bigint[] = [];
  for (let n = 0; n < 20; n++) {
    revisions.push(BigInt((await direct.kv.put('a', 'x'.repeat(1_000_000))).revision));
  }
  await expect.poll(() => others.length).toBe(revisions.length);
  const seen: (bigint | undefined)[] = [];
  while (seen.length < revisions.length) {
    const answer = await next();
    if (answer === undefined) break;
    seen.push(...answer.events.map(({ kv }) => kv?.modRevision));
  }
  expect(seen).toEqual(revisions);
  stream.cancel();
});

it('a namespace hides where its keys lie', async () => {
  const { direct, open } = await bench(['--namespace=app/']);
  const client = await open();
  const seen = collect(client.watch(prefix('')));
  await expect
    .poll(async () => {
      await client.kv.put('a', '1');
      return seen.length;
    })
    .toBeGreaterThan(0);
  await direct.kv.put('elsewhere', '1');
  expect(seen[0]).toMatch(/^a=1@/);
  expect((await client.kv.get(prefix(''))).kvs.map((kv) => kv.keyText())).toEqual(['a']);
  expect((await direct.kv.get('app/a')).kvs).toHaveLength(1);
});

it('a serializable read is answered from memory until something is written', async () => {
  const { address, open } = await bench();
  const client = await open();
  const read = async (): Promise<string | undefined> =>
    (await client.kv.get('a', { serializable: true })).kvs[0]?.text();
  await client.kv.put('a', '1');
  await expect
    .poll(async () => {
      await read();
      return metric(address, 'etcd_grpc_proxy_cache_hits_total');
    })
    .toBeGreaterThan(0);
  await client.kv.put('a', '2');
  expect(await read()).toBe('2');
});
