/**
 * Tests health checks, access rules and metrics with real HTTP requests. The member is a stub whose state each test
 * sets.
 */
import { createServer } from 'node:http';
import type { IncomingMessage, RequestListener, ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterEach, describe, expect, it } from 'vitest';
import { silentLogger } from '@kv/base';
import type { MemberHealth } from '@kv/member';
import { RpcCode, RpcError } from '@kv/rpc';
import { formatNumber } from './exposition.js';
import { grpcMetrics } from './grpc-metrics.js';
import { Health, type HealthView } from './health.js';
import { PrometheusMetrics } from './prometheus.js';
import { requestListener } from './http1.js';
import { peerRoutes } from './peer-routes.js';
import { clientHandler, metricsHandler, type ClientParts } from './routes.js';
import type { RevisionAnswer, RevisionSource } from '@kv/member';

const well = {
  leaderId: 1n,
  isLearner: false,
  alarms: [],
  clusterVersion: undefined,
  storageVersion: undefined,
};

const stops: (() => void)[] = [];

afterEach(() => {
  for (const stop of stops.splice(0)) stop();
});

async function serve(
  listener: RequestListener,
): Promise<(path: string, init?: RequestInit) => Promise<Response>> {
  const server = createServer(listener);
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  stops.push(() => {
    server.closeAllConnections();
    server.close();
  });
  const { port } = server.address() as AddressInfo;
  return (path, init) => fetch(`http://127.0.0.1:${port.toString()}${path}`, init);
}

const clientListener = (parts: ClientParts): RequestListener =>
  requestListener(clientHandler(parts), silentLogger);

async function member(
  view: Partial<HealthView>,
  read: () => Promise<void> = () => Promise.resolve(),
  judged?: MemberHealth,
): Promise<(path: string) => Promise<{ readonly status: number; readonly body: string }>> {
  const metrics = new PrometheusMetrics();
  const source = {
    view: () => ({ ...well, ...view }),
    linearizableRead: read,
    health: () => judged,
  };
  const health = new Health(source, metrics, silentLogger);
  const get = await serve(clientListener({ member: source, health, metrics }));
  return async (path) => {
    const response = await get(path);
    return { status: response.status, body: await response.text() };
  };
}

const timedOut = (): Promise<void> =>
  Promise.reject(new RpcError(RpcCode.unavailable, 'etcdserver: request timed out'));

describe('/kv/revision', () => {
  const asked: number[] = [];
  async function ask(
    path: string,
    answer: RevisionAnswer | Error = { type: 'known', revision: 123 },
  ): Promise<readonly [number, string]> {
    const metrics = new PrometheusMetrics();
    const member = { view: () => well, linearizableRead: () => Promise.resolve() };
    const revisionAt = (timeMs: number): Promise<RevisionAnswer> => {
      asked.push(timeMs);
      return answer instanceof Error ? Promise.reject(answer) : Promise.resolve(answer);
    };
    const health = new Health(member, metrics, silentLogger);
    const sources = { member, health, metrics, revisions: { revisionAt } };
    const response = await (await serve(clientListener(sources)))(`/kv/revision${path}`);
    return [response.status, await response.text()];
  }

  it.each([
    ['2026-12-22T15:00:00Z', '2026-12-22T15:00:00.000Z'],
    ['2026-12-22t15:00:00.1239z', '2026-12-22T15:00:00.123Z'],
    ['2026-12-22T15:00:00-01:30', '2026-12-22T16:30:00.000Z'],
    ['2026-12-22T15:00:00%2B01:00', '2026-12-22T14:00:00.000Z'],
    // The `+` is not percent-encoded, as when a user types the time into a URL.
    ['2026-12-22T15:00:00+01:00', '2026-12-22T14:00:00.000Z'],
  ])('answers for %s', async (time, utc) => {
    expect(await ask(`?time=${time}`)).toEqual([200, `{"revision":"123","time":"${utc}"}\n`]);
    expect(asked.at(-1)).toBe(Date.parse(utc));
  });

  it.each([
    '',
    '?time=',
    '?time=yesterday',
    '?time=1700000000',
    '?time=2026-12-22',
    '?time=2026-12-22T15:00:00',
    '?time=2026-02-30T15:00:00Z',
    '?time=2026-12-22T25:00:00Z',
    '?time=2026-12-22T15:00:00%2B25:00',
    '?at=2026-12-22T15:00:00Z',
  ])('refuses %j', async (query) => {
    const [status, text] = await ask(query);
    expect([status, text]).toEqual([400, expect.stringContaining('RFC 3339')]);
  });

  it.each([
    [{ type: 'unknown' }, 404, 'that time is before the first revision whose time was recorded'],
    [{ type: 'future' }, 404, 'in the future'],
    [{ type: 'compacted' }, 404, 'compacted'],
    [{ type: 'waiting' }, 501, 'a release that does not support them'],
    [{ type: 'off' }, 501, '--revision-times=10s'],
    [new RpcError(RpcCode.unavailable, 'etcdserver: no leader'), 503, 'etcdserver: no leader'],
  ] as const)('says why there is none: %j', async (answer, status, part) => {
    const [got, text] = await ask('?time=2026-12-22T15:00:00Z', answer);
    expect([got, text]).toEqual([status, expect.stringContaining(part)]);
  });
});

