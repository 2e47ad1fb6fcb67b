/**
 * Reads a `Job` from standard input, and prints the verdicts of etcd and of this store. The test starts it in new network, mount and UTS
 * namespaces, with a folder as its argument whose files are mounted over those in /etc.
 *
 * Go caches those files, so each case gets a new process of etcd's. Our forward and reverse lookups stay in the same processes, which must
 * notice that the files and the name servers have changed.
 */
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, statSync, writeFileSync } from 'node:fs';
import { get } from 'node:https';
import { connect, createServer, type AddressInfo, type Server } from 'node:net';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { DaemonProcess, Member } from '@kv/harness';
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

/** The releases of etcd are built without cgo, and this setting makes any other build behave as they do. */
const env = { GODEBUG: 'netdns=go' };

/** Resolves once a command logs `pattern`, also in a line that is not JSON. Rejects if it exits without that. */
function logs(command: DaemonProcess, pattern: RegExp): Promise<void> {
  return new Promise((resolve, reject) => {
    let log = '';
    command.child.stderr?.on('data', (chunk: Buffer) => {
      if (pattern.test((log += chunk.toString()))) resolve();
    });
    command.child.on('close', () => {
      reject(new Error(`${command.child.spawnargs.join(' ')} has exited:\n${log}`));
    });
  });
}

/** Starts a member that serves peers with TLS on both loopback addresses, and returns its peer port. */
async function servePeers(program: string, stack: AsyncDisposableStack): Promise<number> {
  const dataDir = mkdtempSync(join(folder, 'data-'));
  const tls = { peer: { certFile: CERT, keyFile: KEY, authorityFile: CERT } };
  const member = stack.use(await Member.create({ program, dataDir, tls, env }));
  const { port } = new URL(member.peerUrl);
  member.listenPeerUrl = `${member.peerUrl},https://[::1]:${port}`;
  await logs(
    member.launch('--unsafe-no-fsync'),
    /serving peer traffic|ready to serve client requests/,
  );
  return Number(port);
}

const ourProcesses = new AsyncDisposableStack();
let ourPeerPort: Promise<number> | undefined;

/** etcdctl makes no reverse lookups. A member does, to check the address of a peer against its certificate. */
async function asPeer(
  address: string,
  isOurs: boolean,
  stack: AsyncDisposableStack,
): Promise<string> {
  const port = isOurs
    ? await (ourPeerPort ??= servePeers(join(job.checkout, 'bin/etcd'), ourProcesses))
    : await servePeers(join(job.reference, 'etcd'), stack);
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
  const command = stack.use(new DaemonProcess({ program, args, env, stdout: 'ignore' }));
  const failed = logs(command, /Error while dialing|dns lookup errors|getaddrinfo/);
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
