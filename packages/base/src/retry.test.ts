import { expect, it } from 'vitest';
import { retry } from './retry.js';

/** Returns an operation that fails until the attempt with this number. */
const succeedingAt =
  (last: number) =>
  (count: number): Promise<number> =>
    count < last ? Promise.reject(new Error(`attempt ${count}`)) : Promise.resolve(count);

it('returns the first result without consulting the policy', async () => {
  expect(await retry(succeedingAt(1), () => expect.unreachable())).toBe(1);
});

it('gives the policy each error with the number of its attempt', async () => {
  const seen: unknown[] = [];
  const result = await retry(succeedingAt(3), (error, count) => {
    seen.push([String(error), count]);
  });
  expect(result).toBe(3);
  expect(seen).toEqual([
    ['Error: attempt 1', 1],
    ['Error: attempt 2', 2],
  ]);
});

it('gives up with the error that the policy throws', async () => {
  const result = retry(succeedingAt(9), (error, count) => {
    if (count === 2) throw error;
  });
  await expect(result).rejects.toThrow('attempt 2');
});

it('makes the next attempt only after the pause, also if an attempt throws synchronously', async () => {
  const events: string[] = [];
  const paused = (count: number): Promise<void> =>
    new Promise((resolve) => {
      setImmediate(() => {
        events.push(`pause ${count}`);
        resolve();
      });
    });
  const attempt = (count: number): void => {
    events.push(`attempt ${count}`);
    if (count < 3) throw new Error('not yet');
  };
  await retry(attempt, (_, count) => paused(count));
  expect(events).toEqual(['attempt 1', 'pause 1', 'attempt 2', 'pause 2', 'attempt 3']);
});
