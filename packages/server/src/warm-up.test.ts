/** Goal: the warm-up takes the way of real requests to its end, and leaves nothing behind. */
import { readdirSync } from 'node:fs';
import { expect, it } from 'vitest';
import { warmUpMember } from './warm-up.js';

it('has every put, read and transaction succeed, without a file', async () => {
  const before = readdirSync('.');
  expect(await warmUpMember({ calls: 2000, durationMsMax: 100_000 })).toBe(2000);
  expect(readdirSync('.')).toEqual(before);
});

it('ends when its time is over', async () => {
  expect(await warmUpMember({ calls: Infinity, durationMsMax: 0 })).toBe(0);
});
