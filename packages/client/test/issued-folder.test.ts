/** Goal: `Client.openFolder` explains a wrong folder, and never uses half of a new one. Method: files on disk, and servers in this process. */
import { once } from 'node:events';
import { rmSync, writeFileSync } from 'node:fs';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { createServer } from 'node:tls';
import { ServerCredentials } from '@grpc/grpc-js';
import { temporaryDirectory } from '@kv/harness';
import { kvService, RangeResponse } from '@kv/proto/kv';
import { selfSigned } from '@kv/rpc/testing';
import { afterAll, beforeEach, expect, onTestFinished, test } from 'vitest';
import { withTlsFiles } from '../src/calls/tls-files.js';
import { Client } from '../src/client.js';
import { fakeServer, type FakeServer } from './fake-server.js';

const { path: folder, remove } = temporaryDirectory();
afterAll(remove);

const [before, after] = [selfSigned('before'), selfSigned('after')];
const files = {
  caFile: join(folder, 'ca.crt'),
  certFile: join(folder, 'client.crt'),
  keyFile: join(folder, 'client.key'),
};
const envFile = join(folder, 'client.env');
const envOf = (url: string): string =>
  `ETCDCTL_ENDPOINTS=${url}\nETCDCTL_CACERT=ca.crt\nETCDCTL_CERT=client.crt\nETCDCTL_KEY=client.key\n`;

beforeEach(() => {
  writeFileSync(envFile, envOf('https://127.0.0.1:1'));
  writeFileSync(files.caFile, before.cert);
  writeFileSync(files.certFile, before.cert);
  writeFileSync(files.keyFile, before.key);
});

test.each([
  ['does not set ETCDCTL_ENDPOINTS', envFile, ''],
  ['kvutl cluster issue', envFile, undefined],
  ['client.key', files.keyFile, undefined],
  [/ca\.crt has no certificate in PEM$/, files.caFile, ''],
  ['belongs to another certificate', files.keyFile, after.key],
])('an incomplete folder is refused: %s', async (reason, file, text) => {
  if (text === undefined) rmSync(file);
  else writeFileSync(file, text);
  const opening = Client.openFolder(folder);
  await expect(opening).rejects.toMatchObject({ code: 'config' });
  await expect(opening).rejects.toThrow(reason);
  await expect(opening).rejects.toThrow(folder);
});

test('an empty path, and options that contradict the folder, are refused', async () => {
  await expect(Client.openFolder('')).rejects.toThrow(TypeError);
  await expect(Client.openFolder(folder, { tls: {} } as object)).rejects.toThrow('provides `tls`');
});

test('files take effect only when they are whole, and a key only with its certificate', async () => {
  const tls = withTlsFiles(files);
  const afterWriting = async (file: string, text: string): Promise<string[]> => {
    await Promise.resolve();
    writeFileSync(file, text);
    return [tls.ca, tls.cert, tls.key].map(String);
  };
  const old = [before.cert, before.cert, before.key];
  const both = before.cert + after.cert;
  for (const part of ['', both.slice(0, 100), both.slice(0, -100)])
    expect(await afterWriting(files.caFile, part)).toEqual(old);
  expect(await afterWriting(files.keyFile, after.key)).toEqual(old);
  expect(await afterWriting(files.certFile, after.cert.slice(0, -10))).toEqual(old);
  expect(await afterWriting(files.caFile, both)).toEqual([both, before.cert, before.key]);

  // The copy ends while a connection is between taking the certificate and taking the key.
  expect(String(tls.cert)).toBe(before.cert);
  writeFileSync(files.certFile, after.cert);
  expect(String(tls.key)).toBe(before.key);
  expect(await afterWriting(files.certFile, after.cert)).toEqual([both, after.cert, after.key]);
});

function serve(count: bigint): Promise<FakeServer> {
  const pair = { private_key: Buffer.from(before.key), cert_chain: Buffer.from(before.cert) };
  const header = { clusterId: 1n, memberId: 1n, revision: 1n, raftTerm: 1n };
  const range = (): Uint8Array =>
    kvService.range.response.encode(RangeResponse.create({ header, count }));
  return fakeServer(
    { [kvService.range.path]: range },
    {},
    ServerCredentials.createSsl(null, [pair]),
  );
}

test('the client follows new endpoints, but none from half a file or without TLS', async () => {
  await using first = await serve(1n);
  await using second = await serve(2n);
  const [old, moved] = [`https://${first.endpoint}`, `https://${second.endpoint}`];
  writeFileSync(envFile, envOf(old));
  let failureCount = 0;
  const hooks = {
    onConnection: (): void => {
      failureCount++;
    },
  };
  await using client = await Client.openFolder(folder, { hooks, timeoutMs: 60_000 });
  expect(await client.kv.count('k')).toBe(1);
  await first[Symbol.asyncDispose]();
  const waiting = client.kv.count('k');
  for (const text of [`ETCDCTL_ENDPOINTS=${moved}`, envOf(`http://${second.endpoint}`)]) {
    writeFileSync(envFile, text);
    failureCount = 0;
    await expect.poll(() => failureCount).toBeGreaterThan(0);
    expect(client.endpoints).toEqual([old]);
  }
  writeFileSync(envFile, envOf(moved));
  expect(await waiting).toBe(2);
});

test('the client uses a fallback only while the other endpoint is down', async () => {
  await using large = await serve(1n);
  await using small = await serve(2n);
  const [first, second] = [`https://${small.endpoint}`, `https://${large.endpoint}`];
  writeFileSync(envFile, `${envOf(`${first},${second}`)}KVCTL_FALLBACK_ENDPOINTS=${first}\n`);
  await using client = await Client.openFolder(folder, { timeoutMs: 60_000 });
  const count = (): Promise<number> => client.kv.count('k');
  await expect.poll(count).toBe(1);
  expect([await count(), await count(), await count()]).toEqual([1, 1, 1]);
  await large[Symbol.asyncDispose]();
  expect(await count()).toBe(2);
});

test('the remedy names the certificate if the member keeps closing the connection', async () => {
  const server = createServer(before, (socket) => socket.end().resume()).listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => void server.close());
  writeFileSync(envFile, envOf(`https://localhost:${(server.address() as AddressInfo).port}`));
  await using client = await Client.openFolder(folder);
  await expect
    .poll(() => client.kv.get('key', { timeoutMs: 200 }).catch((error: unknown) => error))
    .toMatchObject({ remedy: expect.stringContaining("the client's certificate") as string });
});
