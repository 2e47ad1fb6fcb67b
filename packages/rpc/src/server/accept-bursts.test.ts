import { expect, it } from 'vitest';
import { ACCEPT_BURST_MS, AcceptBursts } from './accept-bursts.js';

/**
 * Runs iterations of one millisecond, of which the first `connections` accept one connection each. Returns the iteration in which work
 * runs that was due in the first one.
 */
function iterationOfWork(connections: number): number {
  const due: (() => void)[] = [];
  let iteration = 1;
  let ranIn = 0;
  const bursts = new AcceptBursts(
    () => iteration,
    (callback) => due.push(callback),
  );
  for (; ranIn === 0; iteration++) {
    if (iteration <= connections) bursts.accepted();
    if (iteration === 1) bursts.after(() => (ranIn = iteration));
    due.shift()?.();
  }
  return ranIn;
}

it('runs work in the first iteration that accepts no connection', () => {
  expect([0, 1, 3].map(iterationOfWork)).toEqual([1, 2, 4]);
});

it('runs work although connections never stop arriving', () => {
  expect(iterationOfWork(Infinity)).toBe(1 + ACCEPT_BURST_MS);
});
