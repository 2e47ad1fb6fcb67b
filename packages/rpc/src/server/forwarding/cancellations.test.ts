import { setImmediate as nextIteration } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { CANCELLATIONS_PER_ITERATION, Cancellations } from './cancellations.js';

function cancelling(count: number) {
  const cancellations = new Cancellations();
  const cancelled: number[] = [];
  for (let n = 0; n < count; n++) cancellations.add({ cancel: () => cancelled.push(n) });
  return { cancellations, cancelled };
}

it('cancels a bounded number of calls in each iteration, and each call once', async () => {
  const { cancelled } = cancelling(3 * CANCELLATIONS_PER_ITERATION);
  for (const iterations of [1, 2, 3, 3]) {
    expect(cancelled).toHaveLength(iterations * CANCELLATIONS_PER_ITERATION);
    await nextIteration();
  }
  expect(new Set(cancelled).size).toBe(cancelled.length);
});

it('cancels a waiting call for each new one, and all of them when it is flushed', () => {
  const { cancellations, cancelled } = cancelling(1000);
  cancellations.makeRoom();
  expect(cancelled).toHaveLength(CANCELLATIONS_PER_ITERATION + 1);
  cancellations.flush();
  expect(cancelled).toHaveLength(1000);
});

it('marks a call as orphaned while its cancellation waits', () => {
  const { cancellations, cancelled } = cancelling(CANCELLATIONS_PER_ITERATION);
  const call = { isOrphaned: false, cancel: () => cancelled.push(-1) };
  cancellations.add(call);
  expect([call.isOrphaned, cancelled.includes(-1)]).toEqual([true, false]);
  cancellations.flush();
});
