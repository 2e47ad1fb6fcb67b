/** Goal: with `stepAside`, one sick member costs the clients little, and nothing else makes a member act. Method: clusters in memory. */
import { noMetrics, silentLogger, type Metrics } from '@kv/base';
import {
  electionService,
  HealthCheckResponse_ServingStatus as Status,
  healthService,
  kvService,
  leaseService,
  lockService,
  WatchCreateRequest,
  watchService,
} from '@kv/proto';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { HealthMachine } from './tasks/health/machine.js';
import { MemoryCluster, type MemoryMember } from './testing/index.js';
import { pairs, put, range } from './testing/requests.js';

let cluster: MemoryCluster;
let leader: MemoryMember;
let follower: MemoryMember;
let other: MemoryMember;
const cures: (() => void)[] = [];

const id = (member: MemoryMember) => MemoryCluster.idOf(member);
const term = () => other.member.raftStatus().term;
const aside = () => cluster.members.filter(({ member }) => member.health().isAside).map(id);
const beginPut = (member: MemoryMember, key: string) =>
  member.begin(kvService.put, kvService.put.request.encode(put(key, 'v')));
const unavailable = (message: string) => ({ type: 'failed', error: { code: 14, message } });
const STEPPED_ASIDE = unavailable(
  'etcdserver: this member has stepped aside; use another endpoint',
);

async function open(size: number, stepAside = true): Promise<void> {
  cluster = await MemoryCluster.open(size, { stepAside });
  leader = await cluster.leader();
  [follower = leader, other = leader] = cluster.others(leader);
  await cluster.clock.advance(1000);
}

function stall({ disk }: MemoryMember): void {
  const stalled = new Promise<void>((resolve) => cures.push(resolve));
  disk.delaySyncs(() => stalled);
}

function isolate(member: MemoryMember): void {
  cluster.network.isolate(id(member));
}

function cutFromLeader(member: MemoryMember): void {
  cluster.network.cut(id(member), id(leader));
}

function mute(member: MemoryMember): void {
  cluster.network.cutOneWay(id(member), id(leader));
}

function heal(): void {
  cluster.network.heal();
  for (const cure of cures.splice(0)) cure();
}

afterEach(async () => {
  heal();
  await cluster.stop();
});

describe.each([3, 5])('%i members', (size) => {
  it.each([
    ['leader', 'disk-stalled', stall],
    ['leader', 'isolated', isolate],
    ['follower', 'disk-stalled', stall],
    ['follower', 'isolated', isolate],
    ['follower', 'leader-unreachable', cutFromLeader],
    ['follower', 'leader-unreachable', mute],
  ])('a %s sends its clients away for %s, and takes them back', async (role, cause, fault) => {
    await open(size);
    const sick = role === 'leader' ? leader : follower;
    const before = term();
    const streams = [sick.stream(watchService.watch), sick.stream(leaseService.leaseKeepAlive)];
    fault(sick);
    const passedOn = beginPut(sick, 'passed on');
    await cluster.clock.advance(550);
    const held = beginPut(sick, 'held');
    const read = sick.begin(kvService.range, kvService.range.request.encode(range('k')));
    const elsewhere = beginPut(other, 'k');
    await cluster.clock.advance(50);
    expect(elsewhere.response).toBeDefined();
    await cluster.clock.advance(600);

    expect(aside()).toEqual([id(sick)]);
    expect(sick.member.health()).toMatchObject({ state: 'sick', cause });
    streams.push(sick.stream(watchService.watch));
    for (const end of [read.end, ...streams.map(({ call }) => call.finished)])
      expect(end).toMatchObject(STEPPED_ASIDE);
    for (const { end } of [held, beginPut(sick, 'held')])
      expect(end).toMatchObject(unavailable('there is no connection available'));
    expect(passedOn.end).toBeUndefined();
    await cluster.clock.advance(3000);
    expect(aside()).toEqual([id(sick)]);

    heal();
    await cluster.until(() => aside().length === 0, 'it takes its clients back');
    await sick.call(kvService.put, put('l', '2'));
    expect(pairs((await sick.call(kvService.range, range('a', 'm'))).kvs)).toEqual(['k=v', 'l=2']);
    expect(term() - before).toBe(role === 'leader' ? 1 : 0);
  });
});

