/**
 * Goal: when a service closes its client, everything that runs on it ends without an error. Method: close the client
 * under each kind of endless loop.
 */
import { DAEMON, type Member } from '@kv/harness';
import { beforeAll, describe, expect, test } from 'vitest';
import { Client } from '../../src/index.js';
import { withServer } from '../with-server.js';

const loops: Readonly<Record<string, (client: Client) => AsyncIterable<unknown>>> = {
  watch: (client) => client.watch({ all: true }),
  listThenWatch: (client) => client.listThenWatch({ all: true }),
  'topic.subscribe': (client) => client.topic('t').subscribe(),
  'topic.subscribe, durable': (client) => client.topic('t').subscribe({ subscriber: 's' }),
  'election.observe': (client) => client.election('e').observe(),
  'election.terms': (client) => client.election('f').terms('me'),
  'service.watch': (client) => client.service('s').watch(),
  'queue.consume': (client) => client.queue('q').consume(),
  'lease.keepAlive': (client) => client.lease.keepAlive(77n),
};

describe('closing the client', () => {
  let server: Member;
  let other: Client;
  withServer(DAEMON, (started) => {
    ({ server, client: other } = started);
  });
  beforeAll(() => other.lease.grant(600, { id: 77n }));
  const open = (): Promise<Client> => Client.open({ endpoints: [server.endpoint] });

  test.each(Object.entries(loops))('ends a loop over %s', async (_name, loop) => {
    const client = await open();
    const running = (async () => {
      for await (const _ of loop(client));
    })();
    await client.kv.find('x');
    await client.close();
    await running;
    const late = async (): Promise<void> => {
      for await (const _ of loop(client));
    };
    await expect(late()).rejects.toMatchObject({ code: 'closed' });
  });

  test('gives up what was held: others need not wait for leases to run out', async () => {
    const client = await open();
    const lock = await client.lock('held', { ttlSeconds: 600 });
    const registration = await client.service('svc').register({ address: 'h:1', ttlSeconds: 600 });
    // The lock is released without awaiting the result.
    const hasty = await client.lock('hasty', { ttlSeconds: 600 });
    void hasty.release();
    await client.close();
    expect(lock.isHeld).toBe(false);
    expect(await other.tryLock('held')).toBeDefined();
    expect(await other.tryLock('hasty')).toBeDefined();
    expect(await other.service('svc').resolve()).toEqual([]);
    await registration.close();
  });

  test('tells who waits once that it is over', async () => {
    await using _lock = await other.lock('busy');
    const client = await open();
    const waiting = client.lock('busy', { ttlSeconds: 600 });
    const ended = expect(waiting).rejects.toMatchObject({ code: 'closed' });
    await expect.poll(() => other.kv.count({ prefix: 'busy/' })).toBe(2);
    await client.close();
    await ended;
    expect(await other.kv.count({ prefix: 'busy/' })).toBe(1);
  });

  test('a watch sees what was written after it was made, also before anybody reads it', async () => {
    await using client = await open();
    const watch = client.watch('late');
    const messages = client.topic('news').subscribe();
    const durable = client.topic('news').subscribe({ subscriber: 'new' });
    await client.kv.put('late', '1');
    await client.topic('news').publish('hello');
    expect((await watch.next()).value?.events[0]?.kv.text()).toBe('1');
    expect((await messages.next()).value?.text()).toBe('hello');
    expect((await durable.next()).value?.text()).toBe('hello');
    await messages.return();
    await durable.return();
  });

  test('a deadline says whether somebody else has it, or nobody answers', async () => {
    await using _lock = await other.lock('reason');
    await expect(other.lock('reason', { timeoutMs: 100 })).rejects.toMatchObject({
      code: 'deadline',
      reason: 'busy',
    });
    await using lost = await Client.open({ endpoints: ['127.0.0.1:1'], timeoutMs: 100 });
    await expect(lost.lock('reason', { timeoutMs: 300 })).rejects.toMatchObject({
      code: 'deadline',
      reason: 'connectionRefused',
    });
    await expect(lost.watch('a').created({ timeoutMs: 100 })).rejects.toMatchObject({
      code: 'deadline',
      reason: 'connectionRefused',
    });
  });
});
