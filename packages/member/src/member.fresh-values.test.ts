/** Goal: a member holds a large fresh value once, in its log, and still serves it after the log has dropped it. Method: a cluster in memory. */
import { MvccStore } from '@kv/mvcc';
import { kvService, RangeRequest } from '@kv/proto';
import { logBlockOf } from '@kv/wire';
import { expect, it, onTestFinished, vi } from 'vitest';
import { at, openWatched } from '../test/watched-cluster.js';
import { put } from './testing/index.js';

it.each([2000, 100_000])('applies values of %i bytes from the blocks of the log', async (bytes) => {
  const { cluster, leader } = await openWatched(3, { snapshotCatchupEntries: 2 });
  onTestFinished(() => {
    vi.restoreAllMocks();
  });
  const begin = vi.spyOn(MvccStore.prototype, 'begin');
  await leader.call(kvService.put, put('first', 'v'));
  const puts = vi.spyOn(Object.getPrototypeOf(at(begin.mock.results, 0).value), 'put');
  await cluster.clock.advance(100);
  puts.mockClear();
  const valueOf = (n: number): string => String(n).padEnd(bytes, String(n % 10));
  for (let n = 0; n < 12; n++) {
    await at(cluster.members, n % 3).call(kvService.put, put(`k${n}`, valueOf(n)));
  }
  await cluster.clock.advance(100);
  const shared = puts.mock.calls.filter(([, value]) => logBlockOf(value as Uint8Array));
  expect(shared).toHaveLength(3 * 12);
  for (const member of cluster.members) {
    for (let n = 0; n < 12; n++) {
      const request = RangeRequest.create({ key: Buffer.from(`k${n}`) });
      const { kvs } = await member.call(kvService.range, request);
      expect(Buffer.from(at(kvs, 0).value).toString()).toBe(valueOf(n));
    }
  }
});
