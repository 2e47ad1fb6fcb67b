/**
 * Goal: the client's requests and bytes grow no faster than its job, and stay few when many clients want one key. Method: the benchmark's jobs on a
 * store in virtual time, where a busy machine changes no count.
 */
import { Client } from '@kv/client';
import { createTestCluster } from '@kv/testing';
import { expect, onTestFinished, test } from 'vitest';
import { GROWTH_MAX, jobs } from './jobs.js';
import { costOf, REQUESTS_MAX, rivalries, rivalryOf, type Store } from './measure.js';

async function openStore(oneWayMs = 0): Promise<Store> {
  const cluster = await createTestCluster({ members: 1 });
  onTestFinished(() => cluster.close());
  let state = 1;
  const random = (): number => (state = (state * 48_271) % 0x7fff_ffff) / 0x7fff_ffff;
  return {
    admin: await cluster.client(),
    connect: (traffic) => {
      const { transport, ...connection } = cluster.connection();
      const delay = (): Promise<void> =>
        new Promise((resolve) =>
          connection.clock.after(oneWayMs * (0.8 + 0.4 * random()), resolve),
        );
      return Client.open({
        ...connection,
        random,
        transport: traffic.counting(transport, oneWayMs > 0 ? delay : undefined),
      });
    },
    drive: (work) => cluster.waitFor(work),
  };
}

test.each(Object.entries(jobs))('the cost of %s is linear', async (_name, job) => {
  const store = await openStore();
  const usual = await costOf(store, job, job.usualSize);
  const large = await costOf(store, job, 10 * job.usualSize);
  expect(large.requests / usual.requests).toBeLessThanOrEqual(GROWTH_MAX);
  expect(large.bytes / usual.bytes).toBeLessThanOrEqual(GROWTH_MAX);
});

test.each(Object.entries(rivalries))(
  'with 64 clients, one %s takes few requests',
  async (name, act) => {
    // Writers take seconds to spread out after their common start. A wait queue costs the same from the beginning.
    const forMs = ['lock', 'permit'].includes(name) ? 200 : 4_000;
    const { requests } = await rivalryOf(await openStore(2), act, 64, forMs);
    expect(requests).toBeLessThanOrEqual(REQUESTS_MAX);
  },
);
