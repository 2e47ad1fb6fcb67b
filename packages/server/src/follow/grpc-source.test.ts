/** Goal: the hint after a closed connection fits the scheme in --follow. Method: a listener that closes every connection. */
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { maintenanceService } from '@kv/proto';
import { expect, it, onTestFinished } from 'vitest';
import { selfSignedCertificate } from '../tls/auto-tls.js';
import { grpcSource } from './grpc-source.js';

it('asks for https://, and not for a certificate that is set already', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'grpc-source-'));
  const server = createServer((socket) =>
    socket
      .on('error', () => undefined)
      .resume()
      .end(),
  );
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { cert, key } = selfSignedCertificate({ hosts: [], alsoClient: true }, 0, 1000);
  const [certFile, keyFile] = [join(folder, 'cert.pem'), join(folder, 'key.pem')];
  writeFileSync(certFile, cert);
  writeFileSync(keyFile, key);
  const addresses = [`http://127.0.0.1:${(server.address() as AddressInfo).port}`];
  const login = { user: '', password: '', passwordFile: '' };
  const source = grpcSource({ addresses, ...login, caFile: '', certFile, keyFile }, []);
  onTestFinished(() => {
    source.close();
    server.close();
    rmSync(folder, { recursive: true, force: true });
  });
  const call = source.endpoints[0]?.call(maintenanceService.status, {}, 60_000);
  await expect(call).rejects.toMatchObject({ hint: 'if this repeats, write https:// in --follow' });
});
