/**
 * Runs a conformance script against one server and returns the transcript. The server is a fresh etcd, a fresh daemon
 * of ours or a test cluster; all advertise the same URLs.
 */
import { freePort, Member } from '@kv/harness';
import { runProxy } from '@kv/proxy';
import { silentLogger } from '@kv/server';
import { createTestCluster, type TestCluster } from '@kv/testing';
import { PortWire } from './port-wire.js';
import { Session, type Script } from './script.js';
import { GrpcWire, type Wire } from './wire.js';

const NAME = 'm';

/**
 * The URLs that every server advertises. Member and cluster IDs are derived from the peer URL, so they are equal for
 * all servers. Nothing listens at these URLs; the servers bind free ports.
 */
const CLIENT_URL = 'http://127.0.0.1:1';
export const PEER_URL = 'http://127.0.0.1:2';

/**
 * Runs a script on a fresh single-member daemon and returns the transcript. `program` is the server to run; the default
 * is ours.
 */
export async function transcriptOfDaemon(
  script: Script,
  program?: string,
): Promise<readonly string[]> {
  await using member = await Member.start({
    program,
    name: NAME,
    clientUrl: CLIENT_URL,
    peerUrl: PEER_URL,
    listenClientUrl: 'http://127.0.0.1:0',
    listenPeerUrl: 'http://127.0.0.1:0',
    args: ['--unsafe-no-fsync'],
  });
  return await transcriptOver(script, new GrpcWire(await member.process.ready()));
}

/** How a script connects to a test cluster: in the process, over a real socket, or through `etcd grpc-proxy`. */
export type Way = 'in process' | 'on a socket' | 'through a proxy';

/** Runs a script on a fresh test cluster of one member. */
export async function transcriptOfTestCluster(
  script: Script,
  way: Way,
): Promise<readonly string[]> {
  await using cluster = await createTestCluster({
    config: {
      name: NAME,
      initialCluster: [{ name: NAME, peerUrls: [PEER_URL] }],
      initialAdvertisePeerUrls: [PEER_URL],
      advertiseClientUrls: [CLIENT_URL],
    },
  });
  return await transcriptOver(script, timed(await wireTo(cluster, way), cluster));
}

/**
 * Advances the test cluster's virtual clock by a millisecond before each unary call. With a real server, some time
 * passes between calls, and the remaining TTLs of leases show that.
 */
function timed(wire: Wire, cluster: TestCluster): Wire {
  return {
    unary: async (method, request) => {
      await cluster.advance(1);
      return wire.unary(method, request);
    },
    serverStream: (method, request) => wire.serverStream(method, request),
    duplex: (method) => wire.duplex(method),
    close: () => {
      wire.close();
    },
  };
}

async function wireTo(cluster: TestCluster, way: Way): Promise<Wire> {
  if (way === 'on a socket') return new GrpcWire((await cluster.listen())[0] ?? '');
  if (way === 'through a proxy') return proxied((await cluster.listen())[0] ?? '');
  const { transport, endpoints } = cluster.connection();
  return new PortWire(transport, endpoints[0] ?? '');
}

/**
 * Starts the gRPC proxy in this process and connects to it. It is configured to list the cluster's members instead of
 * itself.
 */
async function proxied(endpoint: string): Promise<Wire> {
  const port = await freePort();
  const address = `127.0.0.1:${port}`;
  const words = ['grpc-proxy', 'start', `--endpoints=${endpoint}`, `--listen-addr=${address}`];
  const proxy = await runProxy([...words, '--advertise-client-url=', '--max-send-bytes=4000000'], {
    stdout: (text) => process.stdout.write(text),
    stderr: (text) => process.stderr.write(text),
    logger: () => silentLogger,
    args: [],
  });
  if (typeof proxy === 'number') throw new Error('the proxy did not start');
  const wire = new GrpcWire(address);
  return {
    unary: (method, request) => wire.unary(method, request),
    serverStream: (method, request) => wire.serverStream(method, request),
    duplex: (method) => wire.duplex(method),
    close: () => {
      wire.close();
      void proxy.close();
    },
  };
}

async function transcriptOver(script: Script, wire: Wire): Promise<readonly string[]> {
  try {
    const session = new Session(wire);
    await script.run(session);
    return session.transcript.lines;
  } finally {
    wire.close();
  }
}
