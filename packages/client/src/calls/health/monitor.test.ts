/** Goal: calls leave a frozen member, and no member that is only slow. Method: three scripted members on a manual clock. */
import { idempotencyService, IdempotencySinceResponse } from '@kv/proto/idempotency';
import { kvService, PutRequest, RangeRequest } from '@kv/proto/kv';
import { leaseService } from '@kv/proto/lease';
import { maintenanceService } from '@kv/proto/maintenance';
import { PROBE_REQUEST } from '@kv/proto/probe';
import { watchService } from '@kv/proto/watch';
import { PulledStream, type CallOptions, type Channel, type Endpoint } from '@kv/rpc/client';
import { expect, onTestFinished, test } from 'vitest';
import { ManualClock } from '../../../test/manual-clock.js';
import { pause } from '../clock.js';
import { RawClient } from '../raw.js';

const nothing = (): void => undefined;

class ScriptedMember implements Channel {
  readonly endpoint: Endpoint;
  readonly isReady = true;
  readonly lastError = undefined;
  readonly close = nothing;
  heardCount = 0;
  frozenUntilMs = 0;
  readMs = 0;
  requests: { readonly path: string; readonly metadata: CallOptions['metadata'] }[] = [];
  readonly #clock: ManualClock;

  constructor(endpoint: Endpoint, clock: ManualClock) {
    this.endpoint = endpoint;
    this.#clock = clock;
  }

  got(method: string): CallOptions['metadata'][] {
    return this.requests
      .filter(({ path }) => path.endsWith(method))
      .map(({ metadata }) => metadata);
  }

  whenReady(): Promise<void> {
    return Promise.resolve();
  }

