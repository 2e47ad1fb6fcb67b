/**
 * Goal: after `writeInThread`, no read or transaction waits for the writer thread, and reads are right however far it lags.
 * Method: the test holds back the thread's messages, and compares every kind of read with a database that has no such thread.
 */
import { Buffer } from 'node:buffer';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { runSeed } from '@kv/harness/campaign';
import { RequestThread } from '@kv/threads';
import { afterEach, expect, it, onTestFinished, vi } from 'vitest';
import { bytes, copyDatabase, scratch } from '../../../test/scratch.js';
import { SqliteBackend } from './sqlite-backend.js';
import { WriterHost } from './writer-host.js';

const { path } = scratch();

afterEach(() => {
  vi.restoreAllMocks();
});

async function openStalled() {
  const backend = await SqliteBackend.open(path());
  expect(backend.writeInThread()).toBe(backend.gate());
  await backend.gate();
  const held: (() => void)[] = [];
  const send = Reflect.get(RequestThread.prototype, 'send') as (request: unknown) => void;
  vi.spyOn(RequestThread.prototype, 'send').mockImplementation(function (this: unknown, request) {
    held.push(send.bind(this, request));
  });
  vi.spyOn(WriterHost.prototype, 'finish').mockImplementation(() =>
    expect.unreachable('it blocks'),
  );
  const release = (count = Infinity): void => {
    for (const deliver of held.splice(0, count)) deliver();
  };
  onTestFinished(() => {
    release();
    return backend.close();
  });
  return { backend, release };
}

const text = (data: Uint8Array | undefined) => data && Buffer.from(data).toString();
const headOf = (seq: number): Uint8Array => bytes(`<${seq}>`);

/** Returns the results of all kinds of reads from `at` on, in pages of `count`. */
function readAll(backend: SqliteBackend, at = 0, count = 1000): unknown {
  const scan = (method: 'scanHeads' | 'scanRecords', from: number): string => {
    const found = text(backend[method](from, count, 1e6)) ?? '';
    return found && found + scan(method, Number(/(\d+)>v?$/.exec(found)?.[1]) + 1);
  };
  const { formats } = backend;
  return [
    scan('scanHeads', at),
    scan('scanRecords', at),
    text(backend.readRecord(at)),
    text(backend.readRecords([at + 2, at, at + 1])),
    backend
      .bucketNames()
      .map((name) => [
        name,
        [undefined, bytes(String(at % 9))].map((after) =>
          backend.scanRows(name, after, count).map(({ key, value }) => [text(key), text(value)]),
        ),
      ]),
    formats.current,
    formats.current > 1 && [formats.findTime(at % 30), formats.scanTimes((at % 30) - 1, count)],
  ];
}

it(`reads see every change, and a crash leaves a committed state (KV_SEED=${runSeed})`, async () => {
  let state = runSeed >>> 0;
  const random = (bound: number): number => {
    state = (Math.imul(state, 0x0019_660d) + 0x3c6e_f35f) >>> 0;
    return Math.floor((state / 2 ** 32) * bound);
  };
  const { backend, release } = await openStalled();
  const model = SqliteBackend.inMemory();
  const both = [backend, model];
  let seq = 0;
  let durable = readAll(model);
  for (let round = 1; round <= 150; round++) {
    for (const each of both) each.begin();
    for (let step = 0; step < 8; step++) {
      const [kind, at, span] = [random(10), random(++seq), random(8)];
      const row = [`b${span % 3}`, bytes(String(at % (span % 3 === 0 ? 1 : 9)))] as const;
      for (const each of both) {
        const { formats } = each;
        if (kind < 3) each.appendRecord(seq, headOf(seq), bytes('v'));
        else if (kind === 3) each.deleteRecords(at, at + span);
        else if (kind === 4) each.deleteRecords(seq - span, seq - span + (at % 5));
        else if (kind === 5) each.writeRow(...row, headOf(seq));
        else if (kind === 6) each.deleteRow(...row);
        else if (formats.current < 2 + round / 150) formats.raise(formats.current + 1);
        else if (kind === 7) formats.deleteTimes(at % 30, (at % 30) + span);
        else formats.writeTime({ timeMs: at % 30, revision: seq, checksum: 0 });
      }
      const page = [Math.max(0, seq - random(100)), 1 + random(5)] as const;
      expect(readAll(backend, ...page)).toEqual(readAll(model, ...page));
    }
    const end = random(10) === 0 ? 'rollback' : 'commit';
    for (const each of both) each[end]();
    expect(readAll(backend)).toEqual(readAll(model));
    // For half of each period, the thread writes nothing. In the other half, it races with the reads.
    if (round % 30 === 15) {
      const copy = path();
      copyDatabase(backend.name, copy);
      const survivor = await SqliteBackend.open(copy);
      expect(readAll(survivor)).toEqual(durable);
      await survivor.close();
    } else if (round % 30 > 15) release(random(4));
    else if (round % 30 === 0) {
      release();
      await backend.checkpoint();
      durable = readAll(model);
    }
  }
  await model.close();
}, 60_000);

it.each([
  ['large', 1024 * 1024, 8],
  ['small', 1, 256],
])('applies backpressure to %s transactions', async (_, size, limit) => {
  const { backend, release } = await openStalled();
  let count = 0;
  while (backend.gate() === undefined && count <= limit) {
    backend.begin();
    backend.appendRecord(++count, headOf(count), new Uint8Array(size));
    backend.commit();
  }
  expect(count).toBe(limit);
  expect(await Promise.race([backend.gate(), nextTurn('waits')])).toBe('waits');
  release();
  await backend.checkpoint();
  expect(backend.gate()).toBeUndefined();
});

it('commits a transaction of several messages as a whole, and defragments in the thread', async () => {
  const { backend, release } = await openStalled();
  const keys = Array.from({ length: 9000 }, (_, n) => headOf(n));
  backend.begin();
  for (const key of keys) backend.writeRow('b', key, key);
  backend.commit();
  release();
  await backend.checkpoint();
  expect(backend.scanRows('b', undefined, 10_000)).toHaveLength(keys.length);
  const full = backend.size().bytes;
  backend.begin();
  for (const key of keys) backend.deleteRow('b', key);
  backend.commit();
  release(2);
  expect(backend.bucketNames()).toEqual([]);
  release();
  expect(await backend.reclaimInThread(1)).toBe('more');
  backend.begin();
  backend.appendRecord(1, headOf(1), new Uint8Array(full / 2));
  expect(backend.size().bytes).toBeLessThan(full);
  backend.rollback();
  expect(await backend.reclaimInThread(1000)).toBe('done');
  expect(backend.size().bytes).toBeLessThan(full / 4);
});