it('/kv/revision authenticates the caller through the member, and refuses other callers', async () => {
  const metrics = new PrometheusMetrics();
  const member = { view: () => well, linearizableRead: () => Promise.resolve() };
  const health = new Health(member, metrics, silentLogger);
  const tokens: (string | undefined)[] = [];
  const revisions: RevisionSource = {
    revisionAt: () => Promise.resolve({ type: 'known', revision: 123 }),
    admit: (token) => {
      tokens.push(token);
      const refusal = new RpcError(RpcCode.unauthenticated, 'etcdserver: invalid auth token');
      return token === 'Bearer good' ? Promise.resolve() : Promise.reject(refusal);
    },
  };
  const sources = { member, health, metrics, revisions };
  const get = await serve(clientListener(sources));
  const path = '/kv/revision?time=2026-12-22T15:00:00Z';
  const refused = await get(path);
  expect([refused.status, await refused.text()]).toEqual([401, 'etcdserver: invalid auth token\n']);
  const allowed = await get(path, { headers: { authorization: 'Bearer good' } });
  expect([allowed.status, await allowed.text()]).toEqual([
    200,
    expect.stringContaining('"revision":"123"'),
  ]);
  expect(tokens).toEqual([undefined, 'Bearer good']);
});

describe('/health', () => {
  it('is true when there is a leader and a read succeeds', async () => {
    const get = await member({});
    expect(await get('/health')).toEqual({ status: 200, body: '{"health":"true","reason":""}' });
  });

  it.each([
    [{ alarms: [{ type: 'nospace' }] }, '/health', 'ALARM NOSPACE'],
    [{ alarms: [{ type: 'corrupt' }] }, '/health?exclude=NOSPACE', 'ALARM CORRUPT'],
    [{ leaderId: 0n }, '/health?serializable=yes', 'RAFT NO LEADER'],
  ] as const)('%# is false with its reason', async (view, path, reason) => {
    const get = await member(view);
    expect(await get(path)).toEqual({
      status: 503,
      body: `{"health":"false","reason":"${reason}"}\n`,
    });
  });

  it('is false if the member has closed its store', async () => {
    const get = await member({
      get alarms(): never {
        throw new Error('the store is closed');
      },
    });
    expect(await get('/health')).toEqual({
      status: 503,
      body: '{"health":"false","reason":"the store is closed"}\n',
    });
  });

  it('exclusions and local reads', async () => {
    const alarmed = await member({ alarms: [{ type: 'nospace' }] });
    expect((await alarmed('/health?exclude=NOSPACE')).status).toBe(200);
    expect((await alarmed('/health?exclude=UNKNOWN')).status).toBe(503);
    const leaderless = await member({ leaderId: 0n }, timedOut);
    expect((await leaderless('/health?serializable=true')).status).toBe(200);
  });

  it('is false with the text of the read', async () => {
    const get = await member({}, timedOut);
    expect((await get('/health')).body).toContain('RANGE ERROR:etcdserver: request timed out');
  });
});

describe('/livez and /readyz', () => {
  it('name each check when asked, and always when one fails', async () => {
    const fine = await member({});
    expect(await fine('/livez')).toEqual({ status: 200, body: 'ok\n' });
    expect((await fine('/livez?verbose')).body).toBe('[+]serializable_read ok\nok\n');
    const failing = await member({ isLearner: true }, timedOut);
    expect(await failing('/readyz')).toEqual({
      status: 503,
      body: '[+]data_corruption ok\n[+]serializable_read ok\n[-]linearizable_read failed: etcdserver: request timed out\n[-]non_learner failed: not supported for learner\n\n',
    });
    expect((await failing('/livez')).status).toBe(200);
  });

  it.each([false, true])(
    "show the member's judgement without a read (aside: %s)",
    async (isAside) => {
      const judged = {
        state: 'sick',
        cause: 'isolated',
        reason: 'why',
        isReady: false,
        isAside,
      } as const;
      const get = await member({}, () => new Promise(() => undefined), judged);
      expect((await get('/readyz')).body).toContain('[-]progress failed: isolated: why');
      expect((await get('/health')).body).toContain('isolated: why');
      expect((await get('/readyz?exclude=linearizable_read')).status).toBe(isAside ? 503 : 200);
      expect((await get('/readyz?exclude=linearizable_read&exclude=progress')).status).toBe(200);
      expect((await get('/livez')).status).toBe(200);
      expect((await get('/health?serializable=true')).status).toBe(200);
    },
  );

  it('take exclusions on the root and single checks below it', async () => {
    const get = await member({ isLearner: true });
    expect((await get('/readyz?exclude=non_learner')).status).toBe(200);
    expect((await get('/readyz/data_corruption')).status).toBe(200);
    expect((await get('/readyz/non_learner')).status).toBe(503);
    expect((await get('/readyz/nothing')).status).toBe(404);
    expect((await get('/livez/non_learner')).status).toBe(404);
    expect((await get('/livez/')).status).toBe(404);
  });
});