  async unary(
    path: string,
    request: Uint8Array,
    { metadata, signal }: CallOptions,
  ): Promise<Uint8Array> {
    // Probes are no attempts of a call.
    if (request !== PROBE_REQUEST) this.requests.push({ path, metadata });
    await pause(this.frozenUntilMs - this.#clock.nowMs, signal, this.#clock);
    if (path === kvService.range.path) await pause(this.readMs, signal, this.#clock);
    const { since } = idempotencyService;
    if (path !== since.path) return new Uint8Array(0);
    return since.response.encode(
      IdempotencySinceResponse.create({ receivedKey: 'probe', since: '1' }),
    );
  }

  stream(_: string, { signal }: CallOptions): PulledStream {
    return new PulledStream(signal, {
      send: nothing,
      finish: nothing,
      cancel: nothing,
      consumed: nothing,
    });
  }
}

interface Scene {
  readonly clock: ManualClock;
  readonly raw: RawClient;
  /** The member that gets the next call. */
  readonly first: ScriptedMember;
  readonly members: readonly ScriptedMember[];
  readonly counts: (method: string) => number[];
}

const read = (raw: RawClient): Promise<unknown> => raw.call(kvService.range, RangeRequest.create());
const write = (raw: RawClient): Promise<unknown> => raw.call(kvService.put, PutRequest.create());

function observed(work: Promise<unknown>): { state: string } {
  const seen = { state: 'open' };
  work.then(
    () => (seen.state = 'done'),
    (error: unknown) => (seen.state = (error as { code: string }).code),
  );
  return seen;
}

async function setUp(exactlyOnce = true): Promise<Scene> {
  const clock = new ManualClock();
  const members: ScriptedMember[] = [];
  const channel = (endpoint: Endpoint): Channel => {
    const member = new ScriptedMember(endpoint, clock);
    members.push(member);
    return member;
  };
  const endpoints = ['a:1', 'b:1', 'c:1'];
  const raw = await RawClient.open({
    endpoints,
    transport: { channel },
    clock,
    exactlyOnce,
    timeoutMs: Infinity,
  });
  onTestFinished(() => raw.close());
  await Promise.all(endpoints.map(() => write(raw)));
  for (const member of members) member.requests = [];
  const [first] = members as [ScriptedMember];
  return {
    clock,
    raw,
    first,
    members,
    counts: (method) => members.map((each) => each.got(method).length),
  };
}

test('a read leaves a frozen member, and no timer is left afterwards', async () => {
  const { clock, raw, first, counts } = await setUp();
  first.frozenUntilMs = 60_000;
  const call = observed(read(raw));
  await clock.advance(600);
  expect([call.state, counts('Range')]).toEqual(['done', [1, 1, 0]]);
  await clock.advance(300);
  expect(clock.timerCount).toBe(0);
});

test('a write leaves it as a retry under the same key', async () => {
  const { clock, raw, first, members } = await setUp();
  first.frozenUntilMs = 60_000;
  const call = observed(write(raw));
  await clock.advance(600);
  expect(call.state).toBe('done');
  expect(members[1]?.got('Put')).toEqual([
    [...first.got('Put').flat(), ['idempotency-retry', 'true']],
  ]);
});

test('a write that still waits for its since leaves as a first attempt', async () => {
  const { clock, raw, first, members, counts } = await setUp();
  await clock.advance(6_000);
  first.frozenUntilMs = 60_000;
  const call = observed(write(raw));
  await clock.advance(600);
  expect([call.state, counts('Put')]).toEqual(['done', [0, 1, 0]]);
  expect(members[1]?.got('Put').flat(2)).not.toContain('idempotency-retry');
});

test('a write without a key stays, and no other goes there until the member is back', async () => {
  const { clock, raw, first } = await setUp(false);
  first.frozenUntilMs = 60_000;
  const call = observed(write(raw));
  for (let second = 1; second < 60; second++) {
    await clock.advance(1_000);
    await write(raw);
  }
  expect([call.state, first.got('Put').length]).toEqual(['open', 1]);
  await clock.advance(1_000);
  for (let n = 0; n < 3; n++) await write(raw);
  expect([call.state, first.got('Put').length]).toEqual(['done', 2]);
});

test.each([
  ['a watch', (raw: RawClient) => raw.stream(watchService.watch), 'connectionLost'],
  [
    'a stream of renewals',
    (raw: RawClient) => raw.stream(leaseService.leaseKeepAlive),
    'connectionLost',
  ],
  ['a snapshot', (raw: RawClient) => raw.stream(maintenanceService.snapshot), 'open'],
  [
    'a watch that names its endpoint',
    (raw: RawClient) => raw.stream(watchService.watch, { endpoint: 'a:1' }),
    'open',
  ],
])('%s that is idle when its member freezes', async (_, open, state) => {
  const { clock, raw, first } = await setUp();
  const stream = observed((await open(raw))[Symbol.asyncIterator]().next());
  await clock.advance(60_000);
  expect(stream.state).toBe('open');
  expect(first.got('Check').length).toBeLessThan(20);
  first.frozenUntilMs = 120_000;
  await clock.advance(5_000);
  expect(stream.state).toBe(state);
});

test('slow reads stay with a member that responds to checks, and share those checks', async () => {
  const { clock, raw, first, counts } = await setUp();
  first.readMs = 9_000;
  const calls = observed(Promise.all(Array.from({ length: 9 }, () => read(raw))));
  await clock.advance(9_000);
  expect([calls.state, counts('Range'), counts('Check')]).toEqual(['done', [3, 3, 3], [5, 0, 0]]);
});

test('a read that outlasts the first attempt completes in the second, without a further connection', async () => {
  const { clock, raw, members, counts } = await setUp();
  for (const member of members) member.readMs = 15_000;
  const call = observed(read(raw));
  await clock.advance(25_000);
  expect([call.state, counts('Range')]).toEqual(['done', [1, 1, 0]]);
});

test('nothing is repeated when all members pause, even if one comes back last', async () => {
  const { clock, raw, first, members, counts } = await setUp();
  for (const member of members) member.frozenUntilMs = member === first ? 3_200 : 3_000;
  const call = observed(read(raw));
  await clock.advance(4_000);
  expect([call.state, counts('Range'), counts('Check')]).toEqual(['done', [1, 0, 0], [1, 1, 1]]);
});

test('after a pause of the client itself, no verdict comes before it has read its sockets', async () => {
  const { clock, raw, first, counts } = await setUp();
  first.frozenUntilMs = 60_000;
  observed(read(raw));
  await clock.advance(100);
  clock.nowMs += 900;
  await clock.advance(0);
  expect(counts('Check')).toEqual([0, 0, 0]);
  await clock.advance(250);
  expect(counts('Check')).toEqual([1, 0, 0]);
});

test('a member from which bytes arrive is not frozen', async () => {
  const { clock, raw, first, counts } = await setUp();
  first.frozenUntilMs = 5_000;
  const call = observed(read(raw));
  for (; clock.nowMs < 5_000; first.heardCount++) await clock.advance(100);
  expect([call.state, counts('Range')]).toEqual(['done', [1, 0, 0]]);
});
