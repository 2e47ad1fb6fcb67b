/**
 * Large lists from an SQLite file are byte for byte those of the simple encoding, whichever thread reads their values. Writes, compactions,
 * defragmentations and snapshots come between their steps. The other thread is late, busy or declines, and clients stall or leave.
 */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fixedThenNewSeeds } from '@kv/harness/campaign';
import { SqliteBackend } from '@kv/mvcc';
import { runRangeQuery } from '@kv/mvcc/internal';
import type { Key, LeaseId, ReadView, Revision } from '@kv/mvcc';
import { responsePlanReader } from '@kv/mvcc/response-plan';
import { RangeResponse, RangeStreamResponse } from '@kv/proto';
import { RpcCode } from '@kv/rpc';
import type { PartialReply, StreamCall } from '@kv/rpc';
import { afterAll, expect, it } from 'vitest';
import { READER_STALL_MS } from '../../ports/request-limits.js';
import type { RangeCommand } from '../../requests/command.js';
import { wholeRange } from '../../state/kv.js';
import { FakeUnaryCall, seededRandom } from '../../testing/index.js';
import { ReaderBench } from '../../testing/reader-bench.js';
import { encodeResponse, responseSize } from './kv-encode.js';
import { streamRange } from './range-stream.js';

const KEYS = 500;
const BUDGET_BYTES = 64_000_000;
const folder = mkdtempSync(join(tmpdir(), 'kv-lists-'));
afterAll(() => {
  rmSync(folder, { recursive: true, force: true });
});

interface Plan {
  readonly plan: Uint8Array;
  readonly byteLength: number;
  readonly onAnswer: (isSent: boolean) => void;
}

/** A call of either kind, with the transport's rules for plans. The test decides when its thread works and when its client reads. */
class ListCall extends FakeUnaryCall implements PartialReply {
  readonly parts: Uint8Array[] = [];
  plan: Plan | undefined;
  readonly writePlan: PartialReply['writePlan'];
  #missingBytes = Infinity;
  #isBlocked = false;
  #onDrain: () => void = () => undefined;

