/**
 * Goal: with `--gateway-cert-auth`, a certificate gives its own user's rights on the JSON gateway, and gives nothing to a wrong token, a web
 * page or a proxy. Method: real members and proxies, over HTTP/1.1, HTTP/2 and WebSockets.
 */
import { once } from 'node:events';
import { connect } from 'node:http2';
import { text } from 'node:stream/consumers';
import {
  Cluster,
  DAEMON,
  DaemonProcess,
  etcdPath,
  eventually,
  freePort,
  KVCTL,
  need,
  needs,
  run,
  type TlsFiles,
} from '@kv/harness';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { overWebSocket, post, tlsOf, type Headers } from './gateway-client.js';

const FLAG = '--gateway-cert-auth';
const TEST_MS = 120_000;
const PUT = { key: 'aw==', value: 'dg==' };
const WRITTEN = '"revision"';
const DENIED = 'etcdserver: permission denied';
const INVALID = 'etcdserver: invalid auth token';
const NO_USER = 'etcdserver: user name is empty';

const start = (args: readonly string[], program: string = DAEMON): Promise<Cluster> =>
  Cluster.start({
    members: 1,
    tls: 'mutual',
    program,
    args: ['--bcrypt-cost=4', ...args],
    users: [{ name: 'root' }, { name: 'app', isRoot: true }, { name: 'guest', password: 'g' }],
  });

const certificateOf = (cluster: Cluster, name: string): TlsFiles =>
  cluster.authority.issue(name, { usage: 'client', hasCommonName: name !== 'nameless' });

describe.each([0, 1])('with the flag and %i I/O threads', { timeout: TEST_MS }, (threads) => {
  let cluster: Cluster;
  let url: string;
  let app: TlsFiles;
  let token: string;

  beforeAll(async () => {
    cluster = await start([FLAG, `--io-threads=${threads}`]);
    const gateway = `${cluster.member(0).clientUrl}/v3`;
    url = `${gateway}/kv/put`;
    app = certificateOf(cluster, 'app');
    const { body } = await post(`${gateway}/auth/authenticate`, app, {
      name: 'guest',
      password: 'g',
    });
    ({ token } = JSON.parse(body) as { token: string });
  }, TEST_MS);

  afterAll(() => cluster.close());

  describe.each([
    ['a POST', post],
    ['a WebSocket', overWebSocket],
  ])('%s', (_, send) => {
    const put = async (headers: Headers, files = app): Promise<string> =>
      (await send(url, files, PUT, headers)).body;

    it("has the rights of the certificate's user", async () => {
      expect(await put({})).toContain(WRITTEN);
      expect(await put({ accept: '*/*' })).toContain(WRITTEN);
      expect(await put({}, certificateOf(cluster, 'guest'))).toContain(DENIED);
      expect(await put({}, certificateOf(cluster, 'nameless'))).toContain(NO_USER);
    });

    it.each(['authorization', 'grpc-metadata-token', 'grpc-metadata-authorization'])(
      'has only the rights of a token in %s',
      async (name) => {
        expect(await put({ [name]: token })).toContain(DENIED);
        for (const wrong of ['wrong', '', 'wröng', 'Bearer', 'Basic YTpi'])
          expect(await put({ [name]: wrong })).toContain(INVALID);
      },
    );

    it('is refused to a page of another origin', async () => {
      expect((await send(url, app, PUT, { origin: 'https://page.example' })).status).toBe(403);
      expect(await put({ origin: new URL(url).origin })).toContain(WRITTEN);
    });
  });

  it('a WebSocket has only the rights of a token in its subprotocol, cookie or query', async () => {
    const put = async (headers: Headers, query = ''): Promise<string> =>
      (await overWebSocket(url + query, app, PUT, headers)).body;
    expect(await put({ 'sec-websocket-protocol': `Bearer, ${token}` })).toContain(DENIED);
    for (const protocols of ['Bearer, wrong', 'wrong, Bearer', 'bearer, wrong'])
      expect(await put({ 'sec-websocket-protocol': protocols })).toContain(INVALID);
    expect(await put({ cookie: 'token=wrong' })).toContain(INVALID);
    expect(await put({}, '?grpc-metadata-token=wr%C3%B6ng')).toContain(INVALID);
  });

  it("HTTP/2 has the rights of the certificate's user", async () => {
    const session = connect(url, tlsOf(app));
    const stream = session.request({ ':method': 'POST', ':path': '/v3/kv/put' });
    const body = await text(stream.end(JSON.stringify(PUT)));
    session.close();
    await once(session, 'close');
    expect(body).toContain(WRITTEN);
  });
});

