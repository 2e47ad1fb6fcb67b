/**
 * Tests that unusable TLS files stop the start-up with etcd's error text and a hint that names the file, and that the
 * certificates we generate are valid.
 */
import { X509Certificate, createPrivateKey, createPublicKey } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { connect, createServer } from 'node:tls';
import { der, readDer } from '@kv/rpc';
import { readRevocationLists } from '@kv/rpc/tls';
import * as fc from 'fast-check';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { silentLogger } from '@kv/base';
import { selfSigned, signedBy } from '@kv/rpc/testing';
import { autoCertificate } from './auto-tls.js';
import { selfSignedCertificate } from './self-signed.js';
import { TlsError } from './tls-error.js';
import { validityProblem } from './tls-files.js';
import { TlsMaterial } from './tls-material.js';
import type { LoadedTls } from './tls-material.js';
import { cipherList, opensslCipher } from './tls-settings.js';

const directory = mkdtempSync(join(tmpdir(), 'kv-tls-files-'));
const path = (name: string): string => join(directory, name);

beforeAll(() => {
  const [one, other] = [selfSigned('one'), selfSigned('other')];
  writeFileSync(path('cert'), one.cert);
  writeFileSync(path('key'), one.key);
  writeFileSync(path('other'), other.key);
  writeFileSync(path('utf-16'), `\ufeff${one.cert}`, 'utf16le');
  writeFileSync(path('garbage'), 'hello\n');
  writeFileSync(path('broken'), one.cert.replace(/\n.{20}/, '\nAAAAAAAAAAAAAAAAAAAA'));
  const encrypted = createPrivateKey(one.key).export({
    type: 'pkcs8',
    format: 'pem',
    cipher: 'aes-256-cbc',
    passphrase: 'x',
  } as const);
  writeFileSync(path('encrypted'), encrypted);
  writeFileSync(path('bundle'), [other.cert, one.cert.slice(0, 200), other.cert].join('\n'));
  writeFileSync(path('chain'), one.cert + one.cert.replace(/\n.{20}/, '\nAAAAAAAAAAAAAAAAAAAA'));
  const short = signedBy(one, 'short', { rsaBits: 1024 });
  writeFileSync(path('short'), short.cert);
  writeFileSync(path('short-key'), short.key);
});

afterAll(() => {
  rmSync(directory, { recursive: true });
});

const load = (certFile: string, keyFile: string, trustedCaFile = '', crlFile = ''): unknown => {
  const named = (name: string): string => (name === '' ? '' : path(name));
  try {
    return new TlsMaterial(
      {
        certFile: named(certFile),
        keyFile: named(keyFile),
        trustedCaFile: named(trustedCaFile),
        crlFile: named(crlFile),
        clientCertAuth: false,
        allowedCommonNames: [],
        allowedHostnames: [],
        cipherSuites: [],
        minVersion: 'TLSv1.2',
        maxVersion: 'TLSv1.3',
      },
      silentLogger,
    ).loaded;
  } catch (error) {
    return error;
  }
};

