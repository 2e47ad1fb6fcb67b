import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { silentLogger } from '@kv/base';
import { expect, it } from 'vitest';
import { withAccess } from './node-routes.js';

it('withAccess adds the CORS headers to the responses of the listener that it wraps', async () => {
  const rules = { hostWhitelist: [], corsOrigins: ['https://app.example'], logger: silentLogger };
  await using server = createServer(withAccess(rules, (_, response) => response.end('served')));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/`;

  const allowed = await fetch(url, { headers: { origin: 'https://app.example' } });
  expect(allowed.headers.get('access-control-allow-origin')).toBe('https://app.example');
  expect(await allowed.text()).toBe('served');

  const refused = await fetch(url, { headers: { origin: 'https://other.example' } });
  expect(refused.status).toBe(403);
  await refused.text();
});
