/**
 * Tests that a web page can reach only the routes that the operator has opened to its origin. The requests carry the
 * headers that browsers send.
 */
import { describe, expect, it } from 'vitest';
import { noMetrics, silentLogger } from '@kv/base';
import { Access } from './access.js';
import type { AccessRules } from './access.js';
import type { HttpHandler } from './exchange.js';
import { Health } from './health.js';
import { PrometheusMetrics } from './prometheus.js';
import { clientHandler, metricsHandler } from './routes.js';
import { answerInMemory } from './testing/memory-call.js';
import type { MemoryRequest } from './testing/memory-call.js';

const view = { leaderId: 1n, isLearner: false, alarms: [] };
const member = {
  view: () => ({ ...view, clusterVersion: '3.7.0', storageVersion: '3.7.0' }),
  linearizableRead: () => Promise.resolve(),
};
const ok: HttpHandler = (_, reply) => {
  reply.start(200, { Vary: 'Accept' });
  reply.end();
};
const host = 'kv.example:2379';
const ETCD_PATHS = [
  '/v3/kv/put',
  '/v3beta/kv/put',
  '/version',
  '/health',
  '/metrics',
  '/debug/vars',
];
const OWN_PATHS = ['/kv/a', '/backup', '/_kv/backup'];

function server(rules: Partial<AccessRules>, handlerOf = clientHandler) {
  const handler = handlerOf({
    member,
    health: new Health(member, noMetrics, silentLogger),
    metrics: new PrometheusMetrics(),
    gateway: ok,
    keys: ok,
    variables: ok,
    backup: { status: () => ({}) },
    access: new Access({
      hostWhitelist: ['*'],
      corsOrigins: [],
      names: ['kv.example'],
      logger: silentLogger,
      ...rules,
    }),
  });
  const ask = (path: string, headers: Record<string, string>, more: MemoryRequest = {}) =>
    answerInMemory(handler, path, { headers: { host, ...headers }, ...more });
  /** Requests several paths and returns the distinct response statuses. */
  const statuses = async (
    paths: readonly string[],
    headers: Record<string, string>,
    more?: MemoryRequest,
  ) => [
    ...new Set(
      await Promise.all(paths.map(async (path) => (await ask(path, headers, more)).status)),
    ),
  ];
  return { ask, statuses };
}

