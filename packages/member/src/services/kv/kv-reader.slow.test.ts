/** The limits of long reads: memory, work per step, slow clients, and the status of an abandoned response. */
import type { Key, KeyRange, RangeQuery } from '@kv/mvcc';
import { MemoryBackend } from '@kv/mvcc/testing';
import { RangeResponse, RangeStreamResponse } from '@kv/proto';
import { RpcCode } from '@kv/rpc';
import { describe, expect, it, vi } from 'vitest';
import {
  COMPACTION_HOLD_MS_MAX,
  READER_STALL_MS,
  READER_STALL_MS_MAX,
} from '../../ports/request-limits.js';
import type { RangeCommand, TxnCommand, TxnOp } from '../../requests/command.js';
import { wholeRange } from '../../state/kv.js';
import { FakeStreamCall } from '../../testing/index.js';
import { PartedCall } from '../../testing/parted-call.js';
import { ReaderBench } from '../../testing/reader-bench.js';
import { streamRange } from './range-stream.js';

const MIB = 1024 * 1024;
const ALL: KeyRange = { type: 'all' };
const NOTHING_HELD = { pins: 0, budgetBytes: 0, keptBytes: 0 };

function range(rest: Partial<RangeQuery> = {}): RangeCommand {
  const query = { ...wholeRange(ALL), ...rest };
  return { type: 'range', query, revision: 0, serializable: true, sortKnown: true };
}

function txnOf(success: readonly TxnOp[], compares: TxnCommand['compares'] = []): TxnCommand {
  return { type: 'txn', compares, success, failure: [] };
}

function newCall(room = Infinity): PartedCall {
  const call = new PartedCall(new Uint8Array(0));
  call.room = room;
  return call;
}

function startRange(bench: ReaderBench, command = range(), room = Infinity): PartedCall {
  const call = newCall(room);
  bench.reader.range(call, command, 0);
  return call;
}

function startWrite(bench: ReaderBench, ops: readonly TxnOp[], room = Infinity): PartedCall {
  const txn = bench.store.begin();
  const outcome = bench.execute(txn, txnOf(ops));
  txn.end();
  const call = newCall(room);
  bench.reader.respondToWrite(call, outcome);
  return call;
}

function failure(code: number, message: RegExp): unknown {
  return { type: 'failed', error: { code, message: expect.stringMatching(message) as string } };
}

/** Returns a function that gives the size in bytes of each read from the storage backend so far. */
function watchReads(backend: MemoryBackend): () => number[] {
  const spy = vi.spyOn(backend, 'readRecords');
  return () => spy.mock.results.map(({ value }) => (value as Uint8Array).length);
}

const sum = (numbers: readonly number[]): number => numbers.reduce((a, b) => a + b, 0);
const deleteAll: TxnOp = { type: 'deleteRange', range: ALL, prevKv: true };

