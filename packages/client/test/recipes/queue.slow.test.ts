/** Goal: a queue's worker works on etcd as on our server. Method: real servers. */
import { etcdPath, need, needs } from '@kv/harness';
import { describe, expect, test } from 'vitest';
import { Client, prefix, put, when, type ClientHooks } from '../../src/index.js';
import { SERVERS, serverForTest, withServer } from '../with-server.js';

function numbers(length: number): string[] {
  return Array.from({ length }, (_, at) => String(at));
}

const PATIENTLY = { timeout: 60_000 };

for (const binary of SERVERS)
  describe(`on ${binary.name}`, needs(binary.skipReason), () => {
    let client: Client;
    withServer(binary.program, (started) => {
      ({ client } = started);
    });

    test.each([1, 50])(
      'a worker with a concurrency of %i starts the jobs of a bulk in order',
      async (concurrency) => {
        const queue = client.queue(`bulk-${concurrency}`);
        const values = numbers(120);
        await queue.addMany(values.map((value) => ({ value, id: `${999 - Number(value)}` })));
        const seen: string[] = [];
        const worker = queue.work((job) => seen.push(job.text()), { concurrency });
        await expect.poll(() => queue.size(), PATIENTLY).toBe(0);
        await worker.close();
        // Requests that are in flight together may be applied in either order.
        expect(concurrency === 1 ? seen : seen.toSorted((a, b) => Number(a) - Number(b))).toEqual(
          values,
        );
        expect(await client.kv.count(prefix(`${queue.name}/`))).toBe(0);
      },
    );

    test('a worker and a bulk adapt to a low --max-txn-ops', async () => {
      const small = await serverForTest({ program: binary.program, args: ['--max-txn-ops', '16'] });
      await using own = await Client.open({ endpoints: [small.endpoint] });
      const queue = own.queue('q');
      await queue.addMany(numbers(100).map((value) => ({ value })));
      const [seen, errors]: [string[], unknown[]] = [[], []];
      await using _worker = queue.work((job) => seen.push(job.text()), {
        concurrency: 40,
        onError: (error) => errors.push(error),
      });
      await expect.poll(() => queue.size(), PATIENTLY).toBe(0);
      expect([seen.length, errors]).toEqual([100, []]);
    });
  });

// It checks no permission inside a nested transaction.
const OLD_ETCD = {
  name: 'etcd 3.5.17',
  program: etcdPath('etcd', '3.5.17'),
  skipReason: need.etcd('3.5.17'),
};

for (const binary of [...SERVERS, OLD_ETCD])
  describe(`a producer with few permissions on ${binary.name}`, needs(binary.skipReason), () => {
    /** `keys` lists those of the whole store, without the ids of jobs. */
    async function producerWith(
      permissions: Record<string, 'read' | 'write' | 'readwrite'>,
      hooks: ClientHooks = {},
    ): Promise<{ producer: Client; keys: () => Promise<string[]> }> {
      const args = ['--bcrypt-cost', '4'];
      const endpoints = [(await serverForTest({ program: binary.program, args })).endpoint];
      await using admin = await Client.open({ endpoints });
      const { auth } = admin;
      await auth.roles.add('producer');
      for (const [keys, access] of Object.entries(permissions))
        await auth.roles.grantPermission('producer', { keys: prefix(keys), access });
      for (const name of ['root', 'producer']) {
        await auth.users.add(name, 'secret');
        await auth.users.grantRole(name, name);
      }
      await auth.enable();
      const open = (user: string): Promise<Client> =>
        Client.open({ endpoints, hooks, auth: { user, password: 'secret' } });
      const keys = async (): Promise<string[]> => {
        await using root = await open('root');
        const { kvs } = await root.kv.get({ all: true });
        return kvs.map((kv) => kv.keyText().replace(/\d{5,}\/.*/, ''));
      };
      return { producer: await open('producer'), keys };
    }

    test('adds jobs with ids in a transaction although it may not write their notes', async () => {
      const { producer, keys } = await producerWith({ 'q/': 'read', 'q/items/': 'write' });
      await using _closing = producer;
      const queue = producer.queue('q');
      const adding = ['b', 'a'].map((id) => queue.addOperation('', { id }));
      const denied = producer.kv.transact({ then: [...adding, put('orders/1', 'paid')] });
      await expect(denied).rejects.toMatchObject({ code: 'permissionDenied' });
      expect(await queue.size()).toBe(0);
      const { results } = await producer.kv.transact({ then: adding });
      expect(results.map(({ succeeded }) => succeeded)).toEqual([true, true]);
      expect(await keys()).toEqual(['q/items/', 'q/items/']);
    });

    test('writes to the inbox alone, also in a trace and a namespace, and its worker says that it has no permission', async () => {
      const { producer, keys } = await producerWith(
        { 'ü/q/items/': 'readwrite' },
        { onJobAdd: () => ({ traceparent: 'parent' }) },
      );
      await using _closing = producer;
      const queue = producer.namespace('ü/').queue('q');
      await queue.add('');
      await queue.addMany([{ value: '' }, { value: '', id: 'a' }]);
      await producer.kv.transact({ then: [{ type: 'txn', then: [queue.addOperation('')] }] });
      const { results } = await producer.kv.transact({
        if: [when.exists('ü/q/items/none')],
        else: [queue.addOperation('', { id: 'b' })],
      });
      expect(results).toMatchObject([{ succeeded: true }]);
      const delayed = queue.addMany([{ value: '' }, { value: '', delaySeconds: 60 }]);
      await expect(delayed).rejects.toMatchObject({ code: 'permissionDenied' });
      expect(await queue.size()).toBe(5);
      expect(await keys()).toEqual(Array.from({ length: 5 }, () => 'ü/q/items/'));
      const errors: unknown[] = [];
      await using _worker = queue.work(() => undefined, { onError: (error) => errors.push(error) });
      await expect.poll(() => errors, PATIENTLY).toMatchObject([{ code: 'permissionDenied' }]);
    });
  });
