/**
 * Tests a leader that is busy with long work. Goal: it gathers writes that arrive at their own pace, hardly delays clients that wait for their
 * responses, and loses nothing when it begins or ceases to gather. Method: clusters in memory, whose clocks report a chosen share of idle time.
 */
import { CompactionRequest, kvService, RangeRequest } from '@kv/proto';
import { afterEach, expect, it, vi } from 'vitest';
import { at, openWatched } from '../test/watched-cluster.js';
import { BusyWindow } from './replication/busy-window.js';
import { ReplicaLoop } from './replication/loop.js';
import { put, seededRandom, type MemoryMember } from './testing/index.js';
import { ProcessClock } from './testing/time/process-clock.js';

afterEach(() => {
  vi.restoreAllMocks();
});

const beginPut = (via: MemoryMember, key: string, value = 'value') =>
  via.begin(kvService.put, kvService.put.request.encode(put(key, value)));
const ALL = RangeRequest.create({ key: Buffer.from('k'), rangeEnd: Buffer.from('l') });

async function open(idleShare = 0) {
  const lengths = vi.spyOn(BusyWindow.prototype, 'lengthMs', 'get');
  const watched = await openWatched(3, {});
  const { clock } = watched.cluster;
  await clock.advance(1000);
  const idle = vi.spyOn(ProcessClock.prototype, 'idleMs');
  idle.mockImplementation(() => idleShare * clock.monotonicMs());
  const windows = new Set(lengths.mock.contexts as BusyWindow[]);
  lengths.mockRestore();
  expect(windows.size).toBe(3);
  /** Lets time pass, with a step of long work on every member in each millisecond. */
  const work = async (ms: number): Promise<void> => {
    for (let n = 0; n < ms; n++) {
      for (const window of windows) window.countStep();
      await clock.advance(1);
    }
  };
  return { ...watched, clock, work, rest: (ms: number) => clock.advance(ms) };
}

it.each([
  { idleShare: 0.1, doing: 'work', gathers: true },
  { idleShare: 0.5, doing: 'work', gathers: false },
  { idleShare: 0.1, doing: 'rest', gathers: false },
] as const)('gathers writes only if long work fills its thread: %j', async (setting) => {
  const opened = await open(setting.idleShare);
  const pass = opened[setting.doing];
  await pass(50);
  const received = vi.spyOn(ReplicaLoop.prototype, 'receive');
  const calls = [beginPut(opened.leader, 'first')];
  for (let n = 0; n < 200; n++) {
    calls.push(beginPut(at(opened.cluster.members, n % 3), `k${n}`));
    await pass(1);
  }
  await pass(20);
  expect(calls.filter(({ response }) => response !== undefined)).toHaveLength(201);
  const commits = new Set(
    received.mock.calls.flatMap(([message]) => (message.type === 'MsgApp' ? [message.commit] : [])),
  );
  if (setting.gathers) expect(commits.size).toBeLessThan(70);
  else expect(commits.size).toBeGreaterThan(120);
});

it.each([
  { clients: 1, share: 1 },
  { clients: 4, share: 0.9 },
])('leaves clients that wait for each response their rate: %j', async ({ clients, share }) => {
  const writesWhile = async (doing: 'work' | 'rest'): Promise<number> => {
    const opened = await open();
    const calls = Array.from({ length: clients }, () => beginPut(opened.leader, 'k'));
    let writes = 0;
    for (let ms = 0; ms < 1500; ms++) {
      await opened[doing](1);
      calls.forEach(({ response }, n) => {
        if (response === undefined) return;
        writes++;
        calls[n] = beginPut(opened.leader, 'k');
      });
    }
    return writes;
  };
  const alone = await writesWhile('rest');
  expect(alone).toBeGreaterThan(300 * clients);
  expect(await writesWhile('work')).toBeGreaterThanOrEqual(share * alone);
});

it.each([1, 2, 3])(
  'applies every write once while long work comes and goes: seed %i',
  async (seed) => {
    const random = seededRandom(seed);
    const { cluster, leader, work, rest } = await open();
    const calls = [];
    for (let phase = 0; phase < 12; phase++) {
      const pass = phase % 2 === 0 ? work : rest;
      for (let ms = 10 + random(110); ms > 0; ms--) {
        if (random(3) > 0) {
          calls.push(beginPut(at(cluster.members, random(3)), `k${calls.length}`));
        }
        await pass(1);
      }
    }
    await rest(20);
    expect(calls.filter(({ response }) => response === undefined)).toEqual([]);
    const { kvs } = await leader.call(kvService.range, ALL);
    expect(kvs.map(({ version }) => version)).toEqual(calls.map(() => 1n));
  },
);

it('counts the steps of a list and the slices of a compaction as long work', async () => {
  const { leader, clock } = await open();
  for (let n = 0; n < 40; n++) beginPut(leader, `k${n}`, 'v'.repeat(50_000));
  await clock.advance(100);
  const steps = vi.spyOn(BusyWindow.prototype, 'countStep');
  const { header } = await leader.call(kvService.range, ALL);
  expect(steps.mock.calls.length).toBeGreaterThanOrEqual(4);
  steps.mockClear();
  const compaction = CompactionRequest.create({ revision: header?.revision ?? 0n });
  await leader.call(kvService.compact, compaction);
  await clock.advance(100);
  expect(steps).toHaveBeenCalled();
});
