import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { noMetrics, systemClock } from '@kv/base';
import { expect, it, onTestFinished, vi } from 'vitest';
import { HttpTransport } from './http-transport.js';

// A name with a final dot is not exempt from the proxy, but this one leads to this machine, where nothing listens on port 1.
const PEER = 'localhost.';

it.each([
  [true, 2, `that HTTP_PROXY names. To connect directly, add ${PEER} to NO_PROXY`],
  [false, 0, 'set ETCD_ALLOW_PEER_PROXY=true'],
])(
  'with allowsPlainProxy %s, the proxy sees %i requests, and one warning names it',
  async (allowsPlainProxy, count, hint) => {
    let requests = 0;
    const proxy = createServer((_, response) => {
      requests += 1;
      response.writeHead(403).end();
    }).listen(0, '127.0.0.1');
    await once(proxy, 'listening');
    vi.stubEnv('HTTP_PROXY', `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`);
    vi.stubEnv('NO_PROXY', 'other.test');
    const hints: unknown[] = [];
    const peers = new HttpTransport({
      clock: systemClock,
      logger: {
        enabled: () => true,
        log: (_level, _message, fields) => hints.push(fields?.['hint']),
      },
      metrics: noMetrics,
      allowsPlainProxy,
    });
    onTestFinished(async () => {
      vi.unstubAllEnvs();
      await peers.close();
      proxy.close();
    });
    for (const path of ['members', 'version'])
      await peers.get(`http://${PEER}:1/${path}`, 30_000).catch(() => undefined);
    expect(requests).toBe(count);
    expect(hints).toEqual([expect.stringContaining(hint)]);
  },
);
