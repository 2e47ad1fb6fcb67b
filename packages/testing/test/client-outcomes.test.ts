/**
 * Tests the recipes with a write that fails although it is applied, at once or much later.
 * Promise: honest
 */
import { Client, prefix } from '@kv/client';
import { StatusError } from '@kv/client/transport';
import { afterAll, afterEach, beforeEach, describe, expect, test } from 'vitest';
import { createTestCluster } from '../src/index.js';
import { intercepted } from './client-faults.js';

const cluster = await createTestCluster();
let client: Client;
let faulty: Client;
type Send = () => Promise<Uint8Array>;
/** Decides the fate of the next puts and transactions of `faulty`, one each. All others are sent. */
let fates: ((send: Send) => Promise<Uint8Array>)[];
let delayed: Send[];

beforeEach(async () => {
  await cluster.reset();
  [fates, delayed] = [[], []];
  client = await cluster.client();
  const connection = cluster.connection();
  const transport = intercepted(connection.transport, (method, send) =>
    /\/(Put|Txn)$/.test(method) ? (fates.shift() ?? pass)(send) : send(),
  );
  faulty = await Client.open({ ...connection, transport });
});
afterEach(() => Promise.all([client.close(), faulty.close()]));
afterAll(() => cluster.close());

const timedOut = (): StatusError => new StatusError(14, 'etcdserver: request timed out');
const pass = (send: Send): Promise<Uint8Array> => send();
const loseResponse = (send: Send): Promise<never> => send().then(() => Promise.reject(timedOut()));

function delay(send: Send): Promise<never> {
  delayed.push(send);
  return Promise.reject(timedOut());
}

async function applyDelayed(): Promise<void> {
  expect(delayed).toHaveLength(1);
  await cluster.waitFor(Promise.all(delayed.map((send) => send())));
  await cluster.advance('1s');
}

/** Shorter than the pause before a recipe repeats a write. */
const timeoutMs = 20;

describe('a lock under a shared lease', () => {
  test('has an unknown outcome if its key may still be created', async () => {
    await using lease = await faulty.lease.session(60);
    fates = [delay];
    await expect(cluster.waitFor(faulty.lock('l', { lease, timeoutMs }))).rejects.toMatchObject({
      code: 'deadline',
      outcome: 'unknown',
    });
    await applyDelayed();
    expect(await client.kv.count(prefix('l/'))).toBe(1);
  });

  test('has a definite outcome if it was merely busy', async () => {
    await using lease = await faulty.lease.session(60);
    await using _held = await client.lock('l');
    await expect(cluster.waitFor(faulty.lock('l', { lease, timeoutMs }))).rejects.toMatchObject({
      code: 'deadline',
      outcome: 'definite',
    });
  });
});

describe('a work queue', () => {
  test('does not let a claim take effect after its consumer has given up', async () => {
    await client.queue('q').add('job');
    await using lease = await faulty.lease.session(60);
    // The first transaction reads the queue.
    fates = [pass, delay, () => Promise.reject(timedOut())];
    const taking = faulty.queue('q').take({ lease, timeoutMs });
    await expect(cluster.waitFor(taking)).rejects.toMatchObject({ outcome: 'definite' });
    await applyDelayed();
    await using job = await cluster.waitFor(client.queue('q').take({ timeoutMs: 1_000 }));
    expect(job.attempt).toBe(1);
  });

  test('does not report a job as unfinished that an earlier done has removed', async () => {
    await client.queue('q').add('job');
    await using job = await faulty.queue('q').take();
    fates = [loseResponse];
    await expect(job.done()).rejects.toMatchObject({ outcome: 'unknown' });
    await expect(job.done()).rejects.toMatchObject({ code: 'lost', outcome: 'unknown' });
    expect(await client.queue('q').size()).toBe(0);
  });
});

describe('a double barrier', () => {
  test('does not begin its next round through a late write of the last one', async () => {
    await using lease = await faulty.lease.session(60);
    const alone = faulty.doubleBarrier('b', 1, lease);
    // It joins, reads who has entered, and lets all begin.
    fates = [pass, pass, delay];
    await cluster.waitFor(alone.enter());
    await cluster.waitFor(alone.leave());
    const early = client
      .doubleBarrier('b', 2, await client.lease.session(60))
      .enter({ timeoutMs: 5_000 })
      .catch((error: unknown) => error);
    await cluster.advance('1s');
    await applyDelayed();
    expect(await cluster.waitFor(early)).toMatchObject({ code: 'deadline' });
  });

  test('has an unknown outcome if it may have let the others begin, or may have left', async () => {
    await using lease = await faulty.lease.session(60);
    const barrier = faulty.doubleBarrier('b', 1, lease);
    const unknown = { code: 'deadline', outcome: 'unknown' };
    fates = [pass, pass, loseResponse];
    await expect(cluster.waitFor(barrier.enter({ timeoutMs }))).rejects.toMatchObject(unknown);
    await cluster.waitFor(barrier.enter());
    fates = [loseResponse];
    await expect(cluster.waitFor(barrier.leave({ timeoutMs }))).rejects.toMatchObject(unknown);
  });
});

describe('a registration', () => {
  test('restores its address after a failed update has overwritten a later one', async () => {
    await using registration = await faulty.service('s').register({ id: 'a', address: 'first:1' });
    fates = [delay];
    await expect(registration.update('second:1')).rejects.toMatchObject({ outcome: 'unknown' });
    await registration.update('third:1');
    await applyDelayed();
    expect(await client.service('s').resolve()).toMatchObject([{ address: 'third:1' }]);
  });

  test('does not call an update refused that it writes later', async () => {
    await using registration = await faulty.service('s').register({ id: 'a', address: 'first:1' });
    fates = [() => Promise.reject(new StatusError(7, 'etcdserver: permission denied'))];
    await expect(registration.update('second:1')).rejects.toMatchObject({ outcome: 'unknown' });
    await client.kv.delete(registration.key);
    await cluster.advance('1s');
    expect(await client.service('s').resolve()).toMatchObject([{ address: 'second:1' }]);
  });
});
