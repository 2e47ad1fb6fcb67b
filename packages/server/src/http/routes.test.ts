/**
 * Tests which handler serves each path on each listener, and which requests are let through. The requests are made in
 * memory.
 */
import { HTTP_SLICE_MS } from '@kv/load';
import { expect, it } from 'vitest';
import { noMetrics, silentLogger } from '@kv/base';
import { Access } from './access.js';
import type { HttpHandler } from './exchange.js';
import { Health } from './health.js';
import { PrometheusMetrics } from './prometheus.js';
import { clientHandler, clientRoutes, metricsHandler } from './routes.js';
import { answerInMemory, callInMemory } from './testing/memory-call.js';

const view = { leaderId: 1n, isLearner: false, alarms: [] };
const member = {
  view: () => ({ ...view, clusterVersion: '3.7.0', storageVersion: '3.7.0' }),
  linearizableRead: () => Promise.resolve(),
};
const parts = {
  member,
  health: new Health(member, noMetrics, silentLogger),
  metrics: new PrometheusMetrics(),
};
parts.metrics.gauge('a', 'As.').set(1);
const echo: HttpHandler = ({ path }, reply) => {
  reply.start(200, {});
  reply.end(path);
};

it.each([
  ['GET', '/version', 200],
  ['HEAD', '/version', 405],
  ['POST', '/metrics', 200],
  ['POST', '/livez', 405],
  ['POST', '/livez/foo', 404],
  ['GET', '/livez/', 404],
  ['GET', '/health', 200],
  ['GET', '/', 404],
  ['GET', '/kv/revision', 404],
  ['GET', '/v3/kv/range', 404],
])('%s %s on a client listener without a gateway: %d', async (method, path, status) => {
  expect((await answerInMemory(clientHandler(parts), path, { method })).status).toBe(status);
});

it('no route is hidden by an earlier row of the table', () => {
  const routes = clientRoutes({ ...parts, keys: echo });
  const hidden = routes.filter(({ path }, at) =>
    routes
      .slice(0, at)
      .some(
        (earlier) =>
          earlier.parameter === undefined &&
          (earlier.path.endsWith('/') ? path.startsWith(earlier.path) : path === earlier.path),
      ),
  );
  expect(hidden.map(({ path }) => path)).toEqual([]);
});

it('a metrics listener has no version', async () => {
  expect((await answerInMemory(metricsHandler(parts), '/version')).status).toBe(404);
  expect((await answerInMemory(metricsHandler(parts), '/metrics')).body).toMatch(/^a 1$/m);
});

it('the gateway answers below /v3/, also by the older name', async () => {
  const handler = clientHandler({ ...parts, gateway: echo });
  expect((await answerInMemory(handler, '/v3/kv/put')).body).toBe('/v3/kv/put');
  expect((await answerInMemory(handler, '/v3beta/kv/put')).body).toBe('/v3/kv/put');
  expect((await answerInMemory(handler, '/v3alpha/kv/put')).status).toBe(404);
});

it.each([
  ['//version', '/version'],
  ['/a/../health?x=1', '/health?x=1'],
  ['/./livez/', '/livez/'],
  ['/v3', '/v3/'],
  ['/v3//kv/put', '/v3/kv/put'],
  ['/v3beta/../metrics', '/metrics'],
  ['//nothing', '/nothing'],
  ['//kv/a', '/kv/a'],
  ['//\\evil.example', '/%5Cevil.example'],
])('%s is redirected to %s, as by Go', async (path, location) => {
  const handler = clientHandler({ ...parts, gateway: echo, keys: echo });
  const { status, headers, body } = await answerInMemory(handler, path);
  expect([status, headers['location']]).toEqual([307, location]);
  expect(body).toBe(`<a href="${location}">Temporary Redirect</a>.\n\n`);
  expect(await answerInMemory(handler, path, { method: 'POST' })).toMatchObject({
    status: 307,
    body: '',
  });
});

it('escapes do not hide a route, and a broken one is refused', async () => {
  const handler = clientHandler({ ...parts, gateway: echo });
  expect((await answerInMemory(handler, '/%68ealth')).status).toBe(200);
  expect((await answerInMemory(handler, '/v3/kv/%70ut')).body).toBe('/v3/kv/put');
  expect((await answerInMemory(handler, '/livez%2Fserializable_read')).status).toBe(404);
  expect((await answerInMemory(handler, '/health%zz')).status).toBe(400);
});