describe('other paths', () => {
  it('/version says what is not known yet', async () => {
    const get = await member({});
    expect(JSON.parse((await get('/version')).body)).toEqual({
      etcdserver: '3.7.1',
      etcdcluster: 'not_decided',
      storage: 'unknown',
    });
  });

  it('peer listeners serve /version, and pass all other paths on', async () => {
    const says =
      (text: string) =>
      (_: IncomingMessage, response: ServerResponse): void => {
        response.end(text);
      };
    const routes = { raft: says('raft'), cluster: says('cluster') };
    const get = await serve(peerRoutes({ member: { view: () => well }, ...routes }));
    expect((await get('/version')).status).toBe(200);
    expect(await (await get('/metrics')).text()).toBe('cluster');
    expect(await (await get('/raft')).text()).toBe('raft');
    expect(await (await get('/raft/probing')).text()).toBe('raft');
    expect(await (await get('/rafters')).text()).toBe('cluster');
  });
});

describe('metrics', () => {
  it('count by label, sort by name, and print numbers as Go does', async () => {
    const metrics = new PrometheusMetrics();
    metrics.counter('b_total', 'Bs.', ['x']).inc(2, 'with "quotes"\n');
    metrics.gauge('a', 'As.').set(2_147_483_648);
    metrics.gaugeOf('c', 'Cs.', () => 0.5);
    const histogram = metrics.histogram('d', 'Ds.', [0.001, 0.002]);
    for (const value of [0.001, 0.0015, 5]) histogram.observe(value);
    metrics.counter('unused_total', 'Never counted.', ['x']);
    expect(await metrics.expose()).toBe(
      [
        '# HELP a As.\n# TYPE a gauge\na 2.147483648e+09',
        '# HELP b_total Bs.\n# TYPE b_total counter\nb_total{x="with \\"quotes\\"\\n"} 2',
        '# HELP c Cs.\n# TYPE c gauge\nc 0.5',
        '# HELP d Ds.\n# TYPE d histogram',
        'd_bucket{le="0.001"} 1\nd_bucket{le="0.002"} 2\nd_bucket{le="+Inf"} 3\nd_sum 5.0025\nd_count 3\n',
      ].join('\n'),
    );
  });

  it.each([
    [0, '0'],
    [999_999, '999999'],
    [1_000_000, '1e+06'],
    [0.0001, '0.0001'],
    [0.00005, '5e-05'],
    [-2.5, '-2.5'],
    [Infinity, '+Inf'],
    [NaN, 'NaN'],
  ])('%d prints as %s', (value, text) => {
    expect(formatNumber(value)).toBe(text);
  });

  it('show every method with every code at zero before its first call', async () => {
    const metrics = new PrometheusMetrics();
    const put = grpcMetrics(metrics)('etcdserverpb.KV', 'Put', 'unary');
    const before = await metrics.expose();
    expect(before.match(/^grpc_server_handled_total\{.*\} 0$/gm)).toHaveLength(17);
    put.started();
    put.received(10);
    put.sent(20);
    put.handled(RpcCode.outOfRange);
    const after = await metrics.expose();
    expect(after).toContain('grpc_server_handled_total{grpc_code="OutOfRange",grpc_method="Put",');
    expect(after).toContain('etcd_network_client_grpc_received_bytes_total 10\n');
    expect(after).toContain('etcd_network_client_grpc_sent_bytes_total 20\n');
  });

  it.each([
    ['etcdserverpb.Watch', 'Watch', 'watch'],
    ['etcdserverpb.Lease', 'LeaseKeepAlive', 'lease-keepalive'],
  ])('count what %s/%s cannot take, and not that its client leaves', async (service, name, api) => {
    const metrics = new PrometheusMetrics();
    const stream = grpcMetrics(metrics)(service, name, 'bidi_stream');
    const family = 'etcd_network_server_stream_failures_total';
    for (const code of [RpcCode.ok, RpcCode.cancelled, RpcCode.unavailable]) stream.handled(code);
    expect(await metrics.expose()).not.toContain(family);
    for (const code of [RpcCode.internal, RpcCode.resourceExhausted]) stream.handled(code);
    expect(await metrics.expose()).toContain(`${family}{API="${api}",Type="receive"} 2\n`);
  });

  it('of other calls count no failed stream', async () => {
    const metrics = new PrometheusMetrics();
    grpcMetrics(metrics)('etcdserverpb.KV', 'RangeStream', 'server_stream').handled(
      RpcCode.internal,
    );
    expect(await metrics.expose()).not.toContain('stream_failures_total');
  });

  it('are compressed for clients that accept gzip', async () => {
    const metrics = new PrometheusMetrics({ withProcess: true });
    const source = { view: () => well, linearizableRead: () => Promise.resolve() };
    const health = new Health(source, metrics, silentLogger);
    const get = await serve(requestListener(metricsHandler({ health, metrics }), silentLogger));
    const response = await get('/metrics');
    expect(response.headers.get('content-encoding')).toBe('gzip');
    expect(await response.text()).toContain('process_resident_memory_bytes ');
  });
});
