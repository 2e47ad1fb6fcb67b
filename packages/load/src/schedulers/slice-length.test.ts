import { describe, expect, it } from 'vitest';
import { BULK_SLICE_MS, SLICE_MS } from '../iteration/slices.js';
import type { WorkKind } from '../queue/fair-queue.js';
import { COMPARISON_PERIOD_MS, SliceLength, STAY_SHORT_MS } from './slice-length.js';

const peer = (port: number) => ({ address: `10.0.0.1:${port}` });

/** Each request gets a new `Peer` object, as in the JSON gateway. */
function afterRequests(counts: number[], kind: WorkKind = 'write') {
  const length = new SliceLength();
  length.update(0);
  for (const [port, count] of counts.entries()) {
    for (let i = 0; i < count; i++) length.count(kind, peer(port));
  }
  length.update(COMPARISON_PERIOD_MS);
  return length;
}

/** Returns for each period whether the slices after it are long. `countsOf` gives the requests of each connection. */
function bulkAfter(periods: number, countsOf: (period: number) => number[]) {
  const length = new SliceLength();
  length.update(0);
  return Array.from({ length: periods }, (_, period) => {
    for (const [port, count] of countsOf(period).entries()) {
      for (let i = 0; i < count; i++) length.count('write', peer(port));
    }
    length.update((period + 1) * COMPARISON_PERIOD_MS);
    return length.isBulk;
  });
}

const SECOND = STAY_SHORT_MS / COMPARISON_PERIOD_MS;

describe('a bulk load', () => {
  it('is interrupted for only one period by a single request', () => {
    const bulk = bulkAfter(6, (period) => [5000, period === 2 ? 1 : 0]);
    expect(bulk).toEqual([true, true, false, true, true, true]);
  });

  it.each([1, 4, 15])('yields to a client that sends a request every %i periods', (every) => {
    const last = 6 * every;
    const bulk = bulkAfter(last + SECOND + 1, (period) => [
      1000,
      period <= last && period % every === 0 ? 1 : 0,
    ]);
    expect(bulk.slice(4 * every, -1)).not.toContain(true);
    expect(bulk.at(-1)).toBe(true);
  });

  it('yields to a connection that was busy and has become light', () => {
    const bulk = bulkAfter(6, (period) => [1000, period < 2 ? 1000 : 2]);
    expect(bulk).toEqual([true, true, true, false, false, false]);
  });

  it('continues while the periods cut through the bursts of equal connections', () => {
    const bulk = bulkAfter(40, (period) =>
      Array.from({ length: 100 }, (_, port) =>
        period === 0 ? 20 : ([0, 1, 20, 40, 10][(port + period) % 5] ?? 0),
      ),
    );
    expect(bulk).not.toContain(false);
  });
});

describe.each(['write', 'short'] as const)('the length of a slice of %s work', (kind) => {
  it.each([[[5000]], [[100, 60, 130]]])('is long after the requests %j', (counts) => {
    expect(afterRequests(counts, kind).ms).toBe(BULK_SLICE_MS);
  });

  it('is short beside a connection that sends little', () => {
    expect(afterRequests([5000, 3], kind).ms).toBe(SLICE_MS);
  });

  it('is short at once when a new connection joins a busy one, and long again if it sends as much', () => {
    const length = afterRequests([5000], kind);
    for (let i = 0; i < 100; i++) length.count(kind, peer(0));
    expect(length.ms).toBe(BULK_SLICE_MS);
    length.count(kind, peer(1));
    expect(length.ms).toBe(SLICE_MS);
    for (let i = 0; i < 100; i++) length.count(kind, peer(1));
    length.update(2 * COMPARISON_PERIOD_MS);
    expect(length.ms).toBe(BULK_SLICE_MS);
  });

  it('stays long while many connections take turns with single requests', () => {
    const length = afterRequests([1, 1, 2, 1], kind);
    length.count(kind, peer(4));
    expect(length.ms).toBe(BULK_SLICE_MS);
  });

  it('is short at once after a request of another kind on the same connection', () => {
    const length = afterRequests([5000], kind);
    length.count(kind === 'write' ? 'short' : 'write', peer(0));
    expect(length.ms).toBe(SLICE_MS);
    length.update(2 * COMPARISON_PERIOD_MS);
    expect(length.ms).toBe(SLICE_MS);
  });

  it('is short at once after a step of a long request', () => {
    const length = afterRequests([5000], kind);
    length.noteOtherWork();
    expect(length.ms).toBe(SLICE_MS);
  });
});
