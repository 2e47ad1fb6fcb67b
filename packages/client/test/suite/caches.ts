/**
 * Goal: a cache over a real server is equal to the store at its revision, through cut connections and compaction. Method: random writes
 * (seeded) past a proxy that the test cuts; after each round the cache is compared with a read at its own revision.
 */
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { json } from '../../src/data/codec.js';
import { prefix } from '../../src/data/data.js';
import { FaultyProxy } from '../faulty-proxy.js';
import { open, type SuiteContext } from './context.js';

const key = fc.constantFrom('a', 'b', 'c', 'd', 'e');
const step = fc.oneof(
  { weight: 6, arbitrary: fc.record({ do: fc.constant('put' as const), key }) },
  { weight: 3, arbitrary: fc.record({ do: fc.constant('delete' as const), key }) },
  {
    weight: 2,
    arbitrary: fc.record({ do: fc.constantFrom('cut' as const, 'compact' as const), key }),
  },
);

export function cachesSuite(context: SuiteContext): void {
  describe('caches', () => {
    test('equals the store at its revision, whatever is cut or compacted', async () => {
      await using client = await open(context);
      // Only the test cuts connections; the proxy injects no random faults.
      await using proxy = await FaultyProxy.open(context.endpoint(), 1);
      await using cut = await open(context, { endpoints: [proxy.endpoint] });
      await using cache = cut.cache(prefix('cached/'));
      await cache.ready;
      let writes = 0;
      await fc.assert(
        fc.property(fc.array(step, { minLength: 5, maxLength: 30 }), async (steps) => {
          let revision = 0;
          for (const each of steps) {
            const name = `cached/${each.key}`;
            if (each.do === 'cut') proxy.cutAll();
            else if (each.do === 'compact')
              await client.kv.compact(revision).catch(() => undefined);
            else if (each.do === 'delete') ({ revision } = await client.kv.delete(name));
            else ({ revision } = await client.kv.put(name, String((writes += 1))));
          }
          await cache.sync({ timeoutMs: 15_000 });
          const at = await client.kv.get(prefix('cached/'), { revision: cache.revision });
          const pairs = (kvs: typeof at.kvs): unknown[] =>
            kvs.map((kv) => [kv.keyText(), kv.text(), kv.modRevision, kv.version]);
          expect(pairs(cache.all())).toEqual(pairs(at.kvs));
        }),
        { numRuns: 15, endOnFailure: true },
      );
    });

    test('below a namespace and through a codec; a put is seen once waited for', async () => {
      await using client = await open(context);
      const kv = client.namespace('app/').withCodec(json<{ readonly port: number }>());
      await kv.put('config', { port: 1 });
      await using cache = kv.cache(prefix(''));
      await cache.ready;
      expect(cache.get('config')?.value.port).toBe(1);
      // A copy of its own, and no Buffer.
      expect(cache.get('config')?.bytes.constructor).toBe(Uint8Array);
      expect(cache.get('config')?.bytes.buffer.byteLength).toBe(10);
      const { revision } = await kv.put('config', { port: 2 });
      await cache.waitFor(revision);
      expect(cache.get('config')?.value.port).toBe(2);
      // The cache also reaches revisions of other keys, because it requests a progress notification.
      const { revision: elsewhere } = await client.kv.put('elsewhere', '');
      await cache.waitFor(elsewhere);
      expect(await cache.sync()).toBeGreaterThanOrEqual(elsewhere);
    });
  });
}
