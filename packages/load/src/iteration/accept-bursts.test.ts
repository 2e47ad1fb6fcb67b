import { expect, it } from 'vitest';
import { ACCEPT_BURST_MS, AcceptBursts, Arrivals } from './accept-bursts.js';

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

const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

it('starts a single connection after one event-loop iteration', async () => {
  const begun: number[] = [];
  new Arrivals<number>(4, (arrived) => begun.push(arrived)).add(1);
  expect(begun).toEqual([]);
  await expect.poll(() => begun, { interval: 1 }).toEqual([1]);
});

it('holds connections back while more arrive, then starts a few per iteration', async () => {
  const begun: number[] = [];
  const mostAtOnce: number[] = [];
  const arrivals = new Arrivals<number>(4, (arrived) => begun.push(arrived));
  for (let at = 0; at < 10; at += 1) {
    arrivals.add(at);
    expect(begun).toEqual([]);
    await turn();
  }
  for (let before = begun.length; begun.length < 10; before = begun.length) {
    await turn();
    mostAtOnce.push(begun.length - before);
  }
  expect(begun).toEqual([0, 1, 2, 3, 4, 5, 6, 7, 8, 9]);
  expect(Math.max(...mostAtOnce)).toBe(4);
});

it('starts connections that have waited long, even while more arrive', async () => {
  const begun: number[] = [];
  const arrivals = new Arrivals<number>(4, (arrived) => begun.push(arrived));
  for (let at = 0; begun.length === 0; at += 1) {
    arrivals.add(at);
    await turn();
  }
  expect(begun).toContain(0);
});
