/**
 * Reads a `Job` from standard input, and prints the verdicts of etcd and of this store. The test starts it in new network, mount and UTS
 * namespaces, with a folder as its argument whose files are mounted over those in /etc.
 *
 * Go caches those files, so each case gets a new process of etcd's. Our forward and reverse lookups stay in the same processes, which must
 * notice that the files and the name servers have changed.
 */
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, statSync, writeFileSync } from 'node:fs';
import { get } from 'node:https';
import { connect, createServer, type AddressInfo, type Server } from 'node:net';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import type * as Network from '@kv/rpc/network';
import '../support/run-sources.ts';
import type { Case } from './cases.js';
import type { FixedCase } from './fixed-cases.js';

export interface Job {
  readonly cases: readonly (Case | FixedCase)[];
  /** The folder with etcd's programs. */
  readonly reference: string;
  /** The built checkout to test. */
  readonly checkout: string;
  readonly peer: { readonly cert: string; readonly key: string };
  /** Plants a defect: every forward lookup that fails gives a loopback address. */
  readonly acceptsEverything: boolean;
}

/** A verdict is the address to which a client has connected, `accepted` for a peer, or `refused`. */
export interface Result {
  readonly lookup: Case;
  readonly etcd: string;
  readonly ours: string;
  readonly isRight: boolean;
  readonly runs: number;
}

/** A stall of the machine looks like a slow name server, so an unexpected verdict counts only if it is repeated. */
const RUNS_MAX = 3;
const OUR_PEER_PORT = 21800;
const ETCD_PEER_PORT = 21802;

const folder = process.argv[2] ?? '';
if (statSync('/etc/hosts').ino !== statSync(join(folder, 'hosts')).ino) {
  throw new Error('This program changes the host name. Only lookups.slow.test.ts may start it.');
}
const job = (await json(process.stdin)) as Job;
const { startNameServer } = await import('./name-server.js');
const { withLookup } = (await import(
  join(job.checkout, 'packages/rpc/dist/network/index.js')
)) as typeof Network;
const CERT = join(folder, 'peer.crt');
const KEY = join(folder, 'peer.key');
writeFileSync(CERT, job.peer.cert);
writeFileSync(KEY, job.peer.key);

/** Starts a program, and resolves once it logs `pattern`. Rejects if it exits without that. */
function logs(
  program: string,
  args: string[],
  pattern: RegExp,
  stack: AsyncDisposableStack,
): Promise<void> {
  // The releases of etcd are built without cgo, and this setting makes any other build behave as they do.
  const env = { PATH: process.env['PATH'], GODEBUG: 'netdns=go', KV_WARM_UP: 'off' };
  const child = spawn(program, args, { env, stdio: ['ignore', 'ignore', 'pipe'] });
  const closed = once(child, 'close');
  stack.defer(async () => {
    child.kill('SIGKILL');
    await closed;
  });
  return new Promise((resolve, reject) => {
    let log = '';
    child.stderr.on('data', (chunk: Buffer) => {
      if (pattern.test((log += chunk.toString()))) resolve();
    });
    child.on('close', () => {
      reject(new Error(`${program} ${args.join(' ')} has exited:\n${log}`));
    });
  });
}

function startMember(program: string, port: number, stack: AsyncDisposableStack): Promise<void> {
  const args = [
    `--data-dir=${mkdtempSync(join(folder, 'data-'))}`,
    `--listen-peer-urls=https://127.0.0.1:${port},https://[::1]:${port}`,
    `--initial-advertise-peer-urls=https://127.0.0.1:${port}`,
    `--initial-cluster=default=https://127.0.0.1:${port}`,
    ...['listen', 'advertise'].map((each) => `--${each}-client-urls=http://127.0.0.1:${port + 1}`),
    `--peer-cert-file=${CERT}`,
    `--peer-key-file=${KEY}`,
    `--peer-trusted-ca-file=${CERT}`,
    '--peer-client-cert-auth',
    '--unsafe-no-fsync',
  ];
  return logs(program, args, /serving peer traffic|ready to serve client requests/, stack);
}

