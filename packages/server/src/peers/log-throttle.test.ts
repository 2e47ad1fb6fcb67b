/**
 * Tests that a repeated log message is written at once and then every ten minutes, and that the number of remembered
 * messages is bounded.
 */
import { expect, it } from 'vitest';
import { FakeClock } from '@kv/member/testing';
import { LogThrottle } from './log-throttle.js';

it('each is due at once, and again ten minutes later', async () => {
  const clock = new FakeClock();
  const lines = new LogThrottle(clock);
  expect([lines.isDue('a'), lines.isDue('b'), lines.isDue('a')]).toEqual([true, true, false]);
  await clock.advance(10 * 60_000 - 1);
  expect(lines.isDue('a')).toBe(false);
  await clock.advance(1);
  expect([lines.isDue('a'), lines.isDue('a')]).toEqual([true, false]);
});

it('a sender that makes up many keys cannot fill the memory', () => {
  const lines = new LogThrottle(new FakeClock());
  for (let n = 0; n < 64; n++) lines.isDue(n.toString());
  expect(lines.isDue('0')).toBe(false);
  expect(lines.isDue('64')).toBe(true);
  // Reaching the limit has made the throttle forget the earlier keys.
  expect(lines.isDue('0')).toBe(true);
});
