/** Goal: a compaction goes no faster than checkpoints write its changes, and a log that cannot be emptied does not stop it. */
import { expect, it, vi } from 'vitest';
import { noMetrics, silentLogger } from '@kv/base';
import { FakeClock } from '../../testing/time/fake-clock.js';
import { CompactionDriver } from './driver.js';

const MIB = 1024 * 1024;

/** Runs a compaction of 40 slices, each of which adds a quarter of a MiB to the store's log. */
async function compact(checkpoint: (log: { bytes: number }) => void) {
  const clock = new FakeClock();
  const log = { bytes: 0, peakBytes: 0 };
  let slices = 0;
  const store = {
    compactSlice: () => {
      log.peakBytes = Math.max(log.peakBytes, (log.bytes += MIB / 4));
      return ++slices < 40 ? 'more' : 'done';
    },
    checkpoint: vi.fn(() => Promise.resolve(log).then(checkpoint)),
    gate: () => undefined,
    compactRevision: 5,
    size: () => ({ logBytes: log.bytes }),
    work: { removedRecords: 0 },
  };
  const [onError, onIdle] = [vi.fn(), vi.fn()];
  const driver = new CompactionDriver(store as never, clock, {
    pauseMs: 2,
    metrics: noMetrics,
    logger: silentLogger,
    onError,
  });
  driver.start();
  driver.whenRemoved(onIdle);
  await clock.advance(1000);
  const [checkpoints, errors, idle] = [store.checkpoint, onError, onIdle].map(
    ({ mock }) => mock.calls.length,
  );
  return { checkpoints, errors, idle, peakMiB: log.peakBytes / MIB };
}

it('waits for a checkpoint after each mebibyte', async () => {
  expect(await compact((log) => (log.bytes = 0))).toEqual({
    checkpoints: 7,
    errors: 0,
    idle: 1,
    peakMiB: 1.25,
  });
});

it('needs no more checkpoints while a reader keeps the log from being emptied', async () => {
  expect(await compact(() => undefined)).toMatchObject({ checkpoints: 7, idle: 1 });
});

it('reports a failed checkpoint, and stops', async () => {
  const fail = (): void => {
    throw new Error('input/output error');
  };
  expect(await compact(fail)).toMatchObject({ checkpoints: 1, errors: 1, idle: 0 });
});