describe('files of TLS', () => {
  it('stay in use, with one warning, while they cannot be examined', () => {
    const link = path('link');
    const pointTo = (target: string): void => {
      rmSync(link, { force: true });
      symlinkSync(target, link);
    };
    pointTo(path('cert'));
    const warnings: string[] = [];
    const material = new TlsMaterial(
      {
        certFile: link,
        keyFile: path('key'),
        trustedCaFile: '',
        crlFile: '',
        clientCertAuth: false,
        allowedCommonNames: [],
        allowedHostnames: [],
        cipherSuites: [],
        minVersion: 'TLSv1.2',
        maxVersion: 'TLSv1.3',
      },
      { enabled: () => true, log: (_level, message) => warnings.push(message) },
    );
    const { loaded } = material;
    // Use a symbolic link to itself to make the file unreadable. Unlike missing permissions, that also works when the
    // test runs as root.
    pointTo(link);
    expect([material.refresh(), material.refresh()]).toEqual([false, false]);
    expect(material.loaded).toBe(loaded);
    expect(warnings).toEqual(['failed to reload certificates; the previous ones stay in use']);
    pointTo(path('cert'));
    expect([material.refresh(), material.refresh()]).toEqual([true, false]);
  });

  it.each([
    [
      ['cert', ''],
      'mismatched',
      `KeyFile and CertFile must both be present[key: , cert: ${path('cert')}]`,
    ],
    [['cert', 'none'], 'unreadable', `open ${path('none')}: no such file or directory`],
    [['none', 'key'], 'unreadable', `open ${path('none')}: no such file or directory`],
    [
      ['utf-16', 'key'],
      'unreadable',
      `open ${path('utf-16')}: the file is in UTF-16; save it as UTF-8`,
    ],
    [['garbage', 'key'], 'malformed', 'tls: failed to find any PEM data in certificate input'],
    [['cert', 'garbage'], 'malformed', 'tls: failed to find any PEM data in key input'],
    [['cert', 'other'], 'mismatched', 'tls: private key does not match public key'],
    [['cert', 'key', 'none'], 'unreadable', `open ${path('none')}: no such file or directory`],
    [
      ['cert', 'key', 'garbage'],
      'malformed',
      `no certificate in the trusted CA file ${path('garbage')}`,
    ],
    [['cert', 'key', 'cert', 'garbage'], 'malformed', `x509: malformed crl in ${path('garbage')}`],
  ] as const)('%j', (names, code, message) => {
    const [cert, key, ca, crl] = names;
    const error = load(cert, key, ca, crl);
    expect(error).toBeInstanceOf(TlsError);
    expect(error).toMatchObject({ code, message });
  });

  it('a damaged certificate among others is named by its file and its line', () => {
    const line = selfSigned('other').cert.split('\n').length + 1;
    const bundle = `x509: malformed certificate: certificate 2 in ${path('bundle')}, line ${line}`;
    expect(load('cert', 'key', 'bundle')).toMatchObject({ code: 'malformed', message: bundle });
    const chain = `x509: malformed certificate: certificate 2 in ${path('chain')}, line `;
    expect(String(load('chain', 'key'))).toContain(chain);
  });

  it('a key that is too short is named, with what to do', () => {
    const error = load('short', 'short-key');
    expect(String(error)).toContain(`${path('short')} (RSA, 1024 bits)`);
    expect(error).toMatchObject({ hint: expect.stringContaining('at least 2048 bits') as string });
  });

  it.each([
    ['broken', 'key', 'tls: failed to parse certificate: '],
    ['cert', 'encrypted', 'tls: failed to parse private key: '],
  ])('%s with %s names the file in its hint', (cert, key, message) => {
    const error = load(cert, key);
    expect(error).toMatchObject({
      code: 'malformed',
      message: expect.stringContaining(message) as string,
    });
    expect((error as TlsError).hint).toContain(path(cert === 'cert' ? key : cert));
  });

  it('the clock is named when it is outside of the validity', () => {
    expect(validityProblem(path('cert'), Date.parse('2019-01-01'))).toContain('check the clock');
    expect(validityProblem(path('cert'), Date.parse('2050-01-01'))).toContain('expired at');
    expect(validityProblem(path('cert'), Date.parse('2030-01-01'))).toBeUndefined();
  });
});

