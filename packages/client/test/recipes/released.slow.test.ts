/**
 * Goal: recipes keep their stored layout, so programs of two releases and etcd's own tools exclude each other. Method: the previous release's client, built from
 * the repository's history, and `etcdctl` beside today's client, whose callers share a lease.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { etcdPath, need, needs, releaseFolder, type Member } from '@kv/harness';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { Client, prefix, type Held, type LockOptions } from '../../src/index.js';
import { PREFERABLY_ETCD, serverForTest, withServer } from '../with-server.js';

type Acquire = (client: Client, name: string, options?: LockOptions) => Promise<Held>;
const lock: Acquire = (client, name, options) => client.lock(name, options);
const elect: Acquire = (client, name, options) => client.election(name).campaign('me', options);
const semaphore: Acquire = (client, name, options) => client.semaphore(name, 1).acquire(options);
const busy = { code: 'deadline' };

for (const binary of PREFERABLY_ETCD)
  describe(`on ${binary.name}`, needs(binary.skipReason), () => {
    let server: Member;
    let client: Client;
    withServer(binary.program, (started) => {
      ({ server, client } = started);
    });

    /** An owner whose key has a suffix, because an earlier caller with the same lease had the plain one. */
    async function secondOwner(acquire: Acquire, name: string): Promise<Held> {
      const lease = await client.lease.session(60);
      const first = await acquire(client, name, { lease });
      const second = acquire(client, name, { lease });
      await expect.poll(() => client.kv.count({ prefix: `${name}/` })).toBe(2);
      await first.release();
      return second;
    }

    test.each([
      ['lock', lock, []],
      ['elect', elect, ['theirs']],
    ] as const)(
      '`etcdctl %s` and callers that share a lease wait for each other',
      needs(need.etcd()),
      async (name, acquire, more) => {
        const mine = await secondOwner(acquire, name);
        const child = spawn(
          etcdPath('etcdctl'),
          ['--endpoints', server.endpoint, name, name, ...more],
          {
            stdio: ['ignore', 'pipe', 'inherit'],
          },
        );
        try {
          const owns = once(child.stdout, 'data').then(() => mine.isHeld);
          await expect.poll(() => client.kv.count({ prefix: `${name}/` })).toBe(2);
          await expect(acquire(client, name, { timeoutMs: 200 })).rejects.toMatchObject(busy);
          await mine.release();
          expect(await owns).toBe(false);
          await expect(acquire(client, name, { timeoutMs: 200 })).rejects.toMatchObject(busy);
        } finally {
          child.kill('SIGINT');
        }
        await (await acquire(client, name)).release();
      },
    );

    test('a producer that may write only the items can add jobs', async () => {
      const guarded = await serverForTest({
        program: binary.program,
        args: ['--bcrypt-cost', '4'],
      });
      const endpoints = [guarded.endpoint];
      await using admin = await Client.open({ endpoints });
      const { auth } = admin;
      await auth.roles.add('producer');
      await auth.roles.grantPermission('producer', {
        keys: prefix('q/items/'),
        access: 'readwrite',
      });
      for (const name of ['root', 'producer']) {
        await auth.users.add(name, 'secret');
        await auth.users.grantRole(name, name);
      }
      await auth.enable();
      await using producer = await Client.open({
        endpoints,
        auth: { user: 'producer', password: 'secret' },
      });
      const queue = producer.queue('q');
      expect([
        await queue.add('', { id: 'a' }),
        await queue.add('', { id: 'a' }),
        await queue.size(),
      ]).toEqual([true, false, 1]);
    });

    describe('with the client of the previous release', needs(need.release()), () => {
      let old: Client;
      beforeAll(async () => {
        const entry = join(releaseFolder(), 'packages/client/dist/index.js');
        const released = createRequire(import.meta.url)(entry) as { Client: typeof Client };
        old = await released.Client.open({ endpoints: [server.endpoint] });
      });
      afterAll(() => old.close());

      test.each(Object.entries({ lock, elect, semaphore }))(
        '%s: each waits for the other',
        async (kind, acquire) => {
          const name = `old-${kind}`;
          const mine = await secondOwner(acquire, name);
          await expect(acquire(old, name, { timeoutMs: 200 })).rejects.toMatchObject(busy);
          await mine.release();
          await using theirs = await acquire(old, name);
          await expect(acquire(client, name, { timeoutMs: 200 })).rejects.toMatchObject(busy);
          expect(await client.tryLock(name)).toBeUndefined();
          expect(theirs.token).toBeGreaterThan(mine.token);
        },
      );

      test('both take the jobs of both in order, and never one that the other holds', async () => {
        await client.queue('q').add('a', { id: 'a' });
        await old.queue('q').add('b', { id: 'b' });
        expect(await old.queue('q').add('again', { id: 'a' })).toBe(false);
        await using theirs = await old.queue('q').take();
        await using mine = await client.queue('q').take();
        expect([theirs.text(), mine.text()]).toEqual(['a', 'b']);
        for (const each of [old, client]) {
          await expect(each.queue('q').take({ timeoutMs: 200 })).rejects.toMatchObject(busy);
          expect(await each.queue('q').counts()).toMatchObject({ waiting: 0, active: 2 });
        }
      });

      test('its lock with the full name is the lock of a namespace', async () => {
        await using _theirs = await old.lock('app/jobs');
        expect(await client.namespace('app/').tryLock('jobs')).toBeUndefined();
      });

      test('a durable subscription goes on in the other release', async () => {
        const fromRevision = await client.topic('t').publish('1');
        for (const text of ['2', '3', '4']) await old.topic('t').publish(text);
        const seen: (string | undefined)[] = [];
        for (const each of [old, client, old]) {
          const messages = each.topic('t').subscribe({ subscriber: 's', fromRevision });
          seen.push((await messages.next()).value?.text(), (await messages.next()).value?.text());
          await messages.return();
        }
        expect(seen).toEqual(['1', '2', '2', '3', '3', '4']);
      });

      /** Returns the next messages. The last of them does not count as handled. */
      async function take(each: Client, topic: string, count: number): Promise<string[]> {
        const texts: string[] = [];
        for await (const message of each.topic(topic).subscribe({ subscriber: 's' }))
          if (texts.push(message.text()) === count) break;
        return texts;
      }

      async function compact(): Promise<void> {
        await client.kv.put('other', '');
        await client.kv.compact((await client.kv.put('other', '')).revision);
      }

      /** Stores what a client without backlogs has left: a subscription that has handled `1`, but not `2`. */
      async function leaveBehind(topic: string): Promise<void> {
        await client.kv.put(topic, '1');
        const { revision } = await client.kv.put(topic, '2');
        await client.kv.put(`${topic}/subscribers/s`, String(revision));
      }

      test('its unhandled messages outlast a compaction', async () => {
        const taking = take(old, 'kept', 2);
        for (const text of ['1', '2']) await old.topic('kept').publish(text);
        await taking;
        await client.topic('kept').publish('3');
        await compact();
        expect(await take(client, 'kept', 2)).toEqual(['2', '3']);
      });

      test('unhandled messages without copies are delivered, and later ones outlast a compaction', async () => {
        await leaveBehind('stored');
        await client.topic('stored').publish('3');
        expect(await take(client, 'stored', 2)).toEqual(['2', '3']);
        const large = '4'.repeat(1_000_000);
        for (const text of [large, '5']) await client.topic('stored').publish(text);
        await compact();
        expect(await client.topic('stored').subscribers()).toMatchObject([
          { name: 's', backlog: 3 },
        ]);
        expect(await take(client, 'stored', 3)).toEqual(['3', large, '5']);
      });

      test('a subscription that it has stored gets a backlog, with a limit, before it runs again', async () => {
        const messages = old.topic('away').subscribe({ subscriber: 's' });
        await old.kv.put('other', '');
        await messages.return();
        const publish = (text: string): Promise<number> =>
          client.topic('away').publish(text, { backlogMax: 2 });
        for (const text of ['1', '2']) await publish(text);
        await expect(publish('3')).rejects.toThrow('subscriber "s"');
        await compact();
        expect(await take(client, 'away', 2)).toEqual(['1', '2']);
        await client.topic('away').unsubscribe('s');
        expect(await client.kv.count(prefix('away/'))).toBe(0);
      });

      test('a compaction of unhandled messages without copies is reported', async () => {
        await leaveBehind('lost');
        await client.topic('lost').publish('3');
        await compact();
        await expect(take(client, 'lost', 1)).rejects.toMatchObject({ code: 'compacted' });
      });

      test('instances of a service are found from both sides', async () => {
        await using _theirs = await old.service('services/pay').register({ address: 'old:1' });
        await using _mine = await client.service('services/pay').register({ address: 'new:1' });
        for (const each of [old, client]) {
          expect(await each.service('services/pay').resolve()).toMatchObject([
            { id: 'new:1' },
            { id: 'old:1' },
          ]);
        }
      });
    });
  });
