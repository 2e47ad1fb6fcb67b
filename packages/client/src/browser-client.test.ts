/** Goal: the browser client accepts the endpoints that a page has, and refuses options that a browser cannot honour. */
import { expect, test } from 'vitest';
import { Client, type ClientOptions } from './browser-client.js';

test('an origin may leave out its default port', async () => {
  const endpoints = 'https://kv.example, http://[::1]/,http://kv.example:2379';
  await using client = await Client.open({ endpoints });
  expect(client.endpoints).toEqual([
    'https://kv.example:443',
    'http://[::1]:80',
    'http://kv.example:2379',
  ]);
});

test.each([
  [{ tls: {} }, 'no option `tls`'],
  [{ transport: {} }, 'no option `transport`'],
  [{ endpoints: ['unix:kv.sock'] }, 'cannot use Unix sockets'],
  [{ endpoints: ['https://kv.example/a', 'https://kv.example:443/b'] }, 'given with two paths'],
  [{ endpoints: undefined }, 'no available endpoints'],
  [{ allowRepeatedWrites: 'false' }, 'allowRepeatedWrites must be true or false'],
])('%o is refused', async (options, message) => {
  const all = { endpoints: ['kv.example:2379'], ...options } as unknown as ClientOptions;
  await expect(Client.open(all)).rejects.toThrow(message);
});
