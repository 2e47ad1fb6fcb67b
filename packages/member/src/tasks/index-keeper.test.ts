/** Goal: the index file is written when it is of use, a failure harms nothing, and a stop waits for it only for a bounded time. */
import { expect, it, vi } from 'vitest';
import { silentLogger } from '@kv/base';
import { taskMetrics } from '../testing/overdue-tasks.js';
import { FakeClock } from '../testing/time/fake-clock.js';
import { IndexKeeper, type IndexKeeperParts } from './index-keeper.js';

function setUp() {
  const clock = new FakeClock();
  const store = {
    needsIndexFile: true,
    compactRevision: 5,
    finishedCompactRevision: 5,
    saveIndexFile: vi.fn((_: AbortSignal) => {
      store.needsIndexFile = false;
      return Promise.resolve(true);
    }),
  };
  const metrics = taskMetrics();
  const keeper = new IndexKeeper({
    store: store as unknown as IndexKeeperParts['store'],
    clock,
    logger: silentLogger,
    metrics,
  });
  keeper.start();
  return { clock, store, keeper, metrics };
}

it('saves once a compaction has finished, and not again while the file is current', async () => {
  const { clock, store, keeper } = setUp();
  store.compactRevision = 9;
  await clock.advance(20_000);
  expect(store.saveIndexFile).not.toHaveBeenCalled();
  store.finishedCompactRevision = 9;
  await clock.advance(20_000);
  await keeper.close();
  expect(store.saveIndexFile).toHaveBeenCalledOnce();
});

it('spends little time on new records, and more after a compaction', async () => {
  const { clock, store } = setUp();
  store.saveIndexFile.mockImplementation(
    () =>
      new Promise((resolve) =>
        clock.after(1000, () => {
          resolve(true);
        }),
      ),
  );
  await clock.advance(300_000);
  expect(store.saveIndexFile).toHaveBeenCalledTimes(2);
  store.compactRevision = store.finishedCompactRevision = 9;
  await clock.advance(10_000);
  expect(store.saveIndexFile).toHaveBeenCalledTimes(3);
});

it('tries again a minute after a failure', async () => {
  const { clock, store } = setUp();
  store.saveIndexFile.mockRejectedValueOnce(new Error('no space left on device'));
  await clock.advance(60_000);
  expect(store.needsIndexFile).toBe(true);
  await clock.advance(10_000);
  expect(store.needsIndexFile).toBe(false);
});

it('saves at a stop, even during a compaction, and gives up after 20 s', async () => {
  const { clock, store, keeper } = setUp();
  store.compactRevision = 9;
  store.saveIndexFile.mockImplementation(
    (signal) =>
      new Promise((_, reject) => {
        signal.addEventListener('abort', () => {
          reject(new Error('stopped'));
        });
      }),
  );
  const closed = vi.fn();
  void keeper.close()?.then(closed);
  await clock.advance(19_000);
  expect([store.saveIndexFile.mock.calls.length, closed.mock.calls.length]).toEqual([1, 0]);
  await clock.advance(1000);
  expect(closed).toHaveBeenCalled();
});

it.each(['slow', 'failing'])(
  'is overdue while the disk is %s, and writes keep the file outdated',
  async (cause) => {
    const { clock, store, metrics } = setUp();
    if (cause === 'failing') store.saveIndexFile.mockRejectedValue(new Error('permission denied'));
    else
      store.saveIndexFile.mockImplementation(() =>
        new Promise<void>((resolve) => clock.after(3_750_000, resolve)).then(() => true),
      );
    await clock.advance(3_700_000);
    expect(metrics.overdue()).toEqual({ 'index-file': cause });
    store.saveIndexFile.mockResolvedValue(true);
    await clock.advance(100_000);
    expect(metrics.overdue()).toEqual({});
  },
);
