/** Goal: the hint after a closed connection fits the scheme in --follow, and a member without a leader is left. Method: listeners that fail. */
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer as createHttp2Server, type ServerHttp2Stream } from 'node:http2';
import { createServer, type AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { maintenanceService } from '@kv/proto';
import { expect, it, onTestFinished } from 'vitest';
import { selfSignedCertificate } from '../tls/self-signed.js';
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

it('connects anew after a member without a leader, because the name may lead to others', async () => {
  let sessionCount = 0;
  const server = createHttp2Server().on('session', () => (sessionCount += 1));
  server.on('stream', (stream: ServerHttp2Stream) => {
    const status = { 'grpc-status': '14', 'grpc-message': 'etcdserver: no leader' };
    stream.on('error', () => undefined);
    stream.respond({ 'content-type': 'application/grpc', ...status }, { endStream: true });
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const addresses = [`http://127.0.0.1:${(server.address() as AddressInfo).port}`];
  const login = { user: '', password: '', passwordFile: '' };
  const source = grpcSource({ addresses, ...login, caFile: '', certFile: '', keyFile: '' }, []);
  onTestFinished(() => {
    source.close();
    server.close();
  });
  for (let n = 0; n < 2; n++) {
    const call = source.endpoints[0]?.call(maintenanceService.status, {}, 60_000);
    await expect(call).rejects.toThrow('no leader');
  }
  expect(sessionCount).toBe(2);
});
