import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { systemClock } from './clock.js';
import { PeriodicTask } from './periodic-task.js';

let task: PeriodicTask;
const advance = (ms: number): Promise<unknown> => vi.advanceTimersByTimeAsync(ms);

beforeEach(() => {
  vi.useFakeTimers();
  task = new PeriodicTask(systemClock);
});
afterEach(() => vi.useRealTimers());

/** Returns work whose runs last until `finish` is called. */
function slowWork(): { work: () => Promise<void>; finish: () => void } {
  let finish = (): void => undefined;
  const work = vi.fn(() => new Promise<void>((resolve) => (finish = resolve)));
  return {
    work,
    finish: () => {
      finish();
    },
  };
}

it('runs at the end of each period, and not at once', async () => {
  const work = vi.fn();
  task.every(100, work);
  await advance(99);
  expect(work).toHaveBeenCalledTimes(0);
  await advance(201);
  expect(work).toHaveBeenCalledTimes(3);
  expect(task.isBusy).toBe(false);
});

it('skips the periods that end during a run, and keeps its rhythm', async () => {
  const { work, finish } = slowWork();
  task.every(100, work);
  await advance(350);
  expect(work).toHaveBeenCalledTimes(1);
  finish();
  await advance(49);
  expect(work).toHaveBeenCalledTimes(1);
  await advance(1);
  expect(work).toHaveBeenCalledTimes(2);
});

it('skips the periods that end while it is postponed', async () => {
  const work = vi.fn();
  task.every(100, work);
  task.postponeBy(250);
  await advance(300);
  expect(work).toHaveBeenCalledTimes(1);
});

it('needs no timer if its owner polls it', async () => {
  const { work, finish } = slowWork();
  expect(task.isDue).toBe(true);
  const running = task.run(work);
  expect(task.isDue).toBe(false);
  finish();
  await running;
  task.postponeBy(100);
  expect([task.isDue, vi.getTimerCount()]).toEqual([false, 0]);
  await advance(100);
  expect(task.isDue).toBe(true);
});

it('has only the timer that it was given last', async () => {
  const [first, second] = [vi.fn(), vi.fn()];
  task.every(10, first);
  task.after(100, second);
  expect(task.isScheduled).toBe(true);
  await advance(1000);
  expect([first.mock.calls.length, second.mock.calls.length]).toEqual([0, 1]);
  expect(task.isScheduled).toBe(false);
});

it('lets a run choose the pause before the next', async () => {
  const startMs = performance.now();
  const times: number[] = [];
  const work = (): void => {
    times.push(performance.now() - startMs);
    task.after(10 * 2 ** times.length, work);
  };
  task.after(10, work);
  await advance(100);
  expect(times).toEqual([10, 30, 70]);
});

it('can start again after a stop, but not after it is closed', async () => {
  const work = vi.fn();
  task.every(10, work);
  task.stop();
  expect(vi.getTimerCount()).toBe(0);
  task.every(10, work);
  await advance(10);
  task.close();
  task.every(10, work);
  task.after(10, work);
  expect([work.mock.calls.length, vi.getTimerCount()]).toEqual([1, 0]);
});

it('lets its owner wait for the run that was in progress when it closed', async () => {
  const { work, finish } = slowWork();
  task.after(10, work);
  await advance(10);
  task.close();
  expect(task.isBusy).toBe(true);
  finish();
  await task.running;
  expect(task.isBusy).toBe(false);
});

it('passes on the error of a run, and is due again', async () => {
  await expect(task.run(() => Promise.reject(new Error('failed')))).rejects.toThrow('failed');
  expect(task.isDue).toBe(true);
});

it.each(['every', 'after'] as const)(
  'does not fire %s at once for a delay of a month',
  async (method) => {
    const work = vi.fn();
    task[method](31 * 86_400_000, work);
    await advance(1000);
    expect(work).toHaveBeenCalledTimes(0);
  },
);