it('a key is never cleaned, and no redirect leads to another key', async () => {
  const handler = clientHandler({ ...parts, keys: echo });
  for (const path of [
    '/kv//a',
    '/kv/a/../b',
    '/kv/../health',
    '/kv/%61/.',
    '/kv/revision',
    `/kv/${'/'.repeat(5000)}`,
  ]) {
    expect(await answerInMemory(handler, path)).toMatchObject({ status: 200, body: path });
  }
  for (const path of ['//kv//a', '//kv/a/../b', '/%6bv/a', '/kv']) {
    expect((await answerInMemory(handler, path)).status).toBe(404);
  }
});

it('our own routes are also below the reserved prefix, where no key can be meant', async () => {
  const revisions = { revisionAt: () => Promise.resolve({ type: 'known', revision: 7 } as const) };
  const handler = clientHandler({ ...parts, keys: echo, revisions });
  for (const path of ['/kv/revision', '/_kv/revision']) {
    expect((await answerInMemory(handler, `${path}?time=2020-01-01T00:00:00Z`)).body).toContain(
      '"7"',
    );
  }
  expect((await answerInMemory(handler, '/kv/revision')).body).toBe('/kv/revision');
  expect((await answerInMemory(handler, '/_kv/revision')).status).toBe(400);
  expect((await answerInMemory(handler, '/_kv/other')).status).toBe(404);
});

it('a flood of scrapes is served a few at a time, and a health check passes it', async () => {
  const metrics = new PrometheusMetrics();
  let scrapes = 0;
  // Make each scrape take longer than the time that the work queue allows for diagnostics in one event-loop iteration.
  metrics.gaugeOf('slow', 'Slow.', () => {
    for (const untilMs = performance.now() + HTTP_SLICE_MS; performance.now() <= untilMs;);
    return (scrapes += 1);
  });
  const handler = clientHandler({ ...parts, metrics });
  const flood = Array.from({ length: 30 }, () => answerInMemory(handler, '/metrics'));
  await answerInMemory(handler, '/health');
  await answerInMemory(handler, '/version');
  await new Promise((resolve) => setImmediate(resolve));
  expect(scrapes).toBeLessThanOrEqual(4);
  await Promise.all(flood);
});

it('--host-whitelist counts without TLS, --cors says which pages read replies', async () => {
  const rules = { hostWhitelist: ['good'], corsOrigins: ['http://a:80'], logger: silentLogger };
  const access = new Access(rules);
  const handler: typeof echo = (request, reply) => {
    const allowed = access.admit('etcd', request, reply);
    return allowed && echo(request, allowed);
  };
  const from = (host: string, origin = ''): { headers: Record<string, string> } => ({
    headers: { host, origin },
  });
  expect((await answerInMemory(handler, '/', from('bad:2379'))).status).toBe(421);
  expect((await answerInMemory(handler, '/', { ...from('bad'), secure: true })).status).toBe(200);
  const allowed = await answerInMemory(handler, '/', from('good:2379', 'http://a:80'));
  expect(allowed.headers['access-control-allow-origin']).toBe('http://a:80');
  const other = await answerInMemory(handler, '/', from('good', 'http://b:80'));
  expect(other.status).toBe(403);
  expect(other.headers).not.toHaveProperty('access-control-allow-origin');
  const preflight = { ...from('good'), method: 'OPTIONS' };
  expect(await answerInMemory(handler, '/any', preflight)).toMatchObject({ status: 200, body: '' });
});

it('a handler is told when its client does not read, and when it leaves', async () => {
  const reply = callInMemory(
    async ({ signal }, out) => {
      out.start(200, {});
      while (!signal.aborted) if (!out.write('0123456789')) await out.drained();
    },
    '/',
    { unreadBytesMax: 25 },
  );
  await reply.head;
  expect(reply.unreadBytes).toBe(30);
  expect(await reply.read()).toBe('0123456789');
  reply.leave();
  await expect(reply.text()).rejects.toThrow('the client is gone');
});