describe('origins', () => {
  it.each([
    ['curl', {}, 200],
    ['a page of the server', { origin: `http://${host}` }, 200],
    ['an address that was typed', { 'sec-fetch-site': 'none' }, 200],
    ['a page of another origin', { origin: 'https://evil.example' }, 403],
    ['a page without an origin', { origin: 'null' }, 403],
    ['the same host with another scheme', { origin: `https://${host}` }, 403],
    [
      'a page behind a proxy',
      { origin: 'https://a.example', 'sec-fetch-site': 'same-origin' },
      200,
    ],
    ['that without TLS', { origin: 'http://a.example', 'sec-fetch-site': 'same-origin' }, 403],
    ['an image on a page of another site', { 'sec-fetch-site': 'cross-site' }, 403],
  ])('%s', async (_, headers, status) => {
    const named = server({ corsOrigins: ['https://app.example'] });
    expect(await named.statuses([...ETCD_PATHS, ...OWN_PATHS], headers)).toEqual([status]);
    expect(await server({}).statuses([...ETCD_PATHS, ...OWN_PATHS], headers)).toEqual([status]);
    // `*` opens only the routes that etcd has.
    const open = server({ corsOrigins: ['*'] });
    expect(await open.statuses(OWN_PATHS, headers)).toEqual([status]);
    expect(await open.statuses(ETCD_PATHS, headers)).toEqual([200]);
  });

  it.each([
    ['https://app.example:443', 'https://app.example'],
    ['https://app.example', 'https://app.example'],
    ['http://App.Example:80', 'http://app.example'],
    ['http://[::1]:8080', 'http://[::1]:8080'],
    ['chrome-extension://abc', 'chrome-extension://abc'],
  ])('--cors=%s lets a page of %s read every route', async (flag, origin) => {
    const { ask } = server({ corsOrigins: [flag] });
    for (const path of [...ETCD_PATHS, ...OWN_PATHS]) {
      const { status, headers } = await ask(path, { origin });
      expect([status, headers['access-control-allow-origin']]).toEqual([200, origin]);
    }
    expect((await ask('/kv/a', { origin: `${origin}1` })).status).toBe(403);
  });

  it('a page that is named may send conditions and read tags; no other is told so', async () => {
    const { ask } = server({ corsOrigins: ['https://app.example'] });
    const preflight = (origin: string) => ask('/kv/a', { origin }, { method: 'OPTIONS' });
    const { status, headers } = await preflight('https://app.example');
    expect(status).toBe(204);
    expect(headers['access-control-allow-headers']).toContain('if-match');
    expect(headers['access-control-expose-headers']).toContain('ETag');
    const refused = await preflight('https://evil.example');
    expect([refused.status, refused.headers['access-control-allow-origin']]).toEqual([
      403,
      undefined,
    ]);
    expect(refused.body).toContain('--cors=https://evil.example\n');
  });

  it('a response that depends on the origin says so, also to a request without one', async () => {
    const { ask } = server({ corsOrigins: ['https://app.example'] });
    expect((await ask('/version', {})).headers['vary']).toBe('Origin');
    expect((await server({}).ask('/kv/a', {})).headers['vary']).toBe('Origin, Accept');
    expect((await server({}).ask('/version', {})).headers['vary']).toBe('Origin');
    const open = server({ corsOrigins: ['*'] });
    expect((await open.ask('/version', {})).headers['vary']).toBeUndefined();
  });

  it("by default, a program gets etcd's headers and the member's own page gets none", async () => {
    const allowed = async (headers: Record<string, string>) =>
      (await server({}).ask('/v3/kv/put', headers)).headers['access-control-allow-origin'];
    expect([await allowed({}), await allowed({ origin: `http://${host}` })]).toEqual([
      '*',
      undefined,
    ]);
  });

  it('a link to the metrics may be followed, and a link to a key may not', async () => {
    const { ask } = server({ corsOrigins: ['https://app.example'] });
    const link = { 'sec-fetch-site': 'cross-site', 'sec-fetch-mode': 'navigate' };
    expect([(await ask('/metrics', link)).status, (await ask('/kv/a', link)).status]).toEqual([
      200, 403,
    ]);
  });

  it('a metrics listener refuses other origins, and no host', async () => {
    const { statuses } = server(
      { corsOrigins: ['https://app.example'], hostWhitelist: ['a'] },
      metricsHandler,
    );
    expect(await statuses(['/metrics', '/health'], {})).toEqual([200]);
    expect(await statuses(['/metrics', '/health'], { origin: 'https://evil.example' })).toEqual([
      403,
    ]);
  });
});

describe("under a name that is not the member's", () => {
  const { statuses } = server({ names: [] });
  const elsewhere = { remoteAddress: '172.17.0.1:1' };
  const post = { ...elsewhere, method: 'POST' };
  const PRIVATE = [...OWN_PATHS, '/debug/vars'];

  it.each([
    { 'user-agent': 'curl/8.5.0' },
    { 'user-agent': 'Patroni/4.0.4 Python/3.12.3 Linux' },
    { 'user-agent': 'node', 'accept-language': '*', 'sec-fetch-mode': 'cors' },
  ])('a program is served: %j', async (headers) => {
    expect(await statuses(['/v3/kv/put'], headers, post)).toEqual([200]);
    expect(await statuses(PRIVATE, headers, elsewhere)).toEqual([200]);
  });

  it.each([{ 'user-agent': 'Mozilla/5.0' }, { 'user-agent': 'curl', 'accept-language': '' }])(
    'a page reads only health, version and metrics: %j',
    async (headers) => {
      const withOrigin = { ...headers, origin: `http://${host}` };
      expect(await statuses(['/v3/kv/put'], withOrigin, post)).toEqual([403]);
      expect(await statuses(PRIVATE, headers, elsewhere)).toEqual([421]);
      expect(await statuses(['/health', '/version', '/metrics'], headers)).toEqual([200]);
    },
  );

  it.each<Partial<AccessRules>>([
    { hostWhitelist: ['*', 'kv.example'] },
    { hostWhitelist: ['kv.example'] },
    { corsOrigins: [`http://${host}`] },
  ])('a page is served once the operator has named it: %j', async (rules) => {
    const named = server({ names: [], ...rules });
    const page = { 'user-agent': 'Mozilla/5.0' };
    expect(await named.statuses(PRIVATE, page, elsewhere)).toEqual([200]);
    const withOrigin = { ...page, origin: `http://${host}` };
    expect(await named.statuses(['/v3/kv/put'], withOrigin, post)).toEqual([200]);
  });
});

