/** Goal: no web page can act as a peer. Method: send the headers of browsers and of members to the peer listener's handler. */
import { once } from 'node:events';
import { createServer, get, type IncomingMessage } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, it } from 'vitest';
import { LateRoutes } from './late-routes.js';

it.each([
  [{ host: 'any.example', 'user-agent': 'Go-http-client/1.1' }, 200],
  [{ 'user-agent': 'Mozilla/5.0' }, 200],
  [{ origin: 'https://news.example' }, 403],
  [{ host: 'news.example', 'user-agent': 'Mozilla/5.0' }, 403],
])('the peer listener answers %j with %d', async (headers, status) => {
  const routes = new LateRoutes();
  routes.set((_, response) => response.end());
  await using server = createServer(routes.listener);
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  const request = get({ host: '127.0.0.1', port, path: '/members', headers, agent: false });
  const [response] = (await once(request, 'response')) as [IncomingMessage];
  expect(response.resume().statusCode).toBe(status);
});
