/** Goal: the random part of a retry's delay never makes it early, also at the longest delay. */
import { expect, test } from 'vitest';
import { retryDelayMs } from './retries.js';

test.each([
  [290, 1, 300],
  [300, 1, 300],
  [2, 20, 300],
  [3_600, 20, 86_400],
  [86_400, 1, 86_400],
  [200_000, 1, 200_000],
])(
  'with a first delay of %i s, the retry after attempt %i waits %i s',
  (first, attempt, seconds) => {
    const delayMs = retryDelayMs({ retryDelaySeconds: first }, attempt, undefined, 0.99);
    expect(delayMs).toBe(seconds * 1_000);
  },
);
