/** Tests a running daemon: gRPC and HTTP on one port or on separate ports, Unix sockets, and its logs and metrics. */
import { request as httpRequest } from 'node:http';
import { connect } from 'node:net';
import { join } from 'node:path';
import { DaemonProcess, freePort, memberArgs, TestClient } from '@kv/harness';
import { beforeEach, describe, expect, it, vi } from 'vitest';
import { differences, familiesOf } from '../monitoring/metric-families.js';
import { closeAfterTest, testFolder } from '../support/per-test.js';

let folder: string;

beforeEach(() => {
  folder = testFolder();
});

function start(...more: readonly string[]): DaemonProcess {
  const args = memberArgs(join(folder, 'data'), ...more);
  return closeAfterTest(new DaemonProcess({ args, warmsUp: true }));
}

function client(address: string): TestClient {
  return closeAfterTest(new TestClient(address));
}

interface Answer {
  readonly status: number;
  readonly headers: Readonly<Record<string, unknown>>;
  readonly body: string;
}

function http(
  address: string,
  path: string,
  options: { readonly method?: string; readonly headers?: Record<string, string> } = {},
): Promise<Answer> {
  const target = address.startsWith('/')
    ? { socketPath: address }
    : { host: address.split(':')[0], port: Number(address.split(':')[1]) };
  return new Promise((resolve, reject) => {
    httpRequest({ ...target, path, ...options }, (response) => {
      let body = '';
      response.setEncoding('utf8').on('data', (chunk: string) => {
        body += chunk;
      });
      response.on('end', () => {
        resolve({ status: response.statusCode ?? 0, headers: response.headers, body });
      });
    })
      .on('error', reject)
      .end();
  });
}

/** Sends bytes over a plain TCP connection, and returns everything received until the server closes it. */
function exchange(address: string, bytes: string | Buffer): Promise<string> {
  return new Promise((resolve) => {
    let received = '';
    const socket = connect(Number(address.split(':')[1]), '127.0.0.1');
    socket.on('data', (chunk) => {
      received += chunk.toString('latin1');
    });
    socket.on('error', () => undefined);
    socket.on('close', () => {
      resolve(received);
    });
    socket.write(bytes);
  });
}

