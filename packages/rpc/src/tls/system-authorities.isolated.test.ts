/** Goal: a company's own authority is trusted once it is installed on the machine. Method: the places of the system, in a directory. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { createServer, rootCertificates } from 'node:tls';
import { system } from '@kv/base/system';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { selfSigned, signedBy } from '../testing/self-signed.js';
import type { Endpoint } from '../client/port.js';
import { readAuthorities } from './system-authorities.js';

const company = selfSigned('company');
let directory: string;

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'kv-authorities-'));
  mkdirSync(join(directory, 'certs'));
  writeFileSync(join(directory, 'certs', 'company.pem'), company.cert);
  writeFileSync(join(directory, 'bundle'), `# ours\n${company.cert}${rootCertificates[0]}\n`);
});

afterEach(() => {
  vi.unstubAllEnvs();
  rmSync(directory, { recursive: true });
});

it.each([
  ['SSL_CERT_FILE', 'bundle'],
  ['SSL_CERT_DIR', 'certs'],
  ['NODE_EXTRA_CA_CERTS', 'bundle'],
])('%s adds to what Node brings', (name, path) => {
  const places = { SSL_CERT_FILE: join(directory, 'none'), SSL_CERT_DIR: directory };
  const all = readAuthorities({ ...places, [name]: join(directory, path) });
  expect(all).toEqual([...rootCertificates, company.cert.trimEnd()]);
});

it('skips a CA that is commented out', () => {
  const file = join(directory, 'bundle');
  writeFileSync(file, company.cert.replace(/^/gm, '#'));
  expect(readAuthorities({ SSL_CERT_FILE: file, SSL_CERT_DIR: directory })).toEqual(
    rootCertificates,
  );
});

it('reads every directory of SSL_CERT_DIR although there is a bundle', () => {
  const other = selfSigned('other');
  writeFileSync(join(directory, 'bundle'), other.cert);
  const all = readAuthorities({
    SSL_CERT_FILE: join(directory, 'bundle'),
    SSL_CERT_DIR: `${join(directory, 'none')}${delimiter}${join(directory, 'certs')}`,
  });
  expect(all).toEqual([...rootCertificates, other.cert.trimEnd(), company.cert.trimEnd()]);
});

it('reads the certificate store of Windows, and nothing in /etc there', () => {
  using _store = vi.spyOn(system, 'hasCertificateStore', 'get').mockReturnValue(true);
  using _files = vi.spyOn(system, 'hasCertificateFiles', 'get').mockReturnValue(false);
  using read = vi
    .spyOn(process.getBuiltinModule('node:tls'), 'getCACertificates')
    .mockReturnValue([company.cert]);
  expect(readAuthorities({})).toEqual([...rootCertificates, company.cert.trimEnd()]);
  expect(read).toHaveBeenCalledWith('system');
});

it('a client that names no authority reaches a server of the company', async () => {
  vi.stubEnv('SSL_CERT_FILE', join(directory, 'bundle'));
  const { connectTls } = await import('../client/tls.js');
  const intermediate = signedBy(company, 'intermediate');
  const ofServer = signedBy(intermediate, 'server');
  const server = createServer({ key: ofServer.key, cert: ofServer.cert + intermediate.cert });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const { port } = server.address() as AddressInfo;
  const endpoint: Endpoint = {
    text: 'x',
    secure: true,
    authority: 'x',
    address: { kind: 'tcp', host: '127.0.0.1', port },
  };
  // Also with the intermediate authority alone.
  for (const options of [{}, { ca: Buffer.from(intermediate.cert) }]) {
    const socket = connectTls({ host: '127.0.0.1', port }, endpoint, options);
    await new Promise((resolve, reject) => socket.on('error', reject).on('secureConnect', resolve));
    socket.destroy();
  }
  server.close();
});
