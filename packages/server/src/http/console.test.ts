import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { expect, it, onTestFinished, vi } from 'vitest';
import { consoleHandler } from './console.js';
import { PrometheusMetrics } from './prometheus.js';
import { clientHandler } from './routes.js';
import { answerInMemory, callInMemory } from './testing/memory-call.js';

const SCRIPT = 'let a;'.repeat(50_000);

function serve() {
  const root = mkdtempSync(join(tmpdir(), 'kv-console-'));
  onTestFinished(() => {
    rmSync(root, { recursive: true });
  });
  const folder = join(root, 'dist');
  mkdirSync(join(folder, 'assets'), { recursive: true });
  writeFileSync(join(root, 'outside.txt'), 'secret');
  writeFileSync(join(folder, 'index.html'), 'the page');
  writeFileSync(join(folder, 'assets', 'a-1.js'), SCRIPT);
  const findFolder = vi.fn(() => folder);
  const log = vi.fn();
  const handler = clientHandler({
    health: { find: () => undefined },
    metrics: new PrometheusMetrics(),
    member: { view: () => ({ clusterVersion: undefined, storageVersion: undefined }) },
    console: consoleHandler(findFolder, { log, enabled: () => true }),
  });
  return { handler, findFolder, log };
}

it('reads the files once, at the first request', async () => {
  const { handler, findFolder } = serve();
  expect(findFolder).not.toHaveBeenCalled();
  const [page, script] = await Promise.all([
    answerInMemory(handler, '/console/'),
    answerInMemory(handler, '/console/assets/a-1.js'),
  ]);
  expect(findFolder).toHaveBeenCalledOnce();
  expect(page).toMatchObject({ body: 'the page', headers: { 'cache-control': 'no-cache' } });
  expect(page.headers['content-security-policy']).toMatch(
    /^default-src 'none'; script-src 'self';/,
  );
  expect(script.body).toBe(SCRIPT);
  expect(script.headers['content-type']).toBe('text/javascript; charset=utf-8');
});

it('compresses for a client that accepts it, and sends no body for HEAD', async () => {
  const options = { method: 'HEAD', headers: { 'accept-encoding': 'gzip, br' } };
  expect(await answerInMemory(serve().handler, '/console/assets/a-1.js', options)).toMatchObject({
    body: '',
    headers: { 'content-encoding': 'gzip', 'content-length': String(gzipSync(SCRIPT).length) },
  });
});

it.each([
  ['GET', '/console', 307],
  ['GET', '/console/missing.js', 404],
  ['GET', '/console/assets', 404],
  ['GET', '/console/../outside.txt', 307],
  ['GET', '/console/%2e%2e/outside.txt', 404],
  ['GET', '/console/..%2foutside.txt', 404],
  ['POST', '/console/', 405],
])('%s %s: %d', async (method, path, status) => {
  const response = await answerInMemory(serve().handler, path, { method });
  expect(response.status).toBe(status);
  expect(response.body).not.toContain('secret');
});

it('stops writing to a client that does not read', async () => {
  await using reply = callInMemory(serve().handler, '/console/assets/a-1.js', {
    unreadBytesMax: 1,
  });
  await reply.head;
  await new Promise(setImmediate);
  expect(reply.unreadBytes).toBeLessThanOrEqual(16 * 1024);
});

it('logs why the files cannot be read, and tries again at the next request', async () => {
  const { handler, findFolder, log } = serve();
  findFolder.mockImplementationOnce(() => {
    throw new Error('not installed');
  });
  expect((await answerInMemory(handler, '/console/')).status).toBe(500);
  expect(log).toHaveBeenCalledWith('warn', expect.any(String), { error: 'Error: not installed' });
  expect((await answerInMemory(handler, '/console/')).body).toBe('the page');
});
