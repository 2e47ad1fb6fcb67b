/** Goal: only a busy store gets a writer thread. Method: feed the rule with steady rates, and see when it first wants one. */
import { expect, it } from 'vitest';
import { WriteLoad } from './write-load.js';

const MIB = 2 ** 20;

/** Returns the bytes that were written before a thread was wanted, or undefined if none was within an hour. */
function bytesUntilThread(commitsPerSecond: number, bytesPerCommit: number) {
  const load = new WriteLoad(4 * MIB);
  for (let n = 1; n <= 3600 * commitsPerSecond; n++) {
    load.written(bytesPerCommit);
    if (load.committed((1000 * n) / commitsPerSecond)) return n * bytesPerCommit;
  }
  return undefined;
}

it('wants no thread for the writes of an idle Kubernetes', () => {
  expect(bytesUntilThread(10, 8192)).toBe(undefined);
});

it('wants a thread for many small transactions, once enough has been written', () => {
  expect(bytesUntilThread(1000, 256)).toBe(4 * MIB);
});

it('wants a thread for few large transactions', () => {
  expect(bytesUntilThread(0.5, MIB)).toBe(4 * MIB);
});

it('is calm only after a period with few transactions and few bytes', () => {
  const load = new WriteLoad(4 * MIB);
  const isCalmAfter = (commits: number, bytesPerCommit: number): boolean => {
    for (let n = 0; n < commits; n++) {
      load.written(bytesPerCommit);
      load.committed(n);
    }
    return load.isCalm();
  };
  expect([isCalmAfter(1000, 10), isCalmAfter(10, MIB), isCalmAfter(10, 8192)]).toEqual([
    false,
    false,
    true,
  ]);
});
