/**
 * Goal: a follower gives nothing to a client that its source would refuse, on any route. Method: a source and its follower run in one
 * network namespace, and clients run there as two users, and in a second namespace.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { Cluster, need, needs, succeed, tlsArgs } from '@kv/harness';
import { expect, it, onTestFinished } from 'vitest';
import { canSandbox } from '../chart/rig/sandbox.js';
import type { Visit } from './try-routes.js';

const CLIENT = fileURLToPath(new URL('try-routes.ts', import.meta.url));
const ADDRESS = '10.9.0.1';
const [PLAIN, PEER, TLS, SOURCE_TLS] = [1001, 1002, 1003, 1004];
const OTHER_UID = 65_534;

type Outcome = 'served' | 'login' | 'refused' | 'unreachable';
const SOURCES = ['nothing', 'certificates', 'users', 'both'] as const;

/** What each client gets on the routes with data, for each protection in `SOURCES`. */
const TABLE = {
  owner: ['served', 'served', 'login', 'login'],
  ownerWithLogin: ['served', 'served', 'served', 'served'],
  ownerAtItsSocket: ['served', 'served', 'served', 'served'],
  other: ['served', 'refused', 'login', 'refused'],
  otherWithLogin: ['served', 'refused', 'served', 'refused'],
  otherAtSharedSocket: ['served', 'refused', 'login', 'refused'],
  otherAtOwnersSocket: ['unreachable', 'unreachable', 'unreachable', 'unreachable'],
  remote: ['served', 'refused', 'login', 'refused'],
  remoteWithLogin: ['served', 'refused', 'served', 'refused'],
  remoteWithCertificate: ['served', 'served', 'login', 'login'],
  remoteWithBoth: ['served', 'served', 'served', 'served'],
} as const satisfies Record<string, readonly Outcome[]>;
type Client = keyof typeof TABLE;

function onEachRoute(data: Outcome | undefined, peer: Outcome): Record<string, unknown> {
  const all = (names: string, outcome: unknown): Record<string, unknown> =>
    Object.fromEntries(names.split(' ').map((name) => [name, outcome]));
  return {
    ...all('range history snapshot hash promotion gateway webSocket keys', data),
    ...all('console variables profiles', data === 'login' ? 'served' : data),
    ...all('health metrics', data === 'unreachable' ? data : 'served'),
    peer,
  };
}

/** Returns the ID of a process that holds a new network namespace until the test ends. */
async function newNetwork(): Promise<string> {
  const holder = spawn('unshare', ['--net', 'sh', '-ec', 'ip link set lo up; echo; exec cat']);
  onTestFinished(() => {
    holder.kill();
  });
  await once(holder.stdout, 'data');
  return String(holder.pid);
}

const runIn = (network: string, ...command: readonly string[]): Promise<string> =>
  succeed('nsenter', ['-n', '-t', network, ...command]);

interface Setup {
  readonly source: (typeof SOURCES)[number];
  readonly flags?: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
}

