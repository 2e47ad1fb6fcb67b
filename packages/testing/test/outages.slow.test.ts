/**
 * Goal: the recipes survive outages without a restart. Method: a few minutes of `outages.ts`, which simulates hours
 * when it is run by itself.
 */
import { expect, test } from 'vitest';
import { createTestCluster } from '../src/index.js';
import { lockViolations } from './application.js';
import { liveThrough } from './outages.js';

test(
  'locks, elections, caches, services and queues work after outages',
  { timeout: 120_000 },
  async () => {
    expect(await liveThrough(4, 3)).toEqual([]);
  },
);

test('who writes without the lock, or after it went to somebody else, is found in the history', async () => {
  await using cluster = await createTestCluster({ members: 1 });
  const client = await cluster.client();
  const first = await client.lock('shop/lock');
  await first.put('shop/till', `${first.token} first`);
  await first.release();
  await using second = await client.lock('shop/lock');
  await second.put('shop/till', `${second.token} second`);
  expect(await lockViolations(client)).toEqual([]);
  const { revision } = await client.kv.put('shop/till', `${first.token} first`);
  expect(await lockViolations(client)).toEqual([
    `revision ${revision}: "${first.token} first" wrote, and ${second.token} had the lock`,
  ]);
});
