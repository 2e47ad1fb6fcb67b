// Uses the parts of the client that depend on timers, on the classes of bytes or on the async context. Test runners and other runtimes call it.
const assert = require('node:assert');
const { AsyncLocalStorage } = require('node:async_hooks');
const { Client, json, prefix } = require('@kv/client');

/** Connects with these options. `afterConnecting` is called once the connection is open. */
exports.useClient = async (options, afterConnecting = () => undefined) => {
  const client = await Client.open({ timeoutMs: 30_000, ...options });
  try {
    await client.kv.delete(prefix('app/'));
    afterConnecting();
    const app = client.namespace('app/');
    await useBytes(app);
    await useTime(app);
    await useWorker(app);
  } finally {
    await client.close();
  }
};

async function useBytes(app) {
  const cache = app.cache(Buffer.from('a'));
  await cache.ready;
  await cache.waitFor((await app.put(Buffer.from('a'), Buffer.from('{"n":1}'))).revision);
  assert.equal(cache.get('a').text(), '{"n":1}');
  await app.withCodec(json()).update('a', (value) => ({ ...value, n: value.n + 1 }));
  const pair = await app.find('a');
  await app.put(pair.key, pair.value);
  assert.match(JSON.stringify(await app.find(Uint8Array.of(0x61))), /"key":"a".*"n\\":2/);
}

/** The lock outlives its lease only if the renewals run, and the wait ends only if its timer does. */
async function useTime(app) {
  const locks = await app.lockAll(['x', 'y'], { ttlSeconds: 3 });
  await assert.rejects(app.lock('y', { timeoutMs: 3_500 }), { code: 'deadline' });
  await locks.put('b', '');
  await locks.release();
}

async function useWorker(app) {
  const queue = app.queue('jobs');
  await queue.addMany([{ value: '' }, { value: '' }, { value: '', delaySeconds: 0.2 }]);
  const [tenant, found, all] = [new AsyncLocalStorage(), [], Promise.withResolvers()];
  const worker = queue.work((job) => {
    if (found.push(tenant.getStore()) === 3) all.resolve();
    tenant.enterWith(job.id);
  });
  await all.promise;
  assert.ok(await worker.close());
  assert.deepEqual(found, [undefined, undefined, undefined]);
}
