/**
 * Goal: an application can bundle the published browser entry point, and the bundle is small. Method: the tarball is unpacked into an empty project
 * and bundled by Vite with its default settings. The example of `docs/browser.md` then runs in Chromium.
 */
import { mkdirSync, mkdtempSync, readFileSync, readdirSync, writeFileSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { needs, ROOT, succeed } from '@kv/harness';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { at, packageDir } from '../docs/examples.js';
import { serverForTest } from '../with-server.js';
import { bundle } from './bundle.js';
import { needChromium, openPage } from './chromium.js';

let project = '';

beforeAll(async () => {
  project = mkdtempSync(join(tmpdir(), 'kv-browser-'));
  const installed = join(project, 'node_modules', '@kv', 'client');
  mkdirSync(installed, { recursive: true });
  // `pnpm pack` would prepare the same files, but in a folder that other tests pack at the same time.
  const prepared = join(project, 'prepared');
  await succeed(join(ROOT, 'scripts/package/client.mjs'), [prepared]);
  await succeed('pnpm', ['pack', '--pack-destination', project], { cwd: prepared });
  const tarball = readdirSync(project).find((name) => name.endsWith('.tgz')) ?? '';
  await succeed('tar', ['-xzf', join(project, tarball), '--strip-components=1', '-C', installed]);
});

afterAll(() => rm(project, { recursive: true, force: true }));

function bundleOf(name: string, code: string): Promise<string> {
  writeFileSync(join(project, name), code);
  return bundle(join(project, name), { minify: true });
}

test('all exports together are below 73 kB gzipped, and use neither Node nor eval', async ({
  annotate,
}) => {
  const code = "import * as all from '@kv/client/browser';\nconsole.log({ ...all });\n";
  const script = await bundleOf('all.js', code);
  const bytes = gzipSync(script).length;
  await annotate(`${bytes} bytes gzipped`);
  expect(script).toContain('/v3/');
  expect(bytes).toBeLessThan(73_000);
  expect(script.match(/\b(Buffer\.|process\.\w|require\(|eval\(|Function\().{0,60}/g)).toBeNull();
});

test(
  'in Chromium, the documented example runs and sets no global',
  needs(needChromium()),
  async () => {
    const server = await serverForTest({ args: ['--cors=*'] });
    const text = readFileSync(join(packageDir, 'docs', 'browser.md'), 'utf8');
    const [, code = '', prints = ''] =
      /^```ts\n(.*?)^```\n\n```text\n(.*?)\n```/ms.exec(text) ?? [];
    const script = await bundleOf('example.ts', at(server.endpoint, code));
    const printed: string[] = [];
    const globals =
      '[globalThis, Symbol, Object.prototype, Uint8Array.prototype].flatMap(Reflect.ownKeys).map(String)';
    await using opened = await openPage(script, async (page) => {
      page.on('console', (message) => printed.push(message.text()));
      await page.evaluateOnNewDocument(
        `{ const before = ${globals}; globalThis.before = [...before, 'before']; }`,
      );
    });
    await expect.poll(() => [...printed, ...opened.problems].join('\n')).toBe(prints);
    const added = await opened.page.evaluate(`${globals}.filter((name) => !before.includes(name))`);
    expect(added).toEqual([]);
  },
);