describe.each([0, 130, 260, 390])('followers that have been idle for %i ms more', (extraMs) => {
  async function openIdle(): Promise<void> {
    await open(3);
    await cluster.clock.advance(10_000);
    using steps = vi.spyOn(HealthMachine.prototype, 'step');
    await cluster.clock.advance(1000);
    // The leader judges ten times a second, and each follower twice.
    expect(steps).toHaveBeenCalledTimes(14);
    await cluster.clock.advance(extraMs);
  }

  it('replace a silent leader within 0.4 s', async () => {
    await openIdle();
    const before = term();
    isolate(leader);
    await cluster.clock.advance(240);
    expect(term()).toBe(before);
    await cluster.clock.advance(160);
    expect(term()).toBe(before + 1);
  });

  it('hold a write once the one before it is overdue', async () => {
    await openIdle();
    cutFromLeader(follower);
    const passedOn = beginPut(follower, 'first');
    await cluster.clock.advance(160);
    const held = beginPut(follower, 'second');
    await cluster.until(() => aside().length === 1, 'it steps aside');
    expect(passedOn.end).toBeUndefined();
    expect(held.end).toMatchObject(unavailable('there is no connection available'));
  });

  it('judge a stalled disk after a second', async () => {
    await openIdle();
    stall(follower);
    beginPut(leader, 'k');
    await cluster.clock.advance(1120);
    expect(follower.member.health().cause).toBe('disk-stalled');
  });
});

it('an idle follower notices that its leader does not receive from it', async () => {
  await open(3);
  mute(follower);
  await cluster.clock.advance(2300);
  expect(aside()).toEqual([id(follower)]);
});

it('returns the requests for locks and elections, so that their clients repeat them elsewhere', async () => {
  await open(3);
  const name = Buffer.from('name');
  const { lock, unlock } = lockService;
  const { key } = await other.call(lock, { name, lease: 0n });
  const waiting = follower.begin(lock, lock.request.encode({ name, lease: 0n }));
  await cluster.clock.advance(200);
  isolate(follower);
  await cluster.until(() => aside().length === 1, 'it steps aside');
  const write = follower.begin(unlock, unlock.request.encode({ key }));
  const read = follower.begin(
    electionService.leader,
    electionService.leader.request.encode({ name }),
  );
  await cluster.clock.advance(50);
  expect(write.end).toMatchObject(unavailable('there is no connection available'));
  expect(read.end).toMatchObject(STEPPED_ASIDE);
  expect(waiting.end).toMatchObject(STEPPED_ASIDE);
});

it('no member acts while all disks stall', async () => {
  await open(3);
  const before = term();
  const streams = cluster.members.map((member) => member.stream(watchService.watch));
  cluster.members.forEach(stall);
  const write = beginPut(follower, 'k');
  await cluster.clock.advance(4000);
  for (const { member } of cluster.members)
    expect(member.health()).toMatchObject({ state: 'degraded', cause: 'disk-stalled' });
  heal();
  await cluster.clock.advance(1000);
  expect(write.response).toBeDefined();
  for (const { call } of streams) expect(call.finished).toBeUndefined();
  expect(term()).toBe(before);
});

it('members that were all cut off do not wait for each other', async () => {
  await open(3);
  cluster.members.forEach(isolate);
  await cluster.clock.advance(3000);
  expect(aside()).toHaveLength(3);
  heal();
  await cluster.clock.advance(1600);
  expect(aside().length).toBeLessThan(3);
});