describe('a daemon', () => {
  it.each([
    ['http2', '0'],
    ['http2', '2'],
    ['grpc-js', '0'],
  ])(
    'serves gRPC and HTTP on one port through %s, with %s threads for connections',
    async (transport, threads) => {
      await using daemon = new DaemonProcess({
        args: memberArgs(join(folder, 'data'), `--io-threads=${threads}`),
        env: { KV_TRANSPORT: transport },
      });
      const address = await daemon.ready();
      const kv = client(address);
      expect(await kv.put('a', '1')).toBe(2n);
      expect(await kv.get('a')).toBe('1');
      const health = await http(address, '/health');
      expect(health).toMatchObject({ status: 200, body: '{"health":"true","reason":""}' });
      expect(JSON.parse((await http(address, '/version')).body)).toEqual({
        etcdserver: '3.7.1',
        etcdcluster: '3.7.0',
        storage: '3.7.0',
      });
      expect(await http(address, '/readyz')).toMatchObject({ status: 200, body: 'ok\n' });
    },
  );

  it('keeps what was stored over a restart', async () => {
    const first = start();
    await client(await first.ready()).put('kept', 'yes');
    first.kill('SIGTERM');
    await first.exit;
    const second = start();
    const kv = client(await second.ready());
    expect(await kv.get('kept')).toBe('yes');
    expect(await kv.put('kept', 'still')).toBe(3n);
    expect((await second.line('server has already been initialized'))['dir-type']).toBe('member');
  });

  it('measures calls and itself, in the order and with the names of etcd', async () => {
    const daemon = start();
    const address = await daemon.ready();
    await client(address).put('a', '1');
    const { body, headers } = await http(address, '/metrics');
    expect(headers['content-type']).toBe('text/plain; version=0.0.4; charset=utf-8');
    expect(body).toContain('etcd_server_has_leader 1\n');
    expect(body).toContain('etcd_server_version{server_version="3.7.1"} 1\n');
    expect(body).toContain(
      'grpc_server_handled_total{grpc_code="OK",grpc_method="Put",grpc_service="etcdserverpb.KV",grpc_type="unary"} 1\n',
    );
    // Counters are exported as zero from the start, because rate queries in dashboards rely on that.
    expect(body).toContain(
      'grpc_server_handled_total{grpc_code="Canceled",grpc_method="Watch",grpc_service="etcdserverpb.Watch",grpc_type="bidi_stream"} 0\n',
    );
    expect(differences(familiesOf([body]))).toEqual([]);
    const names = [...body.matchAll(/^# TYPE (\S+)/gm)].map((match) => match[1] ?? '');
    expect(names).toEqual([...names].sort());
  });

  it('serves HTTP elsewhere when it is told to, and then gRPC only', async () => {
    const daemon = start(`--listen-client-http-urls=http://127.0.0.1:${await freePort()}`);
    const grpc = await daemon.served('grpc');
    const plain = await daemon.served('http');
    await client(grpc).put('a', '1');
    expect((await http(plain, '/health')).status).toBe(200);
    await expect(http(grpc, '/health')).rejects.toThrow();
    await daemon.line('rejected connection on client endpoint');
  });

  it('shows metrics and health, and nothing else, on metrics listeners', async () => {
    const path = join(folder, 'metrics.sock');
    const daemon = start(`--listen-metrics-urls=unix://${path}`);
    await daemon.ready();
    expect((await http(path, '/metrics')).status).toBe(200);
    expect((await http(path, '/livez')).body).toBe('ok\n');
    expect((await http(path, '/version')).status).toBe(404);
  });

  it('wrong methods and unknown paths', async () => {
    const address = await start('--enable-grpc-gateway=false').ready();
    for (const path of ['/', '/v2/keys', '/v3/watch', '/health/x', '/livez/x', '/%2e%2e']) {
      expect(await http(address, path), path).toMatchObject({
        status: 404,
        body: '404 page not found\n',
      });
    }
    const wrong = await http(address, '/health', { method: 'POST' });
    expect(wrong).toMatchObject({ status: 405, body: 'Method Not Allowed\n' });
    expect(wrong.headers['allow']).toBe('GET');
    expect((await http(address, '/metrics', { method: 'POST' })).status).toBe(200);
    expect((await http(address, `/${'a'.repeat(100_000)}`)).status).toBe(404);
  });

  it('hosts and origins that are not allowed', async () => {
    const daemon = start('--host-whitelist=good.example', '--cors=http://app.example');
    const address = await daemon.ready();
    const good = { host: 'good.example:1234' };
    expect((await http(address, '/health', { headers: { host: 'evil.example' } })).status).toBe(
      421,
    );
    const foreign = await http(address, '/health', { headers: { ...good, origin: 'http://x:1' } });
    expect(foreign.status).toBe(403);
    expect(foreign.headers['access-control-allow-origin']).toBeUndefined();
    const known = await http(address, '/health', {
      headers: { ...good, origin: 'http://app.example:80' },
    });
    expect(known.headers['access-control-allow-origin']).toBe('http://app.example:80');
    const options = await http(address, '/anything', { method: 'OPTIONS', headers: good });
    expect(options).toMatchObject({ status: 200, body: '' });
  });

  it.each(['0', '2'])(
    'web pages of other origins, by default (%s I/O threads)',
    async (threads) => {
      const address = await start(`--io-threads=${threads}`).ready();
      const status = async (path: string, headers: Record<string, string>, method = 'GET') =>
        (await http(address, path, { method, headers })).status;
      const origin = 'https://news.example';
      const rebound = { host: 'news.example:2379', origin: 'http://news.example:2379' };
      const upgrade = { origin, connection: 'Upgrade', upgrade: 'websocket' };
      expect(await status('/v3/maintenance/status', { origin }, 'POST')).toBe(403);
      expect(await status('/v3/maintenance/status', rebound, 'POST')).toBe(403);
      expect(await status('/v3/watch', upgrade)).toBe(403);
      expect(await status('/debug/vars', { host: rebound.host, 'accept-language': 'en' })).toBe(
        421,
      );
      expect(await status('/v3/maintenance/status', { host: rebound.host }, 'POST')).toBe(200);
    },
  );

  it('the keys are refused to a foreign host on loopback, unless the member advertises it', async () => {
    const address = await start('--advertise-client-urls=http://kv.example:2379').ready();
    const status = async (path: string, host: string): Promise<number> =>
      (await http(address, path, { headers: { host } })).status;
    expect(await status('/kv/a', 'evil.example:2379')).toBe(421);
    expect(await status('/kv/a', 'kv.example:2379')).toBe(404);
    expect(await status('/version', 'evil.example:2379')).toBe(200);
  });

  it('whoever speaks another protocol is let go, and others are not disturbed', async () => {
    const daemon = start();
    const address = await daemon.ready();
    const kv = client(address);
    await kv.put('a', '1');
    const tlsHello = Buffer.from('160301020001000001fc0303', 'hex');
    expect(await exchange(address, tlsHello)).toBe('');
    const rejected = await daemon.line('rejected connection on client endpoint');
    expect(rejected['error']).toContain('TLS');
    for (const text of [
      'SSH-2.0-OpenSSH_9.6\r\n',
      '\0\x01\x02\n',
      'PROXY TCP4 1.2.3.4 5.6.7.8 1 2\r\n',
    ]) {
      expect(await exchange(address, text)).toBe('');
    }
    expect(await kv.get('a')).toBe('1');
  });

  it('prints some lines for a person who asked for them, when it serves', async () => {
    await using daemon = new DaemonProcess({
      args: memberArgs(join(folder, 'data')),
      env: { KV_START_BANNER: '1' },
    });
    await daemon.ready();
    await vi.waitFor(() => {
      expect(daemon.stdout).toMatch(/get hello\n$/);
    }, 60_000);
    const lines = daemon.stdout.trim().split('\n');
    expect(lines).toHaveLength(3);
    expect(lines[1]).toContain(join(folder, 'data'));
    expect(lines[2]).toContain('kvctl --endpoints http://127.0.0.1:21400 put hello world');
  });
});

describe('the warm-up', () => {
  it('comes before the member is ready, and shows in neither store nor metrics', async () => {
    const daemon = start('--log-level=debug');
    const address = await daemon.ready();
    expect(daemon.lines.find(({ msg }) => msg === 'warmed up')?.['calls']).toBeGreaterThan(0);
    const { body } = await http(address, '/metrics');
    expect(body).toContain('\netcd_debugging_mvcc_current_revision 1\n');
    expect(body).toContain('\netcd_mvcc_put_total 0\n');
    expect(body).toContain('\netcd_network_client_grpc_received_bytes_total 0\n');
  });

  it('is left out with KV_WARM_UP=off', async () => {
    const args = memberArgs(join(folder, 'data'), '--log-level=debug');
    await using daemon = new DaemonProcess({ args, warmsUp: true, env: { KV_WARM_UP: 'off' } });
    await daemon.ready();
    expect(daemon.lines.map(({ msg }) => msg)).not.toContain('warmed up');
  });

  it('is not left out with another value, and the member warns of that', async () => {
    const args = memberArgs(join(folder, 'data'), '--log-level=debug');
    const env = { KV_WARM_UP: 'false', KV_V8_TUNING: '0', KV_BUNDLE: 'on' };
    await using daemon = new DaemonProcess({ args, warmsUp: true, env });
    await daemon.ready();
    expect(daemon.lines.map(({ msg }) => msg)).toContain('warmed up');
    const warnings = daemon.lines.filter(({ msg }) => msg.startsWith('ignored an env'));
    expect(warnings.map((line) => line['environment-variable'])).toEqual([
      'KV_V8_TUNING=0',
      'KV_WARM_UP=false',
    ]);
  });
});
