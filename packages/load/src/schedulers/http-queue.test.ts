/**
 * Tests that HTTP work takes a bounded part of each event-loop iteration and is shared fairly between clients. The
 * steps advance a fake clock.
 */
import { setImmediate as iteration } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { HTTP_SLICE_MS } from '../iteration/slices.js';
import { DIRECT_STEPS_MAX, HttpQueue, type HttpWorkKind } from './http-queue.js';

function setUp() {
  const clock = { nowMs: 0 };
  const queue = new HttpQueue(() => clock.nowMs);
  const done: string[] = [];
  /** Runs a step of one millisecond. Its work happens several microtasks after the queue has scheduled it. */
  const step = async (
    kind: HttpWorkKind,
    remoteAddress: string,
    signal = new AbortController().signal,
  ) => {
    await queue.turn(kind, { remoteAddress, signal });
    for (let n = 0; n < 5; n += 1) await Promise.resolve();
    clock.nowMs += 1;
    done.push(remoteAddress);
  };
  return { clock, queue, done, step };
}

it('a flood gets its share of each iteration, and a health check does not wait behind it', async () => {
  const { done, step } = setUp();
  const flood = Array.from({ length: 100 }, (_, n) => step('diagnostics', `flood:${String(n)}`));
  await iteration();
  await iteration();
  expect(done).toHaveLength(2 * HTTP_SLICE_MS);
  await step('health', 'probe:1');
  expect(done.indexOf('probe:1')).toBeLessThanOrEqual(3 * HTTP_SLICE_MS);
  await Promise.all(flood);
});

it('machines take turns, and so do the connections of a machine', async () => {
  const { done, step } = setUp();
  const order = ['a:1', 'a:1', 'a:1', 'a:2', 'a:3', 'b:1', 'b:1'];
  await Promise.all(order.map((address) => step('bulk', address)));
  expect(done).toEqual(['a:1', 'b:1', 'a:2', 'b:1', 'a:3', 'a:1', 'a:1']);
});

it('a job that has begun finishes before the next one begins', async () => {
  const { queue, done, step } = setUp();
  const job = async (address: string): Promise<void> => {
    await step('diagnostics', address);
    await queue.nextTurn('diagnostics');
    done.push(address);
  };
  await Promise.all([job('a:1'), job('a:2')]);
  expect(done).toEqual(['a:1', 'a:1', 'a:2', 'a:2']);
});

it('small steps run at once until their number or their time is used up', async () => {
  const { clock, queue } = setUp();
  let count = 0;
  while (queue.mayRunNow('requests')) count += 1;
  expect(count).toBe(DIRECT_STEPS_MAX);
  await iteration();
  expect([queue.mayRunNow('requests'), queue.mayRunNow('bulk')]).toEqual([true, false]);
  clock.nowMs += HTTP_SLICE_MS;
  expect(queue.mayRunNow('requests')).toBe(false);
});

it('a client that leaves gives up its position', async () => {
  const { done, step } = setUp();
  const gone = new AbortController();
  const [left, stayed] = [step('bulk', 'a:1', gone.signal), step('bulk', 'a:1')];
  gone.abort(new Error('the client is gone'));
  await expect(left).rejects.toThrow('gone');
  await stayed;
  expect(done).toEqual(['a:1']);
});
