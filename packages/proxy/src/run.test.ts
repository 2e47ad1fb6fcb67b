/**
 * Goal: `etcd gateway` finds its endpoints, and refuses invalid ones with etcd's messages. Method: run the command
 * without a process.
 */
import { describe, expect, it } from 'vitest';
import { discover, type SrvRecord } from './discovery.js';
import { runProxy } from './run.js';

const silent = { enabled: () => false, log: () => undefined };

async function outcomeOf(line: string): Promise<{ code: unknown; out: string; err: string }> {
  let [out, err] = ['', ''];
  const code = await runProxy(line.split(' '), {
    stdout: (text) => (out += text),
    stderr: (text) => (err += text),
    logger: () => silent,
    args: [],
  });
  return { code, out, err };
}

describe('the command line of the proxies', () => {
  const loop =
    'SRV or endpoint (127.0.0.1:25999->127.0.0.1:25999) should not resolve to the gateway listen addr (127.0.0.1:25999)\n';

  it.each([
    ['gateway start --endpoints 127.0.0.1', 'error parsing endpoint "127.0.0.1"'],
    [
      'gateway start --endpoints 127.0.0.1:1 --listen-addr b',
      'failed to validate listen address: b\n',
    ],
    ['gateway start --endpoints 127.0.0.1:25999 --listen-addr 127.0.0.1:25999', loop],
    ['gateway start --endpoints= --listen-addr 127.0.0.1:25999', 'no endpoints found\n'],
  ])('refuses %s', async (line, out) => {
    expect(await outcomeOf(line)).toEqual({ code: 1, out, err: '' });
  });

  it.each([
    ['--auto-tls --client-crl-file=list', '--client-crl-file needs --trusted-ca-file'],
    ['--metrics-addr=https://127.0.0.1:1', 'the proxy has no certificate'],
  ])('refuses %s, which would protect nothing', async (flags, text) => {
    const { code, out, err } = await outcomeOf(`grpc-proxy start ${flags}`);
    expect(code).toBe(1);
    expect(out + err).toContain(text);
  });

  it('shows the flags after a mistake, and the mistake again', async () => {
    const { code, err } = await outcomeOf('gateway start --bogus');
    expect(code).toBe(1);
    expect(err).toMatch(/^Error: unknown flag: --bogus\nUsage:\n {2}etcd gateway start \[flags\]/);
    expect(err).toMatch(/\n\nunknown flag: --bogus$/);
  });
});

describe('endpoints from DNS', () => {
  const srv: SrvRecord = { name: 'infra0.example.com.', port: 2379, priority: 0, weight: 0 };
  const resolver = {
    srv: (name: string) =>
      name === '_etcd-client-x._tcp.example.com'
        ? Promise.resolve([srv])
        : Promise.reject(new Error('no such host')),
    addresses: () => Promise.resolve([]),
  };
  const common = { domain: 'example.com', serviceName: 'x', trustedCaFile: '' };

  it('are those of both services; one of them may be missing', async () => {
    const found = await discover({ ...common, insecure: true }, resolver, silent);
    expect(found.map(({ endpoint }) => endpoint)).toEqual(['http://infra0.example.com:2379']);
  });

  it('are left out when they are not encrypted, unless that is allowed', async () => {
    expect(await discover({ ...common, insecure: false }, resolver, silent)).toEqual([]);
  });

  it('must exist', async () => {
    const nowhere = { ...common, serviceName: '', insecure: true };
    await expect(discover(nowhere, resolver, silent)).rejects.toThrow('dns lookup errors');
  });
});
