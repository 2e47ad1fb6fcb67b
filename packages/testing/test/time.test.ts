/**
 * Goal: ten virtual minutes take milliseconds, and leases expire as they would in ten real ones. Method: one client,
 * and the clock.
 */
import { expect, test } from 'vitest';
import { createTestCluster } from '../src/index.js';

test('a lease of ten minutes ends when they have passed, and not before', async () => {
  await using cluster = await createTestCluster();
  const client = await cluster.client();
  const lease = await client.lease.grant(600);
  await client.kv.put('session', 'here', { lease: lease.id });
  await cluster.advance('9m59s');
  expect((await client.kv.get('session')).count).toBe(1);
  await cluster.advance('3s');
  expect((await client.kv.get('session')).count).toBe(0);
  expect(cluster.nowMs).toBe(602_000);
});

test('time stands still: calls take none of it', async () => {
  await using cluster = await createTestCluster();
  const client = await cluster.client();
  const beganMs = cluster.nowMs;
  for (let n = 0; n < 20; n++) await client.kv.put(`key/${n}`, 'value');
  expect(cluster.nowMs).toBe(beganMs);
});

test('a job runs when the virtual date reaches its `runAt`', async () => {
  const startDate = new Date('2031-05-04T10:00:00Z');
  await using cluster = await createTestCluster({ startDate });
  expect(cluster.date.getTime()).toBe(startDate.getTime() + cluster.nowMs);
  const queue = (await cluster.client()).queue('mail');
  const runAt = new Date('2031-05-04T10:02:00Z');
  await queue.add('reminder', { runAt });
  const job = await cluster.waitFor(queue.take(), '3m');
  expect(job.text()).toBe('reminder');
  expect(cluster.date.toISOString().slice(0, 19)).toBe('2031-05-04T10:02:00');
});

test('the date starts at 2026 by default, and an invalid one is refused', async () => {
  await using cluster = await createTestCluster();
  expect(cluster.date.toISOString().slice(0, 16)).toBe('2026-01-01T00:00');
  for (const startDate of [new Date(NaN), new Date(-1), '2031-05-04' as never])
    expect(() => createTestCluster({ startDate })).toThrow(/option startDate/);
});
