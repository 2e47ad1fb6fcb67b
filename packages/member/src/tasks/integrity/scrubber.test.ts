/** Goal: the scrub ends under constant writes, reports only confirmed damage, and shows when it is overdue. Method: a store in memory. */
import { silentLogger } from '@kv/base';
import { MvccError, MvccStore, type Key, type LeaseId } from '@kv/mvcc';
import { MemoryBackend } from '@kv/mvcc/testing';
import { expect, it, vi } from 'vitest';
import { FakeClock, taskMetrics } from '../../testing/index.js';
import { SCRUB_INTERVAL_MS, Scrubber } from './scrubber.js';

const MINUTE_MS = 60_000;

async function start() {
  const backend = new MemoryBackend();
  const store = await MvccStore.open(backend);
  const clock = new FakeClock();
  const write = (count: number): void => {
    const txn = store.begin();
    txn.beginRequest();
    for (let n = 0; n < count; n++) txn.put(`k${n}` as Key, Uint8Array.of(1), 0n as LeaseId);
    txn.endRequest();
    txn.end();
  };
  write(1200);
  clock.every(5000, () => {
    write(20);
  });
  const parts = { store, clock, metrics: taskMetrics(), damaged: vi.fn(), intact: vi.fn() };
  const settings = { logger: silentLogger, intervalMs: SCRUB_INTERVAL_MS, position: () => 0 };
  new Scrubber({ ...parts, ...settings }).start();
  return { ...parts, backend, write };
}

it('ends on a disk that reads more slowly than clients write', async () => {
  const { store, clock, metrics, intact, write } = await start();
  vi.spyOn(store, 'scrubSlice').mockImplementation(async (pass) => {
    await new Promise<void>((resolve) => clock.after(5000, resolve));
    write(600);
    return pass.step();
  });
  await clock.advance(2 * MINUTE_MS);
  expect(intact).toHaveBeenCalledOnce();
  expect(metrics.overdue()).toEqual({});
});

it('is overdue if a pass has not ended after a day', async () => {
  const { store, clock, metrics } = await start();
  vi.spyOn(store, 'scrubSlice').mockReturnValue(new Promise(() => undefined));
  await clock.advance(MINUTE_MS);
  await clock.pause(SCRUB_INTERVAL_MS);
  expect(metrics.overdue()).toEqual({ scrub: 'slow' });
});

it('backs off and is overdue while every read fails, finds no damage, and recovers', async () => {
  const { backend, clock, metrics, damaged, intact } = await start();
  const reads = vi.spyOn(backend, 'scanHeads').mockImplementation(() => {
    throw new MvccError('io', 'EIO');
  });
  await clock.advance(MINUTE_MS);
  expect(metrics.overdue()).toEqual({});
  await clock.advance(5 * MINUTE_MS);
  expect([reads.mock.calls.length, metrics.overdue()]).toEqual([3, { scrub: 'failing' }]);
  reads.mockRestore();
  await clock.advance(2 * MINUTE_MS);
  expect([intact.mock.calls.length, metrics.overdue()]).toEqual([1, {}]);
  expect(damaged).not.toHaveBeenCalled();
});

it('does not report wrong bytes that a second pass does not confirm', async () => {
  const { backend, clock, damaged, intact } = await start();
  vi.spyOn(backend, 'readRecords').mockReturnValueOnce(new Uint8Array(100));
  await clock.advance(MINUTE_MS);
  expect(damaged).not.toHaveBeenCalled();
  expect(intact).toHaveBeenCalledOnce();
});
