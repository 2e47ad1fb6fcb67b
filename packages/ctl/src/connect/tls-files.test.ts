/** Goal: a certificate in UTF-16 is not taken for a file without certificates. */
import { mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fromText } from '@kv/cli';
import { selfSigned } from '@kv/rpc/testing';
import { expect, it } from 'vitest';
import { readTls } from './tls-files.js';

it('names UTF-16 as the cause', async () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'kv-pem-'));
  const path = join(folder.path, 'ca.crt');
  writeFileSync(path, `\ufeff${selfSigned('ca').cert}`, 'utf16le');
  const tls = {
    cacert: fromText(path),
    cert: '',
    key: '',
    serverName: '',
    insecureSkipVerify: false,
    insecureTransport: false,
  };
  await expect(readTls(tls)).rejects.toThrow('ca.crt is in UTF-16');
});
