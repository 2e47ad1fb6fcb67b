/** A long list of keys is encoded once if the memory budget has room for it, and otherwise a second time while it is sent. */
import type { FixedView } from '@kv/mvcc';
import { runRangeQuery } from '@kv/mvcc/internal';
import { afterEach, expect, it, vi } from 'vitest';
import type { RangeCommand } from '../../requests/command.js';
import { wholeRange } from '../../state/kv.js';
import { PartedCall } from '../../testing/parted-call.js';
import { ReaderBench } from '../../testing/reader-bench.js';
import { encodeResponse, responseSize } from './kv-encode.js';

const KEYS = 20_000;
const NOTHING_HELD = { pins: 0, budgetBytes: 0, keptBytes: 0 };

afterEach(() => {
  vi.restoreAllMocks();
});

/** Starts a list whose client has read nothing yet. */
async function startList(budgetBytes: number, options: Partial<RangeCommand['query']> = {}) {
  const bench = await ReaderBench.open(budgetBytes);
  const { store, headers } = bench;
  bench.fill(KEYS, (n) => Uint8Array.of(n));
  const query = { ...wholeRange({ type: 'all' }), keysOnly: true, ...options };
  const result = runRangeQuery(store.readNewest(), query);
  const outcome = { type: 'range', revision: store.revision, ...result } as const;
  const expected = encodeResponse(headers, outcome, responseSize(headers, outcome));
  const keyRun = vi.spyOn(Object.getPrototypeOf(store.fixView()) as FixedView, 'keyRun');
  const encodedKeys = (): number =>
    keyRun.mock.calls.reduce((sum, [group]) => sum + group.seqs.length, 0);
  const call = new PartedCall(new Uint8Array(0));
  call.room = 1;
  const command = { query, revision: 0, serializable: true, sortKnown: true };
  bench.reader.range(call, { type: 'range', ...command }, 0);
  bench.runSteps();
  return { bench, call, expected, encodedKeys };
}

it.each<[string, number, Partial<RangeCommand['query']>, number]>([
  ['once', 64_000_000, {}, KEYS],
  ['once with a limit', 64_000_000, { limit: 19_000 }, 19_000],
  ['once in descending order', 64_000_000, { sortOrder: 'descend' }, KEYS],
  ['twice if the budget has room for only a part', 1_000_000, {}, 2 * KEYS],
])('encodes each key %s', async (_, budgetBytes, options, encodings) => {
  const { bench, call, expected, encodedKeys } = await startList(budgetBytes, options);
  bench.fill(100, () => Uint8Array.of(1));
  while (call.end === undefined) {
    call.read();
    bench.runSteps();
  }
  expect(call.response && expected.equals(call.response)).toBe(true);
  expect(encodedKeys()).toBe(encodings);
  expect(bench.held).toEqual(NOTHING_HELD);
});

it('counts the keys that wait for a slow client, and releases them when it leaves', async () => {
  const { bench, call, expected } = await startList(64_000_000);
  const unsentBytes = expected.length - Buffer.concat(call.parts).length;
  expect(unsentBytes).toBeGreaterThan(0);
  expect(bench.held.budgetBytes).toBeGreaterThan(unsentBytes);
  expect(bench.held.keptBytes).toBeLessThan(2 * unsentBytes);
  call.cancel();
  expect(bench.held).toEqual(NOTHING_HELD);
});