  constructor(acceptsPlan: (() => boolean) | undefined) {
    super(new Uint8Array(0));
    this.writePlan =
      acceptsPlan &&
      ((plan, byteLength, onAnswer) => {
        expect([this.plan, this.#isBlocked]).toEqual([undefined, false]);
        expect(byteLength).toBeLessThan(this.#missingBytes);
        if (!acceptsPlan()) return false;
        this.plan = { plan, byteLength, onAnswer };
        this.#isBlocked = true;
        return true;
      });
  }

  get asStream(): StreamCall {
    const end = (): void => {
      expect(this.plan).toBeUndefined();
      this.reply(new Uint8Array(0));
    };
    return new Proxy(this, {
      get: (call, name): unknown => {
        const value: unknown = name === 'end' ? end : Reflect.get(call, name);
        return typeof value === 'function' ? value.bind(call) : value;
      },
    }) as unknown as StreamCall;
  }

  replyInParts(byteLength: number): PartialReply {
    this.#missingBytes = byteLength;
    return this;
  }

  write(part: Uint8Array): boolean {
    expect(this.plan).toBeUndefined();
    // Only the counters that end a response do not wait for the client.
    if (this.#isBlocked) expect(part.length).toBeLessThan(10);
    this.#queue(part);
    if (this.#missingBytes === 0) this.reply(Buffer.concat(this.parts));
    this.#isBlocked ||= part.length > 64 * 1024;
    return !this.#isBlocked;
  }

  onDrain(callback: () => void): void {
    this.#onDrain = callback;
  }

  /** Returns whether a plan was sent. */
  carryOut(read: (plan: Uint8Array, into: Uint8Array) => boolean): boolean {
    const { plan } = this;
    if (plan === undefined || this.end !== undefined) return false;
    const bytes = new Uint8Array(plan.byteLength);
    const isSent = read(plan.plan, bytes);
    if (isSent) this.#queue(bytes);
    this.plan = undefined;
    plan.onAnswer(isSent);
    return isSent;
  }

  read(): void {
    if (!this.#isBlocked || this.plan !== undefined || this.end !== undefined) return;
    this.#isBlocked = false;
    this.#onDrain();
  }

  #queue(bytes: Uint8Array): void {
    this.parts.push(bytes);
    this.#missingBytes -= bytes.length;
  }
}

/** Returns the one response that the chunks of a stream add up to. */
function joined(chunks: readonly Uint8Array[]): Uint8Array {
  const responses = chunks.map((chunk) => RangeStreamResponse.decode(chunk).rangeResponse);
  const kvs = responses.flatMap((response) => response?.kvs ?? []);
  return RangeResponse.encode(RangeResponse.create({ ...responses.at(-1), kvs })).finish();
}

async function run(seed: number, hasThread: boolean): Promise<{ whole: number; plans: number }> {
  const random = seededRandom(seed);
  const path = join(folder, `${seed}-${hasThread}`);
  const bench = await ReaderBench.open(BUDGET_BYTES, await SqliteBackend.open(path));
  await using store = bench.store;
  const keyOf = (n: number): Key => `k${String(n).padStart(5, '0')}` as Key;
  const value = (): Buffer =>
    Buffer.alloc(random(50) === 0 ? random(200_000) : random(9000), String(random(1e9)));
  const write = (count: number): void => {
    const txn = store.begin();
    for (let n = 0; n < count; n++) {
      const key = keyOf(random(KEYS));
      txn.beginRequest();
      if (random(8) === 0) txn.deleteRange({ type: 'single', key });
      else txn.put(key, value(), 0n as LeaseId);
      txn.endRequest();
    }
    txn.end();
  };
  const calls: { call: ListCall; expected: Buffer; isStream: boolean }[] = [];
  const list = (): void => {
    const range = { type: 'range', start: keyOf(random(100)), end: keyOf(KEYS) } as const;
    const query = { ...wholeRange(range), limit: random(2) * random(KEYS) };
    const revision = Math.max(2, store.compactRevision, store.revision - random(2) * random(50));
    const command: RangeCommand = {
      type: 'range',
      query,
      revision,
      serializable: true,
      sortKnown: true,
    };
    const result = runRangeQuery(store.read(revision as Revision) as ReadView, query);
    const outcome = { type: 'range', revision: store.revision, ...result } as const;
    const expected = encodeResponse(bench.headers, outcome, responseSize(bench.headers, outcome));
    const call = new ListCall(hasThread ? () => random(10) > 0 : undefined);
    const isStream = random(2) === 0;
    calls.push({ call, expected, isStream });
    if (isStream)
      streamRange(call.asStream, command, { ...bench.streamPorts, chunkBytes: 300_000 });
    else bench.reader.range(call, command, 0);
  };
  const installSnapshot = async (): Promise<void> => {
    const chunks: Uint8Array[] = [];
    for await (const chunk of (await store.exportImage()).chunks) chunks.push(Buffer.from(chunk));
    const copy = `${path}.received`;
    writeFileSync(copy, Buffer.concat(chunks));
    await store.install(await store.prepare(copy, await SqliteBackend.openImage(copy)));
  };
  const read = responsePlanReader();
  const otherClients = bench.budget.open({ client: 't', what: 'ballast', shed: () => undefined });
  const seen = { whole: 0, plans: 0 };
  bench.fill(KEYS, value);
  await store.checkpoint();

  for (let n = 1; n <= 900; n++) {
    const action = random(200);
    const open = calls.filter(({ call }) => call.end === undefined);
    const some = open[random(open.length)]?.call;
    if (n === 450) await installSnapshot();
    else if (action < 6 || open.length === 0) list();
    else if (action < 14) write(1 + random(20));
    else if (action < 17) await store.checkpoint();
    else if (action < 19) bench.compact(Math.max(store.compactRevision + 1, store.revision - 9));
    else if (action < 23) bench.removeCompacted();
    else if (action < 24) await store.defragment();
    else if (action < 25) some?.cancel();
    else if (action < 29) otherClients.hold(random(4) === 0 ? 0.8 * BUDGET_BYTES : 0);
    else if (action < 30) await bench.clock.advance(random(3) === 0 ? READER_STALL_MS : 1000);
    else if (action < 35) some?.carryOut(() => false);
    else if (action < 80) seen.plans += Number(some?.carryOut(read) ?? false);
    else if (action < 130) some?.read();
    else for (const step of bench.steps.splice(random(bench.steps.length), 3)) step();
  }
  otherClients.close();
  for (let turns = 0; calls.some(({ call }) => call.end === undefined); turns++) {
    expect(turns, 'every list ends').toBeLessThan(1000);
    for (const { call } of calls) {
      seen.plans += Number(call.carryOut(read));
      call.read();
    }
    await bench.clock.settle();
    bench.runSteps();
  }

  for (const { call, expected, isStream } of calls) {
    if (call.end?.type === 'failed') expect(call.end.error.code).toBe(RpcCode.unavailable);
    if (call.end?.type === 'ok') {
      seen.whole++;
      expect(
        expected.equals(isStream ? joined(call.parts) : (call.response ?? expected.subarray(1))),
      ).toBe(true);
    } else if (!isStream) {
      const received = Buffer.concat(call.parts);
      expect(expected.subarray(0, received.length).equals(received)).toBe(true);
    }
  }
  expect(bench.held).toEqual({ pins: 0, budgetBytes: 0, keptBytes: 0 });
  expect(bench.removeCompacted()).toBe(true);
  return seen;
}

it.each(fixedThenNewSeeds(1, 3).flatMap((seed) => [[seed, false] as const, [seed, true] as const]))(
  'lists equal those built in memory (seed %d, with an I/O thread: %s)',
  async (seed, hasThread) => {
    const { whole, plans } = await run(seed, hasThread);
    expect(whole).toBeGreaterThan(0);
    expect(plans > 0).toBe(hasThread);
  },
  120_000,
);

it('counts the bytes of a plan until the other thread has made them', async () => {
  const bench = await ReaderBench.open(
    BUDGET_BYTES,
    await SqliteBackend.open(join(folder, 'held')),
  );
  await using store = bench.store;
  bench.fill(KEYS, () => Buffer.alloc(8000));
  await store.checkpoint();
  const call = new ListCall(() => true);
  const query = wholeRange({ type: 'all' });
  bench.reader.range(
    call,
    { type: 'range', query, revision: 0, serializable: true, sortKnown: true },
    0,
  );
  bench.runSteps();
  const { byteLength = Infinity } = call.plan ?? {};
  const before = bench.held.budgetBytes;
  expect(before).toBeGreaterThan(byteLength);
  call.carryOut(responsePlanReader());
  bench.runSteps();
  expect(bench.held.budgetBytes).toBeLessThan(before - byteLength);

  // The client reads nothing, and holds back a compaction.
  bench.fill(1, () => Buffer.alloc(1));
  bench.compact(store.revision);
  await bench.clock.advance(READER_STALL_MS);
  expect(call.end).toMatchObject({ type: 'failed', error: { code: RpcCode.unavailable } });
  expect(bench.held).toEqual({ pins: 0, budgetBytes: 0, keptBytes: 0 });
});

it('a stream sends small chunks and no plans while other clients use much of the budget', async () => {
  const backend = await SqliteBackend.open(join(folder, 'modest'));
  const bench = await ReaderBench.open(BUDGET_BYTES, backend);
  await using store = bench.store;
  bench.fill(KEYS, () => Buffer.alloc(8000));
  await store.checkpoint();
  const query = wholeRange({ type: 'all' });
  const command = {
    type: 'range',
    query,
    revision: 0,
    serializable: true,
    sortKnown: true,
  } as const;
  const stream = (): { plans: number; bytesMax: number } => {
    const call = new ListCall(() => true);
    streamRange(call.asStream, command, { ...bench.streamPorts, chunkBytes: 1_500_000 });
    let plans = 0;
    while (call.end === undefined) {
      plans += Number(call.carryOut(responsePlanReader()));
      call.read();
      bench.runSteps();
    }
    return { plans, bytesMax: Math.max(...call.parts.map(({ length }) => length)) };
  };
  const alone = stream();
  expect(alone.plans).toBeGreaterThan(0);
  expect(alone.bytesMax).toBeGreaterThan(1_000_000);
  bench.budget.open({ client: 't', what: 'ballast', shed: () => undefined }).hold(BUDGET_BYTES / 3);
  const beside = stream();
  expect(beside.plans).toBe(0);
  expect(beside.bytesMax).toBeLessThan(150_000);
});

it("the streams of a client that starts to read late stay within an I/O thread's part of the budget", async () => {
  const bench = await ReaderBench.open(BUDGET_BYTES / 8);
  const threadBytes = bench.budget.limitBytes / 2;
  bench.budget.setThreadLimit(threadBytes);
  bench.fill(4, () => Buffer.alloc(100_000));
  const query = wholeRange({ type: 'all' });
  const command = {
    type: 'range',
    query,
    revision: 0,
    serializable: true,
    sortKnown: true,
  } as const;
  // This account stands for the connection in the other thread.
  const connection = bench.budget.open({ client: 't', what: 'responses', shed: () => undefined });
  const calls: ListCall[] = [];
  const unreadBytes = (): number =>
    calls.flatMap(({ parts }) => parts).reduce((bytes, { length }) => bytes + length, 0);
  const runSteps = (): void => {
    connection.hold(unreadBytes());
    for (let step = bench.steps.shift(); step !== undefined; step = bench.steps.shift()) {
      step();
      connection.hold(unreadBytes());
    }
    expect(unreadBytes()).toBeLessThan(threadBytes);
  };
  for (let n = 0; n < 50; n++) {
    const call = new ListCall(undefined);
    calls.push(call);
    streamRange(call.asStream, command, bench.streamPorts);
    runSteps();
  }
  const waitingBytes = unreadBytes();
  for (let second = 0; second < 3; second++) {
    await bench.clock.advance(1000);
    runSteps();
  }
  // One stream has continued in each second, so that a full budget starves no client.
  expect(Math.round((unreadBytes() - waitingBytes) / 100_000)).toBe(3);

  while (calls.some(({ end }) => end === undefined)) {
    for (const call of calls) {
      call.parts.length = 0;
      call.read();
    }
    connection.hold(0);
    await bench.clock.advance(0);
    runSteps();
  }
  expect(calls.filter(({ end }) => end?.type === 'failed')).toEqual([]);
});
