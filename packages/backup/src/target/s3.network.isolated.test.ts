/** Goal: uploads of any size reach S3 through a proxy, and with a company's CA. Method: a server that only counts the bytes of each request. */
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type RequestListener } from 'node:http';
import { createServer as createSecureServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { selfSigned, startHttpProxy, type SelfSigned } from '@kv/rpc/testing';
import { beforeEach, expect, it, onTestFinished, vi } from 'vitest';
import { openTarget } from './open-target.js';

/** From 2 MiB on, the SDK sends a request in another way. */
const BYTES = 3 * 1024 * 1024;

vi.setConfig({ testTimeout: 60_000 });

beforeEach(() => {
  vi.stubEnv('AWS_ACCESS_KEY_ID', 'key').stubEnv('AWS_SECRET_ACCESS_KEY', 'secret');
  vi.stubEnv('AWS_REGION', 'us-east-1').stubEnv('AWS_EC2_METADATA_DISABLED', 'true');
  vi.stubEnv('AWS_MAX_ATTEMPTS', '1').stubEnv('NO_PROXY', 'other.test');
  return () => vi.unstubAllEnvs();
});

/** Returns the sizes of the requests that have arrived. */
async function upload(origin: string, pair?: SelfSigned, query = ''): Promise<readonly number[]> {
  const sizes: number[] = [];
  const count: RequestListener = (request, response) => {
    void buffer(request).then(({ length }) => {
      sizes.push(length);
      response.end();
    });
  };
  const server = pair === undefined ? createServer(count) : createSecureServer(pair, count);
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  const target = await openTarget(`s3://bucket/p?endpoint=${origin}:${port}${query}`);
  onTestFinished(() => {
    target.close();
    server.close();
  });
  await target.write('file', Readable.from([Buffer.alloc(BYTES)]), new AbortController().signal);
  return sizes;
}

async function proxyIn(variable: string): Promise<readonly string[]> {
  const proxy = await startHttpProxy();
  onTestFinished(() => {
    proxy.close();
  });
  vi.stubEnv(variable, proxy.address);
  return proxy.requests;
}

it('trusts AWS_CA_BUNDLE for a large upload too', async () => {
  const pair = selfSigned('s3');
  const folder = mkdtempSync(join(tmpdir(), 'kv-s3-network-'));
  onTestFinished(() => {
    rmSync(folder, { recursive: true });
  });
  writeFileSync(join(folder, 'ca.pem'), pair.cert);
  vi.stubEnv('AWS_CA_BUNDLE', join(folder, 'ca.pem'));
  expect(await upload('https://127.0.0.1', pair)).toEqual([BYTES]);
});

it('follows HTTP_PROXY', async () => {
  const requests = await proxyIn('HTTP_PROXY');
  expect(await upload('http://s3.test')).toEqual([BYTES]);
  expect(requests).toEqual([expect.stringMatching(/^PUT http:\/\/s3.test:\d+\/bucket\/p\/file/)]);
});

it('follows HTTPS_PROXY, and verifies the server at the end of the tunnel', async () => {
  const requests = await proxyIn('HTTPS_PROXY');
  await expect(upload('https://s3.test', selfSigned('s3'))).rejects.toThrow('self-signed');
  expect(requests).toEqual([expect.stringMatching(/^CONNECT s3.test:\d+$/)]);
});

it('puts the bucket into the host name if the address asks for it', async () => {
  const requests = await proxyIn('HTTP_PROXY');
  await upload('http://s3.test', undefined, '&addressing_style=virtual');
  expect(requests).toEqual([expect.stringMatching(/^PUT http:\/\/bucket.s3.test:\d+\/p\/file/)]);
  await expect(openTarget('s3://b?addressing_style=host')).rejects.toThrow('virtual or path');
});

it('signs alike with credentials and a region that end with a newline', async () => {
  vi.setSystemTime(new Date('2030-01-01'));
  const signatures: (string | undefined)[] = [];
  const server = createServer(({ headers }, response) => {
    signatures.push(headers.authorization);
    response.end();
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => {
    vi.useRealTimers();
    server.close();
  });
  const { port } = server.address() as AddressInfo;
  const sdk = await import('@aws-sdk/client-s3');
  // The ID of a request is random, and is signed too.
  class S3Client extends sdk.S3Client {
    constructor(settings: object) {
      super(settings);
      this.middlewareStack.remove('retryMiddleware');
      this.middlewareStack.add((next) => next, {
        name: 'retryMiddleware',
        step: 'finalizeRequest',
      });
    }
  }
  const request = async (end: string): Promise<void> => {
    for (const name of ['ACCESS_KEY_ID', 'SECRET_ACCESS_KEY', 'SESSION_TOKEN', 'REGION']) {
      vi.stubEnv(`AWS_${name}`, `value${end}`);
    }
    const address = `s3://bucket?endpoint=http://127.0.0.1:${port}`;
    const target = await openTarget(address, '', () => Promise.resolve({ ...sdk, S3Client }));
    await target.remove('file').finally(() => {
      target.close();
    });
  };
  for (const end of ['', '\n', '\r\n']) await request(end);
  expect([...new Set(signatures)]).toEqual([expect.stringContaining('=value/20300101/value/')]);
});

it('names the variable of an access key with a line break inside', async () => {
  vi.stubEnv('AWS_ACCESS_KEY_ID', 'key\nsecret');
  await expect(upload('http://127.0.0.1')).rejects.toThrow('Check AWS_ACCESS_KEY_ID');
});
