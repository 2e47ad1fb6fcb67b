/**
 * Goal: timers come out in order, whatever was cancelled or postponed. Method: run random sequences of operations, and
 * compare with a sorted list.
 */
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { TimerQueue, type QueuedTimer } from './timer-queue.js';

type Step =
  { readonly add: number } | { readonly cancel: number } | { readonly postpone: number } | 'take';

const step: fc.Arbitrary<Step> = fc.oneof(
  { weight: 12, arbitrary: fc.record({ add: fc.integer({ min: 0, max: 20 }) }) },
  { weight: 8, arbitrary: fc.record({ cancel: fc.nat() }) },
  { weight: 4, arbitrary: fc.constant('take' as const) },
  { weight: 1, arbitrary: fc.record({ postpone: fc.integer({ min: 0, max: 20 }) }) },
);

test('timers come out as from a sorted list', () => {
  fc.assert(
    fc.property(fc.array(step, { minLength: 100, maxLength: 400 }), (steps) => {
      const queue = new TimerQueue<QueuedTimer>();
      let model: { dueMs: number; readonly timer: QueuedTimer }[] = [];
      steps.forEach((each, order) => {
        if (each === 'take') {
          model.sort((a, b) => a.dueMs - b.dueMs || a.timer.order - b.timer.order);
          expect(queue.take()).toBe(model.shift()?.timer);
        } else if ('add' in each) {
          const timer = { dueMs: each.add, order, cancelled: false };
          queue.add(timer);
          model.push({ dueMs: each.add, timer });
        } else if ('postpone' in each) {
          queue.postpone(each.postpone);
          for (const entry of model) entry.dueMs = Math.max(entry.dueMs, each.postpone);
        } else {
          const cancelled = model[each.cancel % Math.max(1, model.length)];
          if (cancelled !== undefined) queue.cancel(cancelled.timer);
          model = model.filter((other) => other !== cancelled);
        }
        expect(queue.size).toBe(model.length);
      });
    }),
  );
});