describe('the certificate of --auto-tls', () => {
  it('is for the hosts that are given, by their kind, and for as long as asked', () => {
    const from = Date.UTC(2049, 0, 1);
    const until = Date.UTC(2051, 0, 1);
    const hosts = ['localhost', '127.0.0.1', '::1', 'fe80::1:2', '::ffff:1.2.3.4'];
    const { cert, key } = selfSignedCertificate({ hosts, alsoClient: true }, from, until);
    const parsed = new X509Certificate(cert);
    expect(parsed.subject).toBe('O=etcd');
    expect(parsed.checkPrivateKey(createPrivateKey(key))).toBe(true);
    expect(parsed.verify(parsed.publicKey)).toBe(true);
    expect([Date.parse(parsed.validFrom), Date.parse(parsed.validTo)]).toEqual([from, until]);
    expect(parsed.checkHost('localhost')).toBe('localhost');
    for (const ip of hosts.slice(1)) expect(parsed.checkIP(ip)).toBe(ip);
    expect(parsed.checkIP('127.0.0.2')).toBeUndefined();
    expect(parsed.publicKey.asymmetricKeyDetails).toEqual({ namedCurve: 'prime256v1' });
  });

  it('is generated once, with a key that only the owner can read', async () => {
    const auto = {
      directory: path('fixtures/client'),
      hosts: ['127.0.0.1'],
      alsoClient: false,
      validityYears: 1,
    };
    const files = await autoCertificate(auto, silentLogger);
    const before = readFileSync(files.certFile, 'utf8');
    expect(statSync(files.keyFile).mode & 0o777).toBe(0o600);
    expect(await autoCertificate(auto, silentLogger)).toEqual(files);
    expect(readFileSync(files.certFile, 'utf8')).toBe(before);
    const { validFrom, validTo } = new X509Certificate(before);
    expect(Date.parse(validTo) - Date.parse(validFrom)).toBe(365 * 24 * 3_600_000);
  });

  it.each(['keyFile', 'certFile'] as const)(
    'is made again when a power loss left its %s empty',
    async (emptied) => {
      const auto = { directory: path(emptied), hosts: ['a'], alsoClient: true, validityYears: 1 };
      const files = await autoCertificate(auto, silentLogger);
      writeFileSync(files[emptied], '');
      await autoCertificate(auto, silentLogger);
      const { publicKey } = new X509Certificate(readFileSync(files.certFile));
      expect(createPublicKey(readFileSync(files.keyFile)).equals(publicKey)).toBe(true);
      expect(readFileSync(`${files[emptied]}.broken`, 'utf8')).toBe('');
    },
  );

  it('names the directory that cannot be written', async () => {
    const auto = { directory: path('cert'), hosts: [], alsoClient: true, validityYears: 1 };
    await expect(autoCertificate(auto, silentLogger)).rejects.toThrow(`open ${path('cert')}: `);
  });
});

describe('names of ciphers', () => {
  it('are those of Go, and the default has no suite without forward secrecy', () => {
    expect(opensslCipher('TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305')).toBe(
      'ECDHE-RSA-CHACHA20-POLY1305',
    );
    expect(opensslCipher('ECDHE-RSA-CHACHA20-POLY1305')).toBeUndefined();
    for (const name of cipherList([]).split(':'))
      expect(name).toMatch(/^TLS_|^ECDHE-.*(GCM|POLY1305)/);
    expect(cipherList(['TLS_RSA_WITH_AES_128_GCM_SHA256'])).toMatch(/:AES128-GCM-SHA256$/);
  });

  it('that are all obsolete leave TLS 1.3, and not the default suites', async () => {
    const ciphers = cipherList(['TLS_RSA_WITH_3DES_EDE_CBC_SHA']);
    const server = createServer({ ...selfSigned('one'), minVersion: 'TLSv1.2', ciphers });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const { port } = server.address() as AddressInfo;
    const shake = async (maxVersion: 'TLSv1.2' | 'TLSv1.3'): Promise<void> => {
      const socket = connect({ host: '127.0.0.1', port, maxVersion, rejectUnauthorized: false });
      await once(socket, 'secureConnect').finally(() => socket.destroy());
    };
    await shake('TLSv1.3');
    await expect(shake('TLSv1.2')).rejects.toThrow('alert');
    server.close();
  });
});

describe('DER', () => {
  it('reads what it writes, at every form of the length', () => {
    for (const length of [0, 1, 127, 128, 255, 256, 65_535]) {
      const content = new Uint8Array(length).fill(7);
      expect(readDer(der(0x04, content))).toEqual([{ tag: 4, content: Buffer.from(content) }]);
    }
  });

  it('never throws on noise, nor do lists of revoked certificates', async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 64 }), (noise) => {
        readDer(noise);
        readRevocationLists(der(0x30, der(0x30, noise), der(0x30), der(0x03)));
        expect(readRevocationLists(noise)).toBeUndefined();
      }),
    );
  });
});

it('a client that offers the quickest key exchange among others gets it', async () => {
  const { context } = load('cert', 'key') as LoadedTls;
  const server = createServer(context).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  const ecdhCurve = 'X25519:P-256:P-384:P-521';
  const client = connect({ port, host: '127.0.0.1', rejectUnauthorized: false, ecdhCurve });
  await once(client, 'secureConnect');
  expect(client.getEphemeralKeyInfo()).toMatchObject({ name: 'X25519' });
  client.destroy();
  server.close();
});
