import { describe, expect, it } from 'vitest';
import type { WorkKind } from './client-queues.js';
import {
  BULK_SLICE_MS,
  COMPARISON_PERIOD_MS,
  SLICE_MS,
  SliceLength,
  STAY_SHORT_MS,
} from './slice-length.js';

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

describe.each(['write', 'short'] as const)('the length of a slice of %s work', (kind) => {
  it.each([[[5000]], [[100, 60, 130]]])('is long after the requests %j', (counts) => {
    expect(afterRequests(counts, kind).ms).toBe(BULK_SLICE_MS);
  });

  it('is short beside a connection that sends little, until a while after it has gone', () => {
    const length = afterRequests([5000, 3], kind);
    expect(length.ms).toBe(SLICE_MS);
    length.update(STAY_SHORT_MS);
    expect(length.ms).toBe(SLICE_MS);
    length.update(COMPARISON_PERIOD_MS + STAY_SHORT_MS);
    expect(length.ms).toBe(BULK_SLICE_MS);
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
