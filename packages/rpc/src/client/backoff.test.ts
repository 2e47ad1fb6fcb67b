/** Goal: pauses come only between rounds, and a handshake gets more time only if most of them are slow. */
import { expect, test } from 'vitest';
import { Backoff } from './backoff.js';

const attempt = { triedCount: 1, addressCount: 3, wasSilent: false };

test('pauses after each round, for twice as long up to a limit', () => {
  const backoff = new Backoff(() => 0.5);
  const pausesMs = Array.from({ length: 24 }, () => Math.round(backoff.failed(attempt)));
  expect(pausesMs.slice(0, 6)).toEqual([0, 0, 100, 0, 0, 200]);
  expect(pausesMs.at(-1)).toBe(5_000);
  backoff.reset();
  expect(backoff.failed({ ...attempt, triedCount: 3 })).toBeCloseTo(100);
});

test.each([
  [[true, false, false], 1_000],
  [[true, true, true], 16_000],
])('after four rounds with the silences %j, a handshake has %i ms', (silences, limitMs) => {
  const backoff = new Backoff(() => 0.5);
  for (let round = 0; round < 4; round++)
    for (const wasSilent of silences) backoff.failed({ ...attempt, wasSilent });
  expect(backoff.handshakeMs(3)).toBe(limitMs);
});
