/**
 * Goal: outgoing connections follow etcd's conventions for proxies, TLS and name lookups. Method: real programs, whose counterparts have names
 * that only a test proxy knows. `KV_RELEASE` runs the tests against a release.
 */
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createSecureServer } from 'node:http2';
import type { AddressInfo } from 'node:net';
import { dirname, join } from 'node:path';
import { Cluster, DaemonProcess, freePort, freePorts, need, needs } from '@kv/harness';
import { selfSigned, startHttpProxy } from '@kv/rpc/testing';
import { expect, it, onTestFinished, vi } from 'vitest';
import { daemonPath, preload, put, startMember } from '../fixed-faults/programs.js';
import { testFolder } from '../support/per-test.js';

const WAIT_MS = 60_000;
vi.setConfig({ testTimeout: 3 * WAIT_MS });

/** Runs `kvctl` without the environment of this process, which may have proxy settings of its own. */
async function kvctl(env: Record<string, string>, ...args: readonly string[]): Promise<string> {
  const program = join(dirname(daemonPath), 'kvctl');
  await using command = new DaemonProcess({
    program,
    env,
    args: ['--dial-timeout=30s', '--command-timeout=30s', ...args],
  });
  await command.exit;
  return command.stdout + command.stderr;
}

it('members, discovery, the gRPC proxy and kvctl connect through the proxy of the environment', async () => {
  const proxy = await startHttpProxy('user:secret');
  onTestFinished(() => {
    proxy.close();
  });
  const url = `http://user:secret@${proxy.address}`;
  const env = { HTTP_PROXY: url, HTTPS_PROXY: url };
  const service = await startMember(testFolder());
  await put(service, '/_etcd/registry/token/_config/size', '2');
  const [a = 0, b = 0, front = 0] = await freePorts(3);
  await using cluster = await Cluster.start({
    program: daemonPath,
    env: { ...env, ETCD_ALLOW_PEER_PROXY: 'true' },
    members: Object.entries({ a, b }).map(([name, port]) => ({
      name,
      peerUrl: `http://${name}.test:${port}`,
      listenPeerUrl: `http://127.0.0.1:${port}`,
      clusterArgs: [
        '--discovery-token=token',
        `--discovery-endpoints=${service.clientUrl.replace('127.0.0.1', 'discovery.test')}`,
      ],
    })),
  });
  const upstream = cluster.member(0).endpoint.replace('127.0.0.1', 'member.test');
  const args = [
    'grpc-proxy',
    'start',
    `--listen-addr=127.0.0.1:${front}`,
    `--endpoints=${upstream}`,
  ];
  await using grpcProxy = new DaemonProcess({ program: daemonPath, env, args });
  await grpcProxy.line('started gRPC proxy');
  expect(await kvctl(env, `--endpoints=front.test:${front}`, 'put', 'k', 'v')).toBe('OK\n');
  const seen = proxy.requests.map((request) => request.replace(/:\d+.*/, ''));
  expect(seen).toEqual(
    expect.arrayContaining([
      ...['discovery', 'member', 'front'].map((name) => `CONNECT ${name}.test`),
      ...['a', 'b'].map((name) => `GET http://${name}.test`),
    ]),
  );
});

it('the gRPC proxy checks its health at the address where it listens', async () => {
  const { clientUrl } = await startMember(testFolder());
  const port = await freePort();
  const args = [
    'grpc-proxy',
    'start',
    `--listen-addr=127.0.0.1:${port}`,
    `--endpoints=${clientUrl}`,
  ];
  await using grpcProxy = new DaemonProcess({ program: daemonPath, args });
  await grpcProxy.line('started gRPC proxy');
  const health = async (): Promise<string> =>
    (await fetch(`http://127.0.0.1:${port}/proxy/health`)).text();
  await expect.poll(health, { timeout: WAIT_MS / 2 }).toContain('"health":"true"');
});

it('traces go to a collector that requires TLS and a client certificate', async () => {
  const folder = testFolder();
  const pair = selfSigned('collector');
  const [cert, key] = [join(folder, 'cert.pem'), join(folder, 'key.pem')];
  writeFileSync(cert, pair.cert);
  writeFileSync(key, pair.key);
  let received = '';
  const tls = { ...pair, ca: pair.cert, requestCert: true };
  const collector = createSecureServer(tls, (request, response) => {
    received += `${request.url} ${String(request.headers['tenant'])} `;
    request.setEncoding('latin1').on('data', (text: string) => (received += text));
    request.on('end', () => {
      response.writeHead(200, { 'content-type': 'application/grpc' });
      response.addTrailers({ 'grpc-status': '0' });
      response.end(Buffer.alloc(5));
    });
  });
  await once(collector.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void collector.close());
  const flags = [
    '--enable-distributed-tracing',
    `--distributed-tracing-address=localhost:${(collector.address() as AddressInfo).port}`,
    '--distributed-tracing-sampling-rate=1000000',
  ];
  const member = await startMember(join(folder, 'data'), flags, {
    OTEL_BSP_SCHEDULE_DELAY: '50',
    OTEL_EXPORTER_OTLP_CERTIFICATE: cert,
    OTEL_EXPORTER_OTLP_CLIENT_CERTIFICATE: cert,
    OTEL_EXPORTER_OTLP_CLIENT_KEY: key,
    OTEL_EXPORTER_OTLP_HEADERS: 'tenant=blue',
  });
  await put(member, 'k', 'v');
  await vi.waitUntil(() => received.includes('etcdserverpb.KV/Put'), WAIT_MS);
  expect(received).toContain('/opentelemetry.proto.collector.trace.v1.TraceService/Export blue');
});

it(
  'the gateway and kvctl find a name without the lookup that blocks a thread',
  needs(need.linux()),
  async () => {
    const env = preload(`
      import dns from 'node:dns';
      const { lookup } = dns;
      dns.lookup = (host, ...rest) => (host === 'localhost' ? process.exit(70) : lookup(host, ...rest));`);
    const { clientUrl } = await startMember(testFolder());
    const port = await freePort();
    const endpoints = `--endpoints=localhost:${new URL(clientUrl).port}`;
    const args = ['gateway', 'start', `--listen-addr=127.0.0.1:${port}`, endpoints];
    await using gateway = new DaemonProcess({ program: daemonPath, env, args });
    await gateway.line('ready to proxy client requests');
    expect(await kvctl(env, `--endpoints=localhost:${port}`, 'put', 'k', 'v')).toBe('OK\n');
  },
);