const ourProcesses = new AsyncDisposableStack();
let ourMember: Promise<void> | undefined;

/** etcdctl makes no reverse lookups. A member does, to check the address of a peer against its certificate. */
async function asPeer(
  address: string,
  isOurs: boolean,
  stack: AsyncDisposableStack,
): Promise<string> {
  const port = isOurs ? OUR_PEER_PORT : ETCD_PEER_PORT;
  if (isOurs) await (ourMember ??= startMember(join(job.checkout, 'bin/etcd'), port, ourProcesses));
  else await startMember(join(job.reference, 'etcd'), port, stack);
  const route = { host: address === '::1' ? address : '127.0.0.1', port, localAddress: address };
  const tls = { ...job.peer, ca: job.peer.cert, servername: 'a.peers.test' };
  return new Promise((resolve, reject) => {
    get({ ...route, ...tls, path: '/version', agent: false }, (response) => {
      response.destroy();
      resolve('accepted');
    }).on('error', (error: NodeJS.ErrnoException) => {
      if (error.code === 'ECONNRESET' || error.code === 'EPIPE') resolve('refused');
      else reject(error);
    });
  });
}

/** Connects as our programs do. kvctl itself would report a failed lookup only after its timeout. */
async function dial(host: string, port: number): Promise<string> {
  const socket = withLookup((lookup) => connect({ host, port, ...lookup }), port);
  try {
    await once(socket, 'connect');
    return plain(socket.remoteAddress);
  } catch {
    return job.acceptsEverything ? await dial('127.0.0.1', port) : 'refused';
  } finally {
    socket.destroy();
  }
}

const plain = (address = ''): string => address.replace(/^::ffff:/, '');

const firstConnection = (endpoint: Server): Promise<string> =>
  new Promise((resolve) => {
    endpoint.once('connection', ({ localAddress }) => {
      resolve(plain(localAddress));
    });
  });

async function verdictOf(
  { kind, name, servers, listensOn = '::' }: Case,
  isOurs: boolean,
): Promise<string> {
  await using stack = new AsyncDisposableStack();
  const endpoint = createServer((socket) => socket.on('error', () => undefined).resume());
  await once(stack.use(endpoint).listen(0, listensOn), 'listening');
  const { port } = endpoint.address() as AddressInfo;
  for (const server of servers) await startNameServer(server, port, stack);
  if (kind === 'reverse') return await asPeer(name, isOurs, stack);
  if (kind === 'forward' && isOurs) return await dial(name, port);
  const program = isOurs ? join(job.checkout, 'bin/kvctl') : join(job.reference, 'etcdctl');
  const target = kind === 'srv' ? `--discovery-srv=${name}` : `--endpoints=${name}:${port}`;
  const args = [target, '--debug', '--dial-timeout=1m', '--command-timeout=1m', 'get', 'key'];
  const failed = logs(program, args, /Error while dialing|dns lookup errors|getaddrinfo/, stack);
  return await Promise.race([firstConnection(endpoint), failed.then(() => 'refused')]);
}

async function compare(lookup: Case | FixedCase): Promise<Result> {
  writeFileSync(join(folder, 'resolv.conf'), lookup.resolvConf);
  writeFileSync(join(folder, 'hosts'), lookup.hosts ?? '');
  writeFileSync(join(folder, 'nsswitch.conf'), lookup.nsswitch ?? '');
  execFileSync('hostname', [lookup.hostname ?? 'node']);
  for (let runs = 1; ; runs++) {
    const etcd = await verdictOf(lookup, false);
    const ours = await verdictOf(lookup, true);
    const expected = 'expected' in lookup ? lookup.expected : { etcd, ours: etcd };
    const isRight = etcd === expected.etcd && ours === expected.ours;
    if (isRight || runs === RUNS_MAX) return { lookup, etcd, ours, isRight, runs };
  }
}

try {
  const results: Result[] = [];
  for (const lookup of job.cases) results.push(await compare(lookup));
  console.log(JSON.stringify(results));
} finally {
  await ourProcesses.disposeAsync();
}
