// Goal: reclaiming is paced, stops when it must, and tells a full disk from a failed store. Method: a scripted store on a fake clock.
import type { Logger } from '@kv/base';
import { MvccError } from '@kv/mvcc';
import { expect, it, vi } from 'vitest';
import { taskMetrics } from '../../testing/overdue-tasks.js';
import { FakeClock } from '../../testing/time/fake-clock.js';
import { Reclaimer, type ReclaimerParts } from './reclaimer.js';

function setUp(tickMs = 1000) {
  const clock = new FakeClock();
  const [step, fail, log] = [vi.fn(() => Promise.resolve()), vi.fn(), vi.fn<Logger['log']>()];
  const closing = new AbortController();
  const isCorrupt = vi.fn(() => false);
  const revision = 1 as ReclaimerParts['store']['compactRevision'];
  const store = {
    failure: undefined as MvccError | undefined,
    compactRevision: revision,
    finishedCompactRevision: revision,
    work: { putBytes: 0, removedRecords: 0 },
    packIndexSlice: vi.fn((): 'more' | 'done' => 'done'),
    size: () => ({ bytes: 1e9, inUseBytes: 1e6, logBytes: 0 }),
    fileBytes: () => 1e9,
    isFileGone: () => false,
    async *shrink() {
      for (;;) {
        await step();
        yield;
      }
    },
  };
  const logger = { log } as unknown as Logger;
  const metrics = taskMetrics();
  const reclaimer = new Reclaimer({
    store,
    clock,
    logger,
    metrics,
    signal: closing.signal,
    isCorrupt,
    collectGarbage: undefined,
    fail,
  });
  clock.every(tickMs, () => {
    if (!closing.signal.aborted) reclaimer.tick(clock.monotonicMs());
  });
  return { clock, store, step, fail, log, closing, isCorrupt, metrics };
}

it('packs the index once after records have been removed', async () => {
  const { clock, store } = setUp();
  store.fileBytes = () => 1e6;
  await clock.advance(2000);
  expect(store.packIndexSlice).not.toHaveBeenCalled();
  store.work.removedRecords++;
  store.packIndexSlice.mockReturnValueOnce('more').mockReturnValueOnce('more');
  await clock.advance(5000);
  expect(store.packIndexSlice).toHaveBeenCalledTimes(3);
});

it.each(['closes', 'is corrupt'])(
  'pauses between steps, and stops when the member %s',
  async (event) => {
    const { clock, step, closing, isCorrupt } = setUp();
    await clock.advance(3022);
    expect(step).toHaveBeenCalledTimes(5);
    if (event === 'closes') closing.abort();
    else isCorrupt.mockReturnValue(true);
    await clock.advance(10_000);
    expect(step).toHaveBeenCalledTimes(5);
  },
);

it.each([
  { putBytes: 0, steps: 10 },
  { putBytes: 1, steps: 2 },
])(
  'takes $steps long steps a second beside puts of $putBytes bytes',
  async ({ putBytes, steps }) => {
    const { clock, store, step } = setUp();
    step.mockImplementation(async () => {
      store.work.putBytes += putBytes;
      await new Promise<void>((resolve) => clock.after(10, resolve));
    });
    await clock.advance(3990);
    expect(step).toHaveBeenCalledTimes(steps);
  },
);

it('tries again a minute after a full disk, and stops the member only if the store has failed', async () => {
  const { clock, store, step, fail, log } = setUp();
  step.mockRejectedValue(new MvccError('disk-full', 'no room'));
  await clock.advance(60_000);
  expect(log).toHaveBeenLastCalledWith('warn', 'failed to shrink the store', { error: 'no room' });
  expect([step.mock.calls.length, fail.mock.calls.length]).toEqual([1, 0]);
  step.mockImplementation(() => Promise.reject((store.failure = new MvccError('io', 'sync'))));
  await clock.advance(10_000);
  expect(fail).toHaveBeenCalledExactlyOnceWith(store.failure);
});

it.each([
  ['slow', 25, () => new Promise<void>(() => undefined)],
  ['no-space', 2, () => Promise.reject(new MvccError('disk-full', 'no room'))],
])('is overdue as %s after %i hours, and still packs the index', async (cause, hours, work) => {
  const { clock, store, step, metrics } = setUp(600_000);
  step.mockImplementation(work);
  for (let hour = 0; hour < hours; hour++) {
    expect(metrics.overdue()).toEqual({});
    store.work.putBytes++;
    store.work.removedRecords++;
    await clock.advance(3_600_000);
  }
  expect(metrics.overdue()).toEqual({ shrink: cause });
  expect(store.packIndexSlice).toHaveBeenCalledTimes(hours);
});

it('is not overdue after a failure if writes have used up the free space', async () => {
  const { clock, store, step, metrics } = setUp(60_000);
  step.mockRejectedValue(new Error('input/output error'));
  await clock.advance(600_000);
  store.size = () => ({ bytes: 1e9, inUseBytes: 1e9, logBytes: 0 });
  await clock.advance(7_200_000);
  expect(metrics.overdue()).toEqual({});
});
