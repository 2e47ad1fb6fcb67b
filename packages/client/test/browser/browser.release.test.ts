/**
 * Goal: the browser entry point behaves like the client for Node. Method: the client's own suites are bundled with the built browser client and run in
 * Chromium, under a strict content security policy and from another origin than the member's. With `KV_EFFORT=2` they also run against etcd.
 */
import { join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import { need, needs } from '@kv/harness';
import type { Plugin } from 'vite';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { SERVERS } from '../with-server.js';
import { bundle } from './bundle.js';
import { needChromium, openPage } from './chromium.js';
import { Host } from './host.js';
import type { PageTests } from './page/main.js';

/** A global of the page. */
declare const pageTests: PageTests;

const packageDir = fileURLToPath(new URL('../../', import.meta.url));
const pageDir = join(packageDir, 'test', 'browser', 'page');

/** Gives the suites the built browser client in place of the client's source, and the page's versions of Vitest and the proxy. */
const standIns: Plugin = {
  name: 'stand-ins',
  enforce: 'pre',
  resolveId(source, importer = '') {
    if (source === 'vitest') return join(pageDir, 'vitest.ts');
    if (!source.startsWith('.')) return undefined;
    const path = relative(packageDir, join(importer, '..', source));
    if (path === 'test/faulty-proxy.js') return join(pageDir, 'faulty-proxy.ts');
    if (path === 'src/client.js') return join(packageDir, 'dist', 'browser-index.js');
    return path.startsWith('src/') ? join(packageDir, 'dist', relative('src', path)) : undefined;
  },
};

// Only an open page can list its tests, so one skipped test stands for all that cannot run.
describe('in Chromium', async () => {
  if (needChromium() !== undefined) {
    test('the suites pass', needs(needChromium()), () => undefined);
    return;
  }
  const script = await bundle(join(pageDir, 'main.ts'), { minify: false, plugins: [standIns] });
  for (const binary of SERVERS) {
    const options = needs(binary.name === 'etcd' ? need.longRun() : undefined, binary.skipReason);
    if (options.skip) {
      test(`the suites pass with ${binary.name}`, options, () => undefined);
      continue;
    }
    const host = new Host(binary.program);
    const callHost = (method: 'stop', args: [string]): unknown => host[method](...args);
    const opened = await openPage(script, (page) => page.exposeFunction('callHost', callHost));
    const { page, problems } = opened;
    expect(problems).toEqual([]);
    const names = await page.evaluate((server) => pageTests.collect(server), binary.name);

    describe(`with ${binary.name}`, () => {
      beforeAll(async () => {
        const endpoint = await host.startServer([]);
        await page.evaluate((at) => {
          pageTests.useServer(at);
        }, endpoint);
      });
      afterAll(async () => {
        await opened[Symbol.asyncDispose]();
        await host[Symbol.asyncDispose]();
      });

      test.each(names)('%s', async (name) => {
        expect(await page.evaluate((each) => pageTests.run(each), name)).toBeUndefined();
        expect(problems.splice(0)).toEqual([]);
      });
    });
  }
});