it('leaves a watch open whose library would not resume it, and delivers its events late', async () => {
  await open(3);
  const watch = follower.stream(watchService.watch, { 'user-agent': 'grpc-python/1.70.0' });
  const value = WatchCreateRequest.create({ key: Buffer.from('k') });
  await watch.send({ requestUnion: { $case: 'createRequest', value } });
  isolate(follower);
  await cluster.until(() => aside().length === 1, 'it steps aside');
  await other.call(kvService.put, put('k', 'v'));
  heal();
  await cluster.clock.advance(2000);
  const events = (await watch.received()).flatMap((response) => response.events);
  expect(pairs(events.flatMap(({ kv }) => kv ?? []))).toEqual(['k=v']);
  expect(watch.call.finished).toBeUndefined();
});

it('a survivor whose peers refuse connections keeps its clients', async () => {
  await open(3);
  const watch = follower.stream(watchService.watch);
  isolate(follower);
  for (const peer of [leader, other]) cluster.network.refuse(id(follower), id(peer));
  await cluster.clock.advance(10_000);
  expect(follower.member.health()).toMatchObject({ state: 'degraded', cause: 'no-quorum' });
  heal();
  await cluster.clock.advance(3000);
  expect(watch.call.finished).toBeUndefined();
  isolate(follower);
  await cluster.until(() => aside().length === 1, 'it steps aside once its peers are back');
});

it('without the setting, gRPC health shows the judgement and the clients stay', async () => {
  await open(3, false);
  const watch = follower.stream(watchService.watch);
  const health = follower.stream(healthService.watch);
  await health.send({ service: '' });
  isolate(follower);
  await cluster.clock.advance(1600);
  expect(await follower.call(healthService.check, { service: '' })).toEqual({
    status: Status.NOT_SERVING,
  });
  await follower.call(kvService.range, range('k', '', { serializable: true }));
  heal();
  await cluster.clock.advance(200);
  expect((await health.received()).map(({ status }) => status)).toEqual([
    Status.SERVING,
    Status.NOT_SERVING,
    Status.SERVING,
  ]);
  expect(watch.call.finished).toBeUndefined();
});

it('logs that it waits for a stalled disk while it closes', async () => {
  const log = vi.fn();
  cluster = await MemoryCluster.open(3, {}, 1, { ...silentLogger, log });
  leader = await cluster.leader();
  stall(leader);
  beginPut(leader, 'k');
  await cluster.clock.advance(100);
  const closed = leader.member.close();
  await cluster.clock.advance(3100);
  expect(log).toHaveBeenCalledWith(
    'warn',
    'the member is still closing',
    expect.objectContaining({ 'waits-for': 'a WAL sync' }),
  );
  heal();
  await cluster.clock.advance(100);
  await closed;
});

it('a survivor that restarts without a quorum is not healthy in its metrics', async () => {
  const seriesOf = vi.fn<NonNullable<Metrics['seriesOf']>>();
  cluster = await MemoryCluster.open(3, {}, 1, silentLogger, {
    metrics: { ...noMetrics, seriesOf },
  });
  const states = () =>
    seriesOf.mock.calls.findLast(([, name]) => name === 'kv_server_health_state')?.[4]();
  leader = await cluster.leader();
  isolate(leader);
  await leader.restart();
  await cluster.clock.advance(500);
  expect(states()).toContainEqual(['degraded', 1]);
  heal();
  await cluster.clock.advance(3000);
  expect(states()).toContainEqual(['healthy', 1]);
});

it('a single member judges its health rarely while it idles, but sees a stalled disk at once', async () => {
  await open(1);
  using steps = vi.spyOn(HealthMachine.prototype, 'step');
  await cluster.clock.advance(10_200);
  expect(steps.mock.calls.length).toBeLessThanOrEqual(21);
  stall(leader);
  beginPut(leader, 'k');
  await cluster.clock.advance(1100);
  expect(leader.member.health()).toMatchObject({ state: 'degraded', cause: 'disk-stalled' });
});