describe('reading values', () => {
  it('a page of 4 MB reads its values once', async () => {
    const backend = new MemoryBackend();
    const bench = await ReaderBench.open(256 * MIB, backend);
    bench.fill(500, () => Buffer.alloc(8000));
    const reads = watchReads(backend);
    const call = startRange(bench);
    bench.runSteps();
    expect(call.end).toEqual({ type: 'ok' });
    expect(sum(reads())).toBeLessThan(4_100_000);
  });

  it('a range that is too large to keep reads small values once, also after a restart', async () => {
    let backend = new MemoryBackend();
    let bench = await ReaderBench.open(MIB, backend);
    bench.fill(500, () => Buffer.alloc(1));
    bench.fill(500, () => Buffer.alloc(8000));
    for (let round = 0; round < 2; round++) {
      const reads = watchReads(backend);
      const call = startRange(bench);
      bench.runSteps();
      expect(call.end).toEqual({ type: 'ok' });
      expect(sum(reads())).toBeLessThan(5_500_000);
      await bench.store.checkpoint();
      backend = backend.crash(0);
      bench = await ReaderBench.open(MIB, backend);
    }
  });

  it('a range with too many keys to keep loads each of them once', async () => {
    const backend = new MemoryBackend();
    const before = await ReaderBench.open(256 * MIB, backend);
    before.fill(40_000, () => Buffer.alloc(1));
    await before.store.checkpoint();
    const restarted = backend.crash(0);
    const bench = await ReaderBench.open(256 * MIB, restarted);
    const reads = vi.spyOn(restarted, 'readRecords');
    const call = startRange(bench);
    bench.runSteps();
    expect(call.end).toEqual({ type: 'ok' });
    expect(sum(reads.mock.calls.map(([seqs]) => seqs.length))).toBe(40_000);
  });

  it('small pairs of several steps leave in one write, and are counted until then', async () => {
    const bench = await ReaderBench.open(256 * MIB);
    bench.fill(40_000, () => Buffer.alloc(100));
    const call = startRange(bench);
    bench.runSteps();
    expect(RangeResponse.decode(Buffer.concat(call.parts)).kvs).toHaveLength(40_000);
    for (const { length } of call.parts.slice(0, -1)) expect(length >> 16).toBe(4);
    expect(bench.held).toEqual(NOTHING_HELD);

    const cancelled = startRange(bench);
    while (bench.steps.length > 0 && bench.held.keptBytes === 0) bench.steps.shift()?.();
    expect(cancelled.parts).toEqual([]);
    expect(bench.held.budgetBytes).toBeGreaterThan(bench.held.keptBytes);
    cancelled.cancel();
    expect(bench.held).toEqual(NOTHING_HELD);
  });

  it('large values after many small ones are loaded one at a time, also after a restart', async () => {
    const first = new MemoryBackend();
    const before = await ReaderBench.open(Infinity, first);
    before.fill(320, (n) => Buffer.alloc(n < 300 ? 1 : MIB));
    await before.store.checkpoint();
    const backend = first.crash(0);
    const bench = await ReaderBench.open(MIB, backend);
    const reads = watchReads(backend);
    const call = startRange(bench);
    expect(bench.runSteps()).toBeGreaterThanOrEqual(19);
    expect(call.end).toEqual({ type: 'ok' });
    expect(Math.max(...reads())).toBeLessThan(1.1 * MIB);
    expect(sum(reads())).toBeLessThan(22 * MIB);
  });

  it('128 compares over a range take many steps, and read no values', async () => {
    const backend = new MemoryBackend();
    const bench = await ReaderBench.open(Infinity, backend);
    bench.fill(5000, () => Buffer.alloc(1));
    const reads = watchReads(backend);
    const compare = {
      range: ALL,
      result: 'equal',
      operand: { target: 'version', counter: 1 },
    } as const;
    const call = newCall();
    bench.reader.txn(call, txnOf([], Array(128).fill(compare)), 0);
    expect(bench.runSteps()).toBeGreaterThan(20);
    expect(call.end).toEqual({ type: 'ok' });
    expect(reads()).toEqual([]);
  });
});

describe('memory', () => {
  it.each([
    ['ranges keep their pairs within the budget', 6500, 2 * MIB, 5 * MIB],
    ['lists keep no pairs', 8000, 0, MIB / 4],
  ])('many concurrent %s, and all of them complete', async (_, valueBytes, bytesMin, bytesMax) => {
    const bench = await ReaderBench.open(16 * MIB);
    bench.fill(150, () => Buffer.alloc(valueBytes));
    const calls = Array.from({ length: 40 }, () => startRange(bench));
    let highest = 0;
    for (let step = bench.steps.shift(); step !== undefined; step = bench.steps.shift()) {
      highest = Math.max(highest, bench.budget.usedBytes);
      step();
    }
    expect(highest).toBeGreaterThan(bytesMin);
    expect(highest).toBeLessThan(bytesMax);
    expect(calls.map(({ end }) => end?.type)).toEqual(calls.map(() => 'ok'));
    expect(bench.held).toEqual(NOTHING_HELD);
  });

  it('a sort whose references do not fit is refused, and works with a limit', async () => {
    const bench = await ReaderBench.open(100_000);
    bench.fill(5000, (n) => Buffer.from(String(n % 1000).padStart(20, '0')));
    const refused = startRange(bench, range({ sortTarget: 'value', sortOrder: 'descend' }));
    bench.runSteps();
    expect(refused.end).toMatchObject(
      failure(RpcCode.resourceExhausted, /memory to sort/) as object,
    );
    const limited = startRange(
      bench,
      range({ sortTarget: 'value', sortOrder: 'descend', limit: 2 }),
    );
    bench.runSteps();
    const { kvs } = RangeResponse.decode(limited.response ?? new Uint8Array(0));
    expect(kvs.map(({ key }) => Buffer.from(key).toString())).toEqual(['k00999', 'k01999']);
    expect(bench.held).toEqual(NOTHING_HELD);
  });

  it('above 2 GiB a read is refused as by etcd, and a write reports an unknown outcome', async () => {
    const bench = await ReaderBench.open(MIB);
    bench.fill(17, () => Buffer.alloc(MIB));
    const ranges: TxnOp[] = Array.from({ length: 127 }, () => range());
    const read = newCall();
    bench.reader.txn(read, txnOf(ranges), 0);
    const write = startWrite(bench, [...ranges, deleteAll]);
    bench.runSteps();
    const tooLarge = /^grpc: trying to send message larger than max \(22\d{8} vs\. 2147483647\)$/;
    expect(read.end).toMatchObject(failure(RpcCode.resourceExhausted, tooLarge) as object);
    expect(write.end).toMatchObject(failure(RpcCode.unavailable, /was applied/) as object);
    expect(bench.held).toEqual(NOTHING_HELD);
  });
});

