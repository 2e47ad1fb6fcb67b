/** Goal: what watches, renewals and locks hold is bounded and counted. Method: a whole member with a small memory budget. */
import { MemoryBudget } from '@kv/load';
import { kvService, leaseService, lockService, WatchCreateRequest, watchService } from '@kv/proto';
import type { WatchRequest, WatchResponse } from '@kv/proto';
import { RpcCode } from '@kv/rpc';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { MemoryMember, type TestStream } from '../testing/index.js';
import { bytes, put } from '../testing/requests.js';

type Watch = TestStream<WatchRequest, WatchResponse>;

const LIMIT = 4 * 1024 * 1024;

let m: MemoryMember;
let budget: MemoryBudget;
beforeEach(async () => {
  budget = new MemoryBudget({ limitBytes: LIMIT });
  m = await MemoryMember.open({ budget });
});
afterEach(async () => {
  await m.stop();
  expect(budget.usedBytes).toBe(0);
});

const creation = (key: string): WatchRequest => ({
  requestUnion: { $case: 'createRequest', value: WatchCreateRequest.create({ key: bytes(key) }) },
});

async function watch(key: string): Promise<Watch> {
  const stream = m.stream(watchService.watch);
  await stream.send(creation(key));
  expect(await stream.received()).toMatchObject([{ created: true, canceled: false }]);
  return stream;
}

const revisionsOf = (responses: readonly WatchResponse[]): readonly number[] =>
  responses.flatMap(({ events }) => events.map(({ kv }) => Number(kv?.modRevision)));

it('renewals are read no further until their responses are read, and none is lost', async () => {
  const stream = m.stream(leaseService.leaseKeepAlive);
  stream.call.room = 10;
  let sent = 0;
  while (!stream.call.paused && sent < 2000) await stream.send({ ID: BigInt(++sent) });
  expect(sent).toBeLessThan(100);
  expect(stream.call.received).toHaveLength(10);
  const ids: number[] = [];
  for (let round = 0; round < sent; round++) {
    ids.push(...(await stream.received()).map(({ ID }) => Number(ID)));
  }
  expect(ids).toEqual(Array.from({ length: sent }, (_, n) => n + 1));
  expect(stream.call.paused).toBe(false);
});

it('watch requests are read no further until their responses are read, which are counted', async () => {
  const stream = m.stream(watchService.watch);
  stream.call.room = 1;
  const cancellation = { $case: 'cancelRequest', value: { watchId: 0n } } as const;
  let sent = 0;
  for (; !stream.call.paused && sent < 5000; sent++) {
    stream.call.send(watchService.watch.request.encode({ requestUnion: cancellation }));
    await stream.send(creation('k'));
  }
  expect(sent).toBeLessThan(1100);
  expect(budget.usedBytes - budget.reservedBytes).toBeGreaterThan(50_000);
});

it('watchers are refused by the size of their keys, and cancelling one makes room', async () => {
  const stream = m.stream(watchService.watch);
  for (let n = 0; n < 20; n++) await stream.send(creation(String(n).padEnd(100_000)));
  const refused = (await stream.received()).filter(({ canceled }) => canceled);
  expect(refused).toHaveLength(10);
  expect(refused[0]?.cancelReason).toContain('no memory for another watcher');
  await stream.send({ requestUnion: { $case: 'cancelRequest', value: { watchId: 0n } } });
  await stream.send(creation('x'.repeat(100_000)));
  expect((await stream.received()).at(-1)).toMatchObject({ created: true, canceled: false });
});

it('watchers that are slow while the budget is tight catch up later and miss nothing', async () => {
  const streams = [];
  for (let n = 0; n < 10; n++) streams.push(await watch('k'));
  for (const { call } of streams) call.room = 1;
  for (let n = 0; n < 5; n++) await m.call(kvService.put, put('k', 'v'.repeat(150_000)));
  expect(budget.isTight).toBe(true);
  const seen = streams.map((): number[] => []);
  for (let round = 0; round < 30; round++) {
    for (const [n, stream] of streams.entries())
      seen[n]?.push(...revisionsOf(await stream.received()));
    await m.clock.advance(10);
  }
  expect(seen).toEqual(streams.map(() => [2, 3, 4, 5, 6]));
  expect(streams.filter(({ call }) => call.finished !== undefined)).toEqual([]);
});

it('a watcher that reads gets small and large events while a flood keeps the budget tight', async () => {
  const stream = await watch('k');
  const flood = budget.open({ client: 'h:1', what: 'a flood', shed: () => undefined });
  flood.hold(0.9 * LIMIT);
  await m.call(kvService.put, put('k', 'small'));
  expect(revisionsOf(await stream.received())).toEqual([2]);
  await m.call(kvService.put, put('k', 'v'.repeat(100_000)));
  await m.clock.advance(50);
  expect(revisionsOf(await stream.received())).toEqual([3]);
  flood.close();
});

it('a watch stream that is not read is shed with a status after which clients resume', async () => {
  const [idle, stalled] = [await watch('quiet'), await watch('k')];
  stalled.call.room = 1;
  for (let n = 0; n < 3; n++) await m.call(kvService.put, put('k', 'v'.repeat(200_000)));
  const flood = budget.open({ client: 'h:1', what: 'a flood', shed: () => undefined });
  flood.hold(0.95 * LIMIT);
  await m.clock.settle();
  expect(stalled.call.finished).toMatchObject({ error: { code: RpcCode.unavailable } });
  expect(idle.call.finished).toBeUndefined();
  flood.close();
});

it('a lock that waits is counted until it ends, and one without room changes nothing', async () => {
  const lock = (name: string) =>
    m.begin(lockService.lock, lockService.lock.request.encode({ name: bytes(name), lease: 0n }));
  lock('l');
  await m.clock.settle();
  const waiting = lock('l');
  await m.clock.settle();
  expect(budget.reservedBytes).toBeGreaterThan(10_000);
  const tooLarge = lock('l'.repeat(500_000));
  waiting.cancel();
  await m.clock.settle();
  expect(tooLarge.end).toMatchObject({ error: { code: RpcCode.unavailable } });
  expect((await m.call(leaseService.leaseLeases, {})).leases).toHaveLength(2);
  expect(budget.reservedBytes).toBe(0);
});
