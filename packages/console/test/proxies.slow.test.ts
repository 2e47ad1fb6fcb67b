/** Goal: the console works behind a reverse proxy, and never shows old data as live. Method: Chromium, and a proxy that can be impaired. */
import { once } from 'node:events';
import { createServer, request } from 'node:http';
import type { AddressInfo } from 'node:net';
import { needs } from '@kv/harness';
import { beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { needChromium } from '../../client/test/browser/chromium.js';
import { useBench } from './bench.js';

const PREFIX = '/tools/kv';

/** Serves a member under a path prefix, and drops the headers of WebSockets, as nginx does by default. */
async function startProxy(
  port: number,
): Promise<{ url: string; cutWatches: (is: boolean) => void }> {
  let isCut = false;
  const watches = new Set<{ destroy(): void }>();
  const server = createServer((asked, reply) => {
    const { method, url = '' } = asked;
    const isWatch = url.includes('/v3/watch');
    if (!url.startsWith(`${PREFIX}/`) || (isWatch && isCut)) {
      reply.writeHead(404).end();
      return;
    }
    if (isWatch) watches.add(reply);
    const headers = Object.entries(asked.headers).filter(
      ([name]) => name !== 'upgrade' && name !== 'connection',
    );
    const path = url.slice(PREFIX.length);
    const target = { host: '127.0.0.1', port, agent: false };
    const sent = request({ ...target, method, path, headers: Object.fromEntries(headers) });
    sent.on('response', (response) => {
      response.pipe(reply.writeHead(response.statusCode ?? 502, response.headers));
    });
    sent.on('error', () => reply.destroy());
    reply.on('close', () => sent.destroy());
    asked.pipe(sent);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => {
    server.close().closeAllConnections();
  });
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}${PREFIX}`,
    cutWatches: (is) => {
      isCut = is;
      if (is) for (const watch of watches) watch.destroy();
    },
  };
}

describe('the console beside other applications', needs(needChromium()), () => {
  const bench = useBench();
  const read = async (key: string): Promise<string | undefined> =>
    (await bench.client.kv.find(key))?.text();

  beforeAll(async () => {
    const { auth } = bench.client;
    await auth.users.add('root', 'root');
    await auth.users.grantRole('root', 'root');
    await auth.enable();
  });

  it('reads, follows and writes under a path prefix without WebSockets', async () => {
    await bench.client.kv.put('proxied', 'one');
    const proxy = await startProxy(Number(new URL(bench.server.clientUrl).port));
    const tab = await bench.visit(`${proxy.url}/console#/changes`);
    await tab.logIn('root');
    await tab.sees(/Live changes.*created proxied one/);
    await bench.client.kv.delete('proxied');
    await tab.sees('deleted proxied', '.feed');

    proxy.cutWatches(true);
    await tab.sees(/Not live.*cannot follow changes/);
    await bench.client.kv.put('proxied', 'two');
    proxy.cutWatches(false);
    await tab.sees(/Live changes.*created proxied two/);

    await tab.go('keys?key=proxied');
    await tab.sees('two', '.code');
    await bench.client.kv.put('proxied', 'three');
    await tab.sees('three', '.code');
    await tab.replaceValue('four');
    await expect.poll(() => read('proxied')).toBe('four');
    await tab.go('');
    await tab.sees(/On disk [\d.]+ [kM]B/, '.charts');
  });

  it("writes although another application on the host has set a cookie named 'token'", async () => {
    await bench.client.kv.put('cookie', 'old');
    const tab = await bench.open('keys?key=cookie');
    await tab.page.evaluate(() => (document.cookie = 'token=of-another-application; path=/'));
    await tab.logIn('root');
    await tab.replaceValue('new');
    await expect.poll(() => read('cookie')).toBe('new');
  });
});