describe('slow clients', () => {
  async function filled(): Promise<ReaderBench> {
    const bench = await ReaderBench.open(MIB);
    bench.fill(100, () => Buffer.alloc(200_000));
    return bench;
  }

  it('a client that reads nothing loses its request and its pin', async () => {
    const bench = await filled();
    const stream = new FakeStreamCall();
    stream.room = 1;
    streamRange(stream, range(), bench.streamPorts);
    const read = startRange(bench, range(), 1);
    const write = startWrite(bench, [deleteAll], 1);
    bench.runSteps();
    bench.compact(bench.store.revision);
    await bench.clock.advance(READER_STALL_MS - 1);
    expect(bench.removeCompacted()).toBe(false);
    await bench.clock.advance(1);
    expect(read.end).toMatchObject(failure(RpcCode.unavailable, /read nothing.* 60 s/) as object);
    expect(stream.finished).toMatchObject(failure(RpcCode.unavailable, /read nothing/) as object);
    expect(write.end).toMatchObject(failure(RpcCode.unavailable, /was applied/) as object);
    expect(bench.removeCompacted()).toBe(true);
    expect(bench.held).toEqual(NOTHING_HELD);
  });

  it("a client that is in nobody's way may seem stalled for ten minutes", async () => {
    const bench = await filled();
    const [slow, stalled] = [startRange(bench, range(), 1), startRange(bench, range(), 1)];
    bench.runSteps();
    await bench.clock.advance(READER_STALL_MS_MAX - 1);
    slow.read();
    bench.runSteps();
    await bench.clock.advance(1);
    expect(stalled.end).toMatchObject(failure(RpcCode.unavailable, /for 600 s/) as object);
    expect(slow.end).toBeUndefined();
  });

  it('a series of clients that trickle cannot hold back compaction for ever', async () => {
    const bench = await filled();
    const calls: PartedCall[] = [];
    let waitedMs = 0;
    do {
      // Each reader is cancelled before it has blocked compaction for long, but the next one has started by then.
      calls.push(startRange(bench, range(), 1));
      calls.at(-4)?.cancel();
      startWrite(bench, [
        {
          type: 'deleteRange',
          range: { type: 'single', key: `k0000${calls.length}` as Key },
          prevKv: false,
        },
      ]);
      bench.compact(bench.store.revision);
      for (const call of calls) call.read();
      bench.runSteps();
      await bench.clock.advance(50_000);
      waitedMs += 50_000;
    } while (!bench.removeCompacted() && waitedMs < 2 * COMPACTION_HOLD_MS_MAX);
    expect(waitedMs).toBe(COMPACTION_HOLD_MS_MAX);
    expect(calls.at(-2)?.end).toMatchObject(failure(RpcCode.unavailable, /held back/) as object);
  });

  it('RangeStream bounds its chunks by bytes', async () => {
    const bench = await filled();
    const stream = new FakeStreamCall();
    streamRange(stream, range(), bench.streamPorts);
    bench.runSteps();
    const counts = stream.received.map(
      (chunk) => RangeStreamResponse.decode(chunk).rangeResponse?.kvs.length,
    );
    expect(counts).toEqual(Array(100).fill(1));
    expect(bench.held).toEqual(NOTHING_HELD);
  });

  it('a snapshot that replaces the store ends reads with an error that is no refusal', async () => {
    const files = new Map<string, Uint8Array>();
    const bench = await ReaderBench.open(
      MIB,
      new MemoryBackend({ readFile: (path) => files.get(path) ?? new Uint8Array(0) }),
    );
    bench.fill(20, () => Buffer.alloc(200_000));
    const write = startWrite(bench, [deleteAll], 1);
    bench.runSteps();
    const chunks: Uint8Array[] = [];
    for await (const chunk of (await bench.store.exportImage()).chunks) chunks.push(chunk);
    const image = Buffer.concat(chunks);
    files.set('image', image);
    await bench.store.install(await bench.store.prepare('image', MemoryBackend.fromImage(image)));
    write.read();
    bench.runSteps();
    expect(write.end).toMatchObject(failure(RpcCode.unavailable, /leader changed/) as object);
    expect(bench.held).toEqual(NOTHING_HELD);
  });
});