describe('with the flag, nobody gains rights through', { timeout: TEST_MS }, () => {
  let cluster: Cluster;
  beforeAll(async () => {
    cluster = await start([FLAG]);
  }, TEST_MS);
  afterAll(() => cluster.close());

  const filesOf = (name: string, prefix = ''): string[] => {
    const { authorityFile, certFile, keyFile } = certificateOf(cluster, name);
    return [
      `--${prefix}cacert=${authorityFile}`,
      `--${prefix}cert=${certFile}`,
      `--${prefix}key=${keyFile}`,
    ];
  };
  const proxyArgs = (kind: string, address: string): string[] => [
    ...[kind, 'start', `--endpoints=${cluster.member(0).clientUrl}`, `--listen-addr=${address}`],
  ];

  it('the gRPC proxy', async () => {
    const address = `127.0.0.1:${await freePort()}`;
    const named = await run(DAEMON, [...proxyArgs('grpc-proxy', address), ...filesOf('app')]);
    expect(named.stderr).toContain('cert has non empty Common Name');
    await using _proxy = new DaemonProcess({
      args: [...proxyArgs('grpc-proxy', address), ...filesOf('nameless')],
    });
    for (const path of ['/v3/kv/put', '/v3/cluster/member/list', '/kv/k']) {
      const response = await eventually(() =>
        fetch(`http://${address}${path}`, { method: 'POST', body: '{}' }),
      );
      expect([response.status, await response.text()]).toEqual([404, '404 page not found\n']);
    }
    const { stderr } = await run(KVCTL, [`--endpoints=${address}`, 'put', 'k', 'v']);
    expect(stderr).toContain(NO_USER);
  });

  it("the TCP gateway, which passes on the client's own certificate", async () => {
    const address = `127.0.0.1:${await freePort()}`;
    await using _proxy = new DaemonProcess({ args: proxyArgs('gateway', address) });
    const put = async (name: string): Promise<string> =>
      (await post(`https://${address}/v3/kv/put`, certificateOf(cluster, name), PUT)).body;
    expect(await eventually(() => put('app'))).toContain(WRITTEN);
    expect(await put('guest')).toContain(DENIED);
  });

  it("a follower, which reads its source with root's certificate", async () => {
    const source = `--follow=${cluster.member(0).clientUrl}`;
    const follower = await cluster.prepare({
      clusterArgs: [source, ...filesOf('root', 'follow-')],
    });
    await follower.start();
    const ask = async (name: string, path: string, message = {}): Promise<string> =>
      (await post(`${follower.clientUrl}/v3/${path}`, certificateOf(cluster, name), message)).body;
    await eventually(async () => {
      expect(await ask('app', 'kv/range', { key: PUT.key })).toContain('"revision"');
    });
    expect(await ask('app', 'kv/put', PUT)).toContain('"code"');
    expect(await ask('guest', 'kv/range', { key: PUT.key })).toContain(DENIED);
    expect(await ask('nameless', 'cluster/member/list')).toContain(NO_USER);
  });
});

it.each([
  [[FLAG], '1'],
  [[], '0'],
  [['--client-cert-auth=false'], undefined],
])('a member with %j reports %s to doctor', { timeout: TEST_MS }, async (args, value) => {
  const metrics = `http://127.0.0.1:${await freePort()}`;
  await using _cluster = await start([...args, `--listen-metrics-urls=${metrics}`]);
  const page = await (await fetch(`${metrics}/metrics`)).text();
  expect(/^kv_server_recipe_setting\{flag="gateway-cert-auth"\} (\d)$/m.exec(page)?.[1]).toBe(
    value,
  );
});

describe('without the flag', { timeout: TEST_MS }, () => {
  const refusal = {
    status: 400,
    body: 'CommonName of client sending a request against gateway will be ignored and not used as expected\n',
  };

  async function expectRefusal(program: string): Promise<void> {
    await using cluster = await start([], program);
    const app = certificateOf(cluster, 'app');
    const gateway = `${cluster.member(0).clientUrl}/v3`;
    expect(await post(`${gateway}/kv/put`, app, PUT)).toEqual(refusal);
    expect(await post(`${gateway}/cluster/member/list`, app, {})).toEqual(refusal);
    expect(await overWebSocket(`${gateway}/watch`, app, {})).toEqual(refusal);
  }

  it('we refuse a common name', () => expectRefusal(DAEMON));
  it('etcd does so with the same bytes', needs(need.etcd()), () => expectRefusal(etcdPath()));
});

it('the flag takes no user without --client-cert-auth', { timeout: TEST_MS }, async () => {
  await using cluster = await start([FLAG, '--client-cert-auth=false']);
  const url = `${cluster.member(0).clientUrl}/v3/kv/put`;
  expect((await post(url, certificateOf(cluster, 'app'), PUT)).body).toContain(NO_USER);
});
