// Lets a released client leave jobs in every state, and prints its keys: node write-queue.mjs FOLDER_OF_THE_RELEASE > queue-VERSION.json
import { createTestCluster } from '../../dist/index.js';

const { Client } = await import(`${process.argv[2]}/packages/client/dist/index.js`);
const cluster = await createTestCluster();
const client = await Client.open(cluster.connection());
const traced = await Client.open({ ...cluster.connection(), hooks: { onJobAdd: () => ({ traceparent: 'parent' }) } });
const queue = client.queue('q');
const add = (id, options) => queue.add(id, { id, ...options });

for (const reason of ['first', 'second']) {
  await queue.add(`failed ${reason}`, { id: 'failed' });
  await (await queue.take({ attemptsMax: 1 })).fail(reason);
}
await add('retrying');
for (const _attempt of [1, 2]) await (await queue.take({ retryDelaySeconds: 20 })).release();
await add('claimed');
await queue.take({ value: 'old-host', ttlSeconds: 10 });
await add('returned');
await (await queue.take()).release();
await queue.addMany(['z', 'y', 'x'].map((id) => ({ id, value: id })));
await queue.addMany([{ value: 'first' }, { value: 'second' }]);
await traced.queue('q').add('traced', { id: 'traced' });
await add('urgent', { priority: 1 });
await traced.queue('q').add('delayed', { id: 'delayed', delaySeconds: 40 });
await (await queue.schedule('hourly', { everySeconds: 3_600, value: 'tick' })).close();

const pairs = [];
for (const kv of (await client.kv.get({ prefix: 'q/' }, { sortBy: 'createRevision' })).kvs) {
  const ttlSeconds = kv.lease === 0n ? undefined : (await client.lease.find(kv.lease)).grantedSeconds;
  pairs.push({ revision: kv.createRevision, key: kv.keyText(), value: kv.text(), ttlSeconds });
}
console.log(JSON.stringify({ wallMs: Math.floor(client.raw.clock.wallMs()), pairs }, undefined, 2));
await Promise.all([client.close(), traced.close()]);
await cluster.close();