/** Returns a function that tries all routes as one client. */
async function start(cluster: Cluster, { source: protection, flags = [], env = {} }: Setup) {
  const [here, there] = [await newNetwork(), await newNetwork()];
  const up = (address: string): string =>
    `ip address add ${address}/24 dev eth0; ip link set eth0 up`;
  await runIn(
    here,
    'sh',
    '-ec',
    `ip link add eth0 type veth peer name eth0 netns ${there}; ${up(ADDRESS)}`,
  );
  await runIn(there, 'sh', '-ec', up('10.9.0.2'));
  const server = cluster.authority.issue('localhost', { usage: 'server' });
  const {
    authorityFile: ca,
    certFile: cert,
    keyFile: key,
  } = cluster.authority.issue('app', { usage: 'client' });
  const common = {
    wrapper: ['nsenter', '-n', '-t', here],
    args: [...tlsArgs({ client: server }), `--trusted-ca-file=${ca}`, '--bcrypt-cost=4'],
    env,
  };
  const post = (url: string, body: object): Promise<string> =>
    runIn(here, 'curl', '-sSf', '--noproxy', '*', url, '-d', JSON.stringify(body));

  const [plain, secure] = ['http://127.0.0.1:1000', `https://127.0.0.1:${SOURCE_TLS}`];
  const source = await cluster.prepare({
    ...common,
    name: 'source',
    listenClientUrl: `${plain},${secure}`,
  });
  await source.start();
  await post(`${plain}/v3/kv/put`, { key: btoa('k'), value: btoa('secret') });
  const hasUsers = protection === 'users' || protection === 'both';
  const root = { name: 'root', password: 'right' };
  if (hasUsers) {
    await post(`${plain}/v3/auth/user/add`, root);
    await post(`${plain}/v3/auth/user/grant`, { user: 'root', role: 'root' });
    await post(`${plain}/v3/auth/enable`, {});
  }
  const shared = cluster.path('shared');
  const follower = await cluster.prepare({
    ...common,
    name: 'follower',
    listenClientUrl: `http://0.0.0.0:${PLAIN},https://0.0.0.0:${TLS},unix://${shared}`,
    listenPeerUrl: `http://0.0.0.0:${PEER}`,
    // The tests try the URLs without TLS too.
    args: [...common.args, '--allow-plaintext'],
  });
  const { dataDir } = follower;
  await follower.start(
    ...(protection === 'certificates' || protection === 'both'
      ? [
          `--follow=${secure}`,
          `--follow-cacert=${ca}`,
          `--follow-cert=${cert}`,
          `--follow-key=${key}`,
        ]
      : [`--follow=${plain}`]),
    ...(hasUsers ? ['--follow-user=root:right'] : []),
    '--storage-engine=sqlite',
    '--enable-pprof',
    '--enable-console',
    ...flags,
  );
  for (const path of [cluster.path(), dataDir, join(dataDir, 'member')]) chmodSync(path, 0o755);
  chmodSync(shared, 0o777);
  const login = hasUsers
    ? await post(`http://127.0.0.1:${PLAIN}/v3/auth/authenticate`, root)
    : '{}';
  const isRestricted = protection !== 'nothing' && !flags.includes('--follow-open-access');
  await expect.poll(() => follower.process.stderr.includes('runs as root')).toBe(isRestricted);
  const { token } = JSON.parse(login) as { token?: string };
  // A WebSocket takes its token from the cookie.
  const headers = token === undefined ? {} : { authorization: token, cookie: `token=${token}` };

  const at = (host: string, port = PLAIN): Visit => ({
    address: { host, port },
    peerAddress: { host, port: PEER },
  });
  const owner = at('127.0.0.1');
  const other = { ...owner, uid: OTHER_UID };
  const address = { path: join(dataDir, 'member/owner/socket') };
  const certified = { ...at(ADDRESS, TLS), files: { ca, cert, key } };
  const visits: Record<Client, Visit> = {
    owner,
    ownerWithLogin: { ...owner, headers },
    ownerAtItsSocket: { ...owner, address },
    other,
    otherWithLogin: { ...other, headers },
    otherAtSharedSocket: { ...other, address: { path: shared } },
    otherAtOwnersSocket: { ...other, address },
    remote: at(ADDRESS),
    remoteWithLogin: { ...at(ADDRESS), headers },
    remoteWithCertificate: certified,
    remoteWithBoth: { ...certified, headers },
  };
  return async (client: Client, more: Partial<Visit> = {}): Promise<Record<string, string>> => {
    const visit = JSON.stringify({ ...visits[client], ...more });
    const output = await runIn(
      client.startsWith('remote') ? there : here,
      process.execPath,
      CLIENT,
      visit,
    );
    return JSON.parse(output) as Record<string, string>;
  };
}

const TEST = {
  ...needs(need.that(canSandbox(), 'namespaces, bridges or overlays for pods cannot be created')),
  timeout: 600_000,
};

it.for(SOURCES)('shows who gets what if the source is protected by %s', TEST, async (source) => {
  await using cluster = await Cluster.create({ members: 0 });
  const visit = await start(cluster, { source });
  const rows = (Object.keys(TABLE) as Client[]).map(async (client) => {
    const peer = source === 'nothing' || client.startsWith('owner') ? 'served' : 'refused';
    const data = TABLE[client][SOURCES.indexOf(source)];
    expect.soft(await visit(client), client).toEqual(onEachRoute(data, peer));
  });
  await Promise.all(rows);
});

it.for([{ flags: ['--io-threads=1'] }, { env: { KV_TRANSPORT: 'grpc-js' } }])(
  'gives the same with %j',
  TEST,
  async (variant) => {
    await using cluster = await Cluster.create({ members: 0 });
    const visit = await start(cluster, { source: 'certificates', ...variant });
    expect(await visit('owner')).toEqual(onEachRoute('served', 'served'));
    expect(await visit('other')).toEqual(onEachRoute('refused', 'refused'));
    expect(await visit('remote')).toEqual(onEachRoute('refused', 'refused'));
    expect(await visit('remoteWithCertificate')).toEqual(onEachRoute('served', 'refused'));
  },
);

it(
  "is opened neither by TLS alone, by the source's CA, nor by the owner's browser",
  TEST,
  async () => {
    await using cluster = await Cluster.create({ members: 0 });
    const visit = await start(cluster, { source: 'certificates', flags: ['--trusted-ca-file='] });
    expect(await visit('remoteWithCertificate')).toEqual(onEachRoute('refused', 'refused'));
    for (const [headers, flag] of [
      [{ origin: 'https://page.example' }, '--cors'],
      [{ host: 'page.example' }, '--host-whitelist'],
    ] as const) {
      const { gateway, webSocket, keys, peer } = await visit('owner', { headers });
      if ('origin' in headers) expect(peer).toContain('web pages may not');
      for (const outcome of [gateway, webSocket, keys]) expect(outcome).toContain(flag);
    }
    const ownPage = { host: `localhost:${PLAIN}`, origin: `http://localhost:${PLAIN}` };
    expect(await visit('owner', { headers: ownPage })).toEqual({
      ...onEachRoute('served', 'refused'),
      peer: expect.stringContaining('web pages may not') as unknown,
    });
  },
);

it('still demands a login with --follow-open-access, but no certificate', TEST, async () => {
  await using cluster = await Cluster.create({ members: 0 });
  const visit = await start(cluster, { source: 'both', flags: ['--follow-open-access'] });
  expect(await visit('other')).toEqual(onEachRoute('login', 'served'));
  expect(await visit('remoteWithLogin')).toEqual(onEachRoute('served', 'served'));
});