describe('on a loopback listener', () => {
  const { statuses } = server({ names: ['Node1'], listensOnLoopback: true });

  it.each([
    ['localhost:2379', 200],
    ['app.localhost', 200],
    ['127.0.0.1:2379', 200],
    ['[::1]:2379', 200],
    ['node1:2379', 200],
    ['evil.example:2379', 421],
    ['127.0.0.1.evil.example', 421],
    ['evillocalhost', 421],
  ])('our own routes answer the host %s with %d', async (name, status) => {
    expect(await statuses(OWN_PATHS, { host: name })).toEqual([status]);
    expect(await statuses(ETCD_PATHS, { host: name })).toEqual([200]);
  });

  it('any host is accepted with TLS, from other machines, and if --host-whitelist names it', async () => {
    expect(await statuses(OWN_PATHS, {}, { secure: true })).toEqual([200]);
    expect(await statuses(OWN_PATHS, {}, { remoteAddress: '10.0.0.1:1' })).toEqual([200]);
    const listed = server({
      names: [],
      listensOnLoopback: true,
      hostWhitelist: ['*', 'kv.example'],
    });
    expect(await listed.statuses(OWN_PATHS, {})).toEqual([200]);
  });

  it('a page cannot get past --cors by pointing its own name at the member', async () => {
    const named = server({ names: [], corsOrigins: ['https://app.example'] });
    expect(await named.statuses(ETCD_PATHS, { origin: `http://${host}` })).toEqual([403]);
  });
});

describe('a certificate with a common name', () => {
  const named = { secure: true, commonName: 'ann' };
  const GATEWAY = ['/v3/kv/put', '/v3beta/kv/put'];

  it("gets etcd's refusal from the gateway by default", async () => {
    expect(
      await server({ certificatesLogIn: () => true }).ask('/v3/kv/put', {}, named),
    ).toMatchObject({
      status: 400,
      body: 'CommonName of client sending a request against gateway will be ignored and not used as expected\n',
    });
  });

  it.each([
    [{}, 200],
    [{ origin: `https://${host}` }, 200],
    [{ origin: 'https://app.example' }, 200],
    [{ origin: 'https://evil.example' }, 403],
    [{ origin: 'https://evil.example', authorization: 'token' }, 403],
    [{ origin: 'null' }, 403],
    [{ 'sec-fetch-site': 'same-site' }, 403],
    [{ 'sec-fetch-site': 'cross-site', 'sec-fetch-mode': 'navigate' }, 403],
  ])(
    'is checked as on our own routes if the gateway takes its user: %j',
    async (headers, status) => {
      for (const isEnabled of [true, false]) {
        const { statuses } = server({
          corsOrigins: ['*', 'https://app.example'],
          gatewayTakesUsers: true,
          certificatesLogIn: () => isEnabled,
        });
        expect(await statuses([...GATEWAY, ...OWN_PATHS], headers, named)).toEqual([status]);
        expect(await statuses(GATEWAY, headers, { secure: true })).toEqual([200]);
      }
    },
  );

  it.each([true, false])(
    'may be sent by a named origin only with the setting: %s',
    async (isSet) => {
      const origin = 'https://app.example';
      const { ask } = server({ corsOrigins: [origin], gatewayTakesUsers: isSet });
      for (const path of [...GATEWAY, ...OWN_PATHS]) {
        const allows = async (more: Parameters<typeof ask>[2]) =>
          (await ask(path, { origin }, more)).headers['access-control-allow-credentials'];
        expect(await allows(named)).toBe(isSet ? 'true' : undefined);
        expect(await allows({ ...named, method: 'OPTIONS' })).toBe(isSet ? 'true' : undefined);
        expect(await allows({ secure: true })).toBeUndefined();
      }
    },
  );
});

describe('a WebSocket under the name of a Service', () => {
  const name = 'etcd.prod.svc:2379';
  const handshake = { host: name, origin: `http://${name}`, 'sec-websocket-key': 'key' };

  it.each([
    ['a library that repeats the host as its origin', handshake, 200],
    ['that library behind a balancer with TLS', { ...handshake, origin: `https://${name}` }, 200],
    ['a browser, by its language', { ...handshake, 'accept-language': 'en' }, 403],
    ['a browser, by its name', { ...handshake, 'user-agent': 'Mozilla/5.0' }, 403],
    ['another origin', { ...handshake, origin: 'http://evil.example' }, 403],
    ['a request that is no handshake', { host: name, origin: `http://${name}` }, 403],
  ])('is judged for %s', async (_, headers, status) => {
    expect((await server({}).ask('/v3/watch', headers)).status).toBe(status);
  });
});
