/** Goal: S3 with a company's certificate authority works as with the AWS tools. Method: kvutl lists an empty bucket on a server with its own CA. */
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { KVUTL } from '@kv/harness';
import { selfSigned } from '@kv/rpc/testing';
import { expect, it, onTestFinished } from 'vitest';

const CREDENTIALS = {
  AWS_ACCESS_KEY_ID: 'key',
  AWS_SECRET_ACCESS_KEY: 'secret',
  AWS_REGION: 'us-east-1',
  AWS_EC2_METADATA_DISABLED: 'true',
  AWS_MAX_ATTEMPTS: '1',
};

it.each([
  ['AWS_CA_BUNDLE', true],
  ['SSL_CERT_FILE', process.platform === 'linux'],
  ['UNRELATED', false],
])(
  'with the CA in %s, the server is trusted: %s',
  async (variable, isTrusted) => {
    const pair = selfSigned('s3');
    const folder = mkdtempSync(join(tmpdir(), 'kv-s3-trust-'));
    writeFileSync(join(folder, 'ca.pem'), pair.cert);
    let requests = 0;
    const server = createServer(pair, (_request, response) => {
      requests += 1;
      response.end('<ListBucketResult><IsTruncated>false</IsTruncated></ListBucketResult>');
    }).listen(0, '127.0.0.1');
    onTestFinished(() => {
      server.close();
      rmSync(folder, { recursive: true });
    });
    await once(server, 'listening');
    const address = `s3://bucket/prod?endpoint=https://127.0.0.1:${(server.address() as AddressInfo).port}`;
    const env = { ...CREDENTIALS, [variable]: join(folder, 'ca.pem') };
    // The command must inherit no variable, because the environment may name authorities or a proxy.
    await once(
      execFile(process.execPath, [KVUTL, 'snapshot', 'verify', address], { env }),
      'close',
    );
    expect(requests > 0).toBe(isTrusted);
  },
  120_000,
);
