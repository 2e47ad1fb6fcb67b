import { Client, json } from '@kv/client';

const client = await Client.open({ endpoints: ['127.0.0.1:2379'] });
const stock = client.namespace('stock/').withCodec(json<number>());

const { revision } = await stock.put('apples', 10);
await stock.update('apples', (count = 0) => count - 1); // atomic, whoever else writes
console.log((await stock.find('apples'))?.value); // 9
console.log((await stock.find('apples', { revision }))?.value); // 10, from the history
await client.close();
