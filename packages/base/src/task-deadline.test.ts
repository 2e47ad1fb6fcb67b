/** Goal: a task is overdue only after its deadline, with the last cause, and only in the term in which the work was owed. */
import { beforeEach, expect, it } from 'vitest';
import { TaskDeadline } from './task-deadline.js';

let nowMs: number;
let term: number | undefined;
let deadline: TaskDeadline;

beforeEach(() => {
  [nowMs, term] = [0, 1];
  deadline = new TaskDeadline('scrub', { clock: { monotonicMs: () => nowMs } }, () => term);
});

it('keeps the first deadline through retries, and forgets the cause after a success', () => {
  deadline.expectWithin(10);
  deadline.failed('no-memory');
  nowMs = 9;
  deadline.expectWithin(10);
  expect(deadline.overdue).toBeUndefined();
  nowMs = 10;
  expect(deadline.overdue).toBe('no-memory');
  deadline.clear();
  expect(deadline.overdue).toBeUndefined();
  deadline.expectWithin(0);
  expect(deadline.overdue).toBe('slow');
});

it.each([undefined, 2])('drops the deadline when the term becomes %s', (next) => {
  deadline.expectWithin(0);
  deadline.failed();
  term = next;
  expect(deadline.overdue).toBeUndefined();
  deadline.expectWithin(10);
  expect(deadline.overdue).toBeUndefined();
  nowMs = 10;
  expect(deadline.overdue).toBe(next && 'slow');
});
