/** Presents chains to real programs. A program has accepted a chain if it sends any application data over that connection. */
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { connect, createServer, type TLSSocket } from 'node:tls';
import {
  addressArgs,
  DaemonProcess,
  freePort,
  initialClusterArgs,
  temporaryDirectory,
  tlsArgs,
} from '@kv/harness';
import { startHttpProxy } from '@kv/rpc/testing';
import { Random } from '../../chaos/random.js';
import type { Case } from './cases.js';
import { altNames, issue, keyOf, revocationList } from './drafts.js';
import { chainOf } from './recipes.js';

export interface Programs {
  readonly daemon: string;
  readonly ctl: string;
  readonly nodeArgs?: readonly string[];
}

type Command = readonly [program: string, ...args: string[]];

const sendsData = (socket: TLSSocket): Promise<boolean> =>
  new Promise((resolve) => {
    socket.on('error', () => undefined);
    socket.once('close', () => {
      resolve(false);
    });
    socket.once('data', () => {
      resolve(true);
      socket.destroy();
    });
  });

function request(port: number, { tls }: Case): Promise<boolean> {
  const socket = connect({ ...tls, host: '127.0.0.1', port, rejectUnauthorized: false });
  socket.write('GET /version HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n');
  return sendsData(socket);
}

/** Serves the chain until the first connection has shown the verdict. */
async function serve(
  { tls, host }: Case,
  signal: AbortSignal,
): Promise<{ url: string; verdict: Promise<boolean> }> {
  const server = createServer({ ...tls, ALPNProtocols: ['http/1.1', 'h2'] });
  const verdict = new Promise<boolean>((resolve) => {
    server.on('secureConnection', (socket) => {
      resolve(sendsData(socket));
    });
    server.on('tlsClientError', () => {
      resolve(false);
    });
  });
  // Retries would only cost CPU time. The port stays taken, so that they cannot reach another test.
  server.once('connection', () =>
    server.removeAllListeners('connection').on('connection', (socket) => socket.destroy()),
  );
  await once(server.listen({ port: 0, host: '127.0.0.1', signal }), 'listening');
  return { url: `https://${host}:${String((server.address() as AddressInfo).port)}`, verdict };
}

function writeFiles(directory: string, cases: readonly Case[]): void {
  const { root, leaf, names } = chainOf('of the member', 'server', 'kubeadm', new Random(0));
  leaf.extensions['names'] = altNames(...names);
  writeFileSync(join(directory, 'ca'), issue(root) + cases.map(({ trusted }) => trusted).join(''));
  writeFileSync(join(directory, 'cert'), issue(leaf));
  writeFileSync(
    join(directory, 'key'),
    keyOf(leaf).privateKey.export({ type: 'pkcs8', format: 'pem' }),
  );
  writeFileSync(join(directory, 'crl'), revocationList(root));
}

async function member(
  name: string,
  peers: readonly string[],
): Promise<{ args: string[]; clientPort: number; peerPort: number }> {
  const [clientPort, peerPort] = [await freePort(), await freePort()];
  const own = {
    name,
    dataDir: name,
    clientUrl: `https://127.0.0.1:${clientPort}`,
    peerUrl: `https://127.0.0.1:${peerPort}`,
  };
  const files = { certFile: 'cert', keyFile: 'key', authorityFile: 'ca' };
  const args = [
    ...addressArgs(own),
    ...initialClusterArgs([own, ...peers.map((peerUrl, at) => ({ name: `m${at}`, peerUrl }))]),
    ...tlsArgs({ client: files, peer: files, isMutual: true }),
    '--client-crl-file=crl',
    '--peer-crl-file=crl',
    // The time limits for dialling grow with this one. A timeout would look like a refusal.
    ...(peers.length > 0 ? ['--election-timeout=50000', '--heartbeat-interval=5000'] : []),
  ];
  return { args, clientPort, peerPort };
}

/** Returns whether the programs accept each case. Three processes judge all the cases. */
export async function ask(
  { daemon, ctl, nodeArgs }: Programs,
  cases: readonly Case[],
): Promise<Map<Case, boolean>> {
  const verdicts = new Map<Case, boolean>();
  const directory = temporaryDirectory();
  // The proxy takes every name for this machine, so that no name server is asked.
  const proxy = await startHttpProxy();
  const finished = new AbortController();
  process.getBuiltinModule('node:events').setMaxListeners(0, finished.signal);

  async function run(
    [program, ...args]: Command,
    work: (child: DaemonProcess) => Promise<void>,
  ): Promise<void> {
    // The peers are no members, so a founding must not wait for them. etcd ignores the variable, but would refuse the flag.
    const founding = args.some((arg) => arg.startsWith('--initial-cluster=')) && {
      ETCD_STRICT_FOUNDING: 'false',
    };
    const env = { HTTPS_PROXY: `http://${proxy.address}`, ...founding };
    const child = new DaemonProcess({ program, args, nodeArgs, env, cwd: directory.path });
    try {
      await work(child);
    } finally {
      await child.end();
    }
  }

  async function dialled(
    role: Case['role'],
    command: (urls: string[]) => Command | Promise<Command>,
  ): Promise<void> {
    const chosen = cases.filter((each) => each.role === role);
    if (chosen.length === 0) return;
    const servers = await Promise.all(
      chosen.map(async (each) => ({ each, ...(await serve(each, finished.signal)) })),
    );
    await run(await command(servers.map(({ url }) => url)), async (child) => {
      const late = once(AbortSignal.timeout(90_000), 'abort');
      for (const { each, verdict } of servers) {
        const result = await Promise.race([verdict, late]);
        if (typeof result !== 'boolean')
          throw new Error(`${each.label} was not dialled:\n${child.stderr.slice(-3000)}`);
        verdicts.set(each, result);
      }
    });
  }

  try {
    writeFiles(directory.path, cases);
    const { args, clientPort, peerPort } = await member('listening', []);
    await run([daemon, ...args], async (child) => {
      await child.ready();
      for (const each of cases) {
        if (each.role === 'client') verdicts.set(each, await request(clientPort, each));
        if (each.role === 'dialling peer') verdicts.set(each, await request(peerPort, each));
      }
    });
    const patient = ['--dial-timeout=80s', '--command-timeout=80s'];
    await dialled('server', (urls) => [
      ctl,
      '--cacert=ca',
      `--endpoints=${urls.join()}`,
      ...patient,
      'endpoint',
      'health',
    ]);
    await dialled('dialled peer', async (urls) => [
      daemon,
      ...(await member('dialling', urls)).args,
    ]);
    return verdicts;
  } finally {
    finished.abort();
    proxy.close();
    directory.remove();
  }
}
